using System.Reflection;
using Microsoft.Extensions.Options;
using Orleans.Coord.Grains;
using Orleans.Coord.Wal;
using Orleans.Runtime.Placement;
using Orleans.Serialization;

namespace Application.Tests;

public interface IFailingGrain : IGrainWithGuidKey
{
    Task ThrowAsync(int sample);

    Task CreateTwiceAsync(string path);
}

public sealed class FailingGrain(CoordDataSource coord) : Grain, IFailingGrain
{
    public Task ThrowAsync(int sample) => throw ExceptionTests.Samples()[sample];

    public Task CreateTwiceAsync(string path) =>
        coord.Current.CreateTransaction().Create(path).Create(path).CommitAsync();
}

/// <summary>Exceptions that a grain lets pass reach callers in other processes.</summary>
public sealed class ExceptionTests(TwoSilos silos) : IClassFixture<TwoSilos>
{
    public static Exception[] Samples()
    {
        Exception[] withValues =
        [
            new CoordException(CoordErrorCode.NoAuth, "/a", "no", new CoordTimeoutException(null, "late")),
            new OutcomeUnknownException("/a"),
            new CoordTimeoutException("/a", "late", outcomeUnknown: true),
            new SessionLostException("/a", outcomeUnknown: true),
            new SessionLostException(null),
            new HistoryLostException("/a"),
            new NotHeldException("/a"),
            new TransactionFailedException(CoordErrorCode.BadVersion, "/a", 2),
            new ZnodeException(CoordErrorCode.NoNode, "/a"),
            new ZnodeBatchException(CoordErrorCode.NoNode, "/a", 2),
            new ZnodeHistoryLostException("/a", 7),
            new DiskException(DiskError.NoSpace, "write", "/a", "full"),
        ];

        // Any other one must be without values of its own, or the comparison proves nothing.
        Type[] others = [.. Directory.GetFiles(AppContext.BaseDirectory, "Orleans.Coord.*.dll")
            .SelectMany(static file => Assembly.Load(Path.GetFileNameWithoutExtension(file)).GetExportedTypes())
            .Where(static type => type.IsSubclassOf(typeof(Exception)))
            .Except(withValues.Select(static sample => sample.GetType()))];
        Assert.All(others, static type => Assert.Empty(OwnProperties(type)));
        return [.. withValues, .. others.Select(static type => (Exception)Activator.CreateInstance(type, "why")!)];
    }

    [Fact]
    public async Task Each_exception_of_the_packages_reaches_a_client_and_another_silo_with_its_values()
    {
        var key = Guid.NewGuid();
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silos.Cluster.Silos[0].SiloAddress);
        IGrainFactory otherSilo = silos.Cluster.Silos[1].ServiceProvider.GetRequiredService<IGrainFactory>();
        Exception[] samples = Samples();
        foreach (IGrainFactory caller in (IGrainFactory[])[silos.Cluster.Client, otherSilo])
        {
            for (int sample = 0; sample < samples.Length; sample++)
            {
                Exception arrived = await Assert.ThrowsAnyAsync<Exception>(
                    () => caller.GetGrain<IFailingGrain>(key).ThrowAsync(sample));
                Assert.Equal(Describe(samples[sample]), Describe(arrived));
            }
        }
    }

    [Fact]
    public async Task A_refusal_of_the_servers_reaches_a_client()
    {
        TransactionFailedException refusal = await Assert.ThrowsAsync<TransactionFailedException>(
            () => silos.Cluster.Client.GetGrain<IFailingGrain>(Guid.NewGuid()).CreateTwiceAsync("/twice"));
        Assert.Equal((CoordErrorCode.NodeExists, "/twice", 1), (refusal.Code, refusal.Path, refusal.FailedIndex));
    }

    [Fact]
    public void A_silo_needs_no_more_than_the_hosting_package_for_that()
    {
        using ServiceProvider services = new ServiceCollection().AddCoordClient().BuildServiceProvider();
        Assert.Contains(
            "Orleans.Coord",
            services.GetRequiredService<IOptions<ExceptionSerializationOptions>>().Value.SupportedNamespacePrefixes);
    }

    private static IEnumerable<PropertyInfo> OwnProperties(Type type) => type.GetProperties()
        .Where(static property => property.DeclaringType!.Assembly != typeof(Exception).Assembly);

    private static string Describe(Exception? error) => error is null
        ? ""
        : $"{error.GetType()} {error.Message} "
            + string.Join(' ', OwnProperties(error.GetType()).Select(property => property.GetValue(error)))
            + $" ({Describe(error.InnerException)})";
}
