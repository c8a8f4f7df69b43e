using System.Net;

namespace Orleans.Coord.Wal.Tests;

public sealed class LinkAddressesTests : IDisposable
{
    private const string Source = "10.0.0.1 coord /srv/größe";

    private readonly string _folder = Directory.CreateTempSubdirectory("link-addresses-").FullName;
    private readonly NativeDisk _disk = new();
    private readonly Dictionary<ReplicaId, IPEndPoint> _addresses = new()
    {
        [new ReplicaId(255)] = IPEndPoint.Parse("[fd00::2]:65535"),
        [new ReplicaId(1)] = IPEndPoint.Parse("10.0.0.1:2888"),
    };

    public LinkAddressesTests() => LinkAddresses.Write(_folder, _disk, Source, _addresses);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void The_addresses_come_back() => Assert.Equal(_addresses, LinkAddresses.Read(_folder, _disk, Source));

    [Theory]
    [InlineData("10.0.0.9 coord /srv/größe")]
    [InlineData("10.0.0.1 coord /srv/grüße")]
    [InlineData("10.0.0.1 coord /srv")]
    public void A_copy_in_another_cluster_knows_no_addresses(string source) =>
        Assert.Empty(LinkAddresses.Read(_folder, _disk, source));

    [Fact]
    public void A_damaged_or_missing_file_has_no_addresses()
    {
        string path = Path.Combine(_folder, FileNames.Links);
        File.WriteAllText(path, File.ReadAllText(path).Replace("2888", "2889", StringComparison.Ordinal));
        Assert.Empty(LinkAddresses.Read(_folder, _disk, Source));
        File.Delete(path);
        Assert.Empty(LinkAddresses.Read(_folder, _disk, Source));
    }

    [Theory]
    [InlineData("0 10.0.0.1:1")]
    [InlineData("256 10.0.0.1:1")]
    [InlineData("2 10.0.0.1")]
    [InlineData("2 10.0.0.1:65536")]
    [InlineData("2")]
    public void A_line_without_a_member_and_its_address_is_skipped(string line)
    {
        TextFile.Write(_disk, _folder, FileNames.Links, TextFile.Read(_disk, _folder, FileNames.Links) + line + "\n");
        Assert.Equal(_addresses, LinkAddresses.Read(_folder, _disk, Source));
    }
}
