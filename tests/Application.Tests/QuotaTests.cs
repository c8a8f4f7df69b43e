using Microsoft.Extensions.Hosting;

namespace Application.Tests;

/// <summary>Hard quotas with the default settings.</summary>
public sealed class QuotaTests
{
    [Fact]
    public async Task A_queue_takes_no_more_entries_than_its_hard_quota()
    {
        await using var cluster = new OwnCluster();
        IHost member = await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member));
        CoordClient client = await ClientOfAsync(member);
        var queue = new CoordQueue(client, "/q");
        await queue.EnqueueAsync("first"u8.ToArray());
        await LimitAsync(client, "/q/entries", 3);
        await queue.EnqueueAsync("second"u8.ToArray());
        var full = await Assert.ThrowsAnyAsync<CoordException>(() => queue.EnqueueAsync("third"u8.ToArray()));
        Assert.Equal(CoordErrorCode.QuotaExceeded, full.Code);
    }

    [Fact]
    public async Task A_clients_quota_does_not_keep_a_silo_out_of_its_cluster()
    {
        await using var cluster = new OwnCluster();
        IHost member = await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member));
        await LimitAsync(await ClientOfAsync(member), "/zookeeper/orleans", 1);
        IHost further = await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Further));
        var silos = further.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        Assert.Equal(2, (await silos.GetHosts(onlyActive: true)).Count);
    }

    private static async Task<CoordClient> ClientOfAsync(IHost silo) =>
        await silo.Services.GetRequiredService<CoordDataSource>().GetAsync();

    // The count includes the znode at the path itself.
    private static async Task LimitAsync(CoordClient client, string path, int count)
    {
        string quota = "/zookeeper/quota" + path;
        await client.EnsurePathAsync(quota);
        await client.CreateAsync(
            $"{quota}/zookeeper_limits",
            System.Text.Encoding.UTF8.GetBytes($"count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit={count}"));
        await client.CreateAsync($"{quota}/zookeeper_stats", "count=0,bytes=0"u8.ToArray());
    }
}
