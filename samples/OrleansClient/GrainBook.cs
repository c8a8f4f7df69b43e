using System.Text;
using Microsoft.Extensions.Hosting;
using Orleans.Coord;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Recipes;

/// <summary>The examples of docs/orleans/grains.md, word for word.</summary>
internal static class GrainBook
{
    public static IHost Connect(HostApplicationBuilder builder)
    {
        builder.UseOrleansClient(client => client.UseCoordCluster("localhost", "data/ensemble.key"));
        return builder.Build();
    }

    public static async Task ConfigurationAsync(IGrainFactory grains)
    {
        await grains.GetGrain<IZnodeGrain>("/config").EnsureAsync([]); // the parent must exist
        IZnodeGrain limit = grains.GetGrain<IZnodeGrain>("/config/limit");
        await limit.EnsureAsync("10"u8.ToArray());
        ZnodeValue value = await limit.GetAsync();
        await limit.SetAsync("11"u8.ToArray(), value.Stat.Version); // BadVersion if somebody else was first
        await grains.GetGrain<IZnodeGrain>("/config/jobs/job-").CreateAsync(
            [], ZnodeCreateMode.PersistentSequentialWithTtl, timeToLive: TimeSpan.FromHours(1));
    }

    public static async Task WatchingAsync(IGrainFactory grains, CancellationToken stopping)
    {
        IZnodeGrain limit = grains.GetGrain<IZnodeGrain>("/config/limit");
        ZnodeValue value = await limit.GetAsync();
        await foreach (ZnodeChange change in limit.WatchAsync(since: value.Zxid, cancellationToken: stopping))
        {
            value = await limit.GetAsync(atLeast: change.Zxid);
            Console.WriteLine(Encoding.UTF8.GetString(value.Data));
        }
    }

    public static async Task NamingAndLockingAsync(IGrainFactory grains, CoordDataSource sessions)
    {
        CoordClient session = await sessions.GetAsync();
        await session.CreateAsync("/members/ann", default, CreateMode.Ephemeral);
        ZnodeNames members = await grains.GetGrain<IZnodeGrain>("/members").GetEphemeralsAsync();
        await using CoordHandle held = await new CoordLock(session, "/locks/report").AcquireAsync();
        Console.WriteLine($"{members.Names.Length} are here; token {held.FencingToken}");
    }

    public static async Task BatchAsync(IGrainFactory grains)
    {
        IZnodeBatchGrain batch = grains.GetGrain<IZnodeBatchGrain>(0);
        try
        {
            await batch.WriteAsync(
            [
                ZnodeWrite.Check("/config/epoch", version: 7),
                ZnodeWrite.Set("/config/limit", "12"u8.ToArray()),
                ZnodeWrite.Create("/config/burst", "24"u8.ToArray()),
            ]);
        }
        catch (ZnodeBatchException refused)
        {
            Console.WriteLine($"nothing happened: write {refused.FailedIndex} met {refused.Code}");
        }

        ZnodeReadings readings = await batch.ReadAsync(
            [ZnodeRead.Data("/config/limit"), ZnodeRead.Children("/config/jobs")]);
        Console.WriteLine($"both as of zxid {readings.Zxid}");
    }

    public static async Task IdentityAsync(IGrainFactory grains)
    {
        CallerCredentials.Set(CallerCredential.Digest("ann", "secret"));
        await grains.GetGrain<IZnodeGrain>("/config/secret").CreateAsync(
            "s"u8.ToArray(), acl: [new Acl(Permissions.All, "auth", "")]); // the caller
    }
}
