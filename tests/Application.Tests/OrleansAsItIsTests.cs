using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Application.Tests;

/// <summary>Orleans behaves beside our calls as it does without them.</summary>
[SuppressMessage("Design", "CA1001", Justification = "xUnit calls DisposeAsync.")]
public sealed class OrleansAsItIsTests : IAsyncLifetime
{
    private readonly OwnCluster _cluster = new();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public void System_calls_keep_their_time_out()
    {
        Action<ISiloBuilder>[] ways =
        [
            silo => silo.UseCoordCluster(_cluster.Member),
            silo => silo.UseCoordCluster(_cluster.Further),
            static silo => silo.UseLocalhostClustering().AddCoord(static coord => coord.GrainStorage = "coord"),
        ];
        Assert.All(ways, way =>
        {
            using IHost host = Host.CreateEmptyApplicationBuilder(new()).UseOrleans(way).Build();
            Assert.Equal(
                new SiloMessagingOptions().SystemResponseTimeout,
                host.Services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.SystemResponseTimeout);
        });
    }

    [Fact]
    public async Task A_member_that_stops_releases_the_leases_of_its_streams()
    {
        IHost member = await _cluster.StartAsync(silo => silo.UseCoordCluster(_cluster.Member).UseCoordLeaseProvider()
            .AddMemoryGrainStorage("PubSubStore").AddMemoryStreams("events", static streams =>
            {
                streams.ConfigurePartitioning(4);
                streams.UseLeaseBasedQueueBalancer(static builder => builder.Configure(static options =>
                {
                    options.LeaseLength = TimeSpan.FromHours(1);
                    options.LeaseAcquisitionPeriod = TimeSpan.FromMilliseconds(300);
                }));
            }));
        await Eventually.TrueAsync(async () => await LeasesAsync(member) == 4, "the silo has all queues");
        await _cluster.StopAsync(member);

        Assert.Equal(0, await LeasesAsync(await _cluster.StartAsync(silo => silo.UseCoordCluster(_cluster.Member))));
    }

    private static async Task<int> LeasesAsync(IHost silo)
    {
        const string Root = "/orleans/coord/leases";
        var source = silo.Services.GetRequiredService<CoordDataSource>();
        IReadOnlyList<string> names = (await (await source.GetAsync()).TryGetChildrenAsync(Root))?.Names ?? [];
        LeaseGrant?[] grants =
            await Task.WhenAll(names.Select(name => source.CreateLease($"{Root}/{name}").GetAsync()));
        return grants.Count(static grant => grant is not null);
    }
}
