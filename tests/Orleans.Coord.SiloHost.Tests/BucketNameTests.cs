using Orleans.Coord.Migration.Backup;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Buckets that are refused before anything is sent to them.</summary>
public sealed class BucketNameTests
{
    [Fact]
    public void A_directory_bucket_is_refused_because_it_lists_out_of_order() => Assert.Contains(
        "directory bucket",
        Assert.Throws<StartupException>(() => S3Store.Open(new() { To = "s3://ours--usw2-az1--x-s3/coord" })).Message,
        StringComparison.Ordinal);
}
