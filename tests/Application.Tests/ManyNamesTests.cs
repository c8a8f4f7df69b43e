using Microsoft.Extensions.Hosting;

namespace Application.Tests;

/// <summary>One lock for each order, with four times as many orders as their containers fit into the tree.</summary>
public sealed class ManyNamesTests
{
    private const int Names = 18_750;
    private const string TreeBytes = "1048576";

    [Fact]
    public async Task No_order_is_refused_with_the_log_in_a_store()
    {
        await using var cluster = new StoreCluster(new SharedStore())
        {
            Coord = static coord => coord.Settings["MaxTreeBytes"] = TreeBytes,
        };
        await cluster.StartAsync();
        await cluster.OwnerAsync();
        await LockAllAsync(StoreCluster.SourceOf(await cluster.StartAsync()));
    }

    [Fact]
    public async Task No_order_is_refused_in_a_cluster_with_disks()
    {
        await using var cluster = new OwnCluster();
        IHost member = await cluster.StartAsync(silo => silo.UseCoordCluster(options =>
        {
            cluster.Member(options);
            options.Settings["MaxTreeBytes"] = TreeBytes;
        }));
        await LockAllAsync(member.Services.GetRequiredService<CoordDataSource>());
    }

    private static async Task LockAllAsync(CoordDataSource source)
    {
        (int next, int granted) = (0, 0);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(async _ =>
        {
            while (Interlocked.Increment(ref next) is var order and <= Names)
            {
                await using CoordHandle held = await source.CreateLock($"/orders/{order}").AcquireAsync();
                Interlocked.Increment(ref granted);
            }
        })).Soon();
        Assert.Equal(Names, granted);
    }
}
