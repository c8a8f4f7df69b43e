using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Grains;

namespace Orleans.Coord.HostileGrains;

/// <summary>An Orleans client that behaves: it writes and reads a little, one call after the other.</summary>
internal sealed class Neighbour(IGrainFactory grains, TimeSpan time, Func<Task<IHost>> connect)
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    /// <summary>Tells how long its calls took beside the attacks of other clients.</summary>
    public async Task<Tally> WellBehaved()
    {
        IZnodeGrain znode = grains.GetGrain<IZnodeGrain>("/well-behaved");
        await znode.EnsureAsync([]);
        IZnodeBatchGrain batch = grains.GetGrain<IZnodeBatchGrain>(0);
        ZnodeWrite[] writes = [ZnodeWrite.Check("/"), ZnodeWrite.Set("/well-behaved", [])];
        var tally = new Tally();
        long end = Environment.TickCount64 + (long)time.TotalMilliseconds;
        while (Environment.TickCount64 < end)
        {
            await tally.CountAsync(() => znode.SetAsync(new byte[100]));
            await tally.CountAsync(() => znode.GetAsync());
            await tally.CountAsync(() => znode.GetAsync(0));
            await tally.CountAsync(() => znode.GetChildrenAsync(0));
            await tally.CountAsync(() => znode.SetAsync(new byte[50_000]));
            await tally.CountAsync(() => batch.WriteAsync(writes));

            // The flood uses this znode too.
            await tally.CountAsync(() => grains.GetGrain<IZnodeGrain>("/hf").EnsureAsync([]));
            await Task.Delay(_pause);
        }

        return tally;
    }

    /// <summary>Reads a large znode again and again. It takes each answer before it asks for the next.</summary>
    public async Task<Tally> SteadyReads()
    {
        IZnodeGrain znode = grains.GetGrain<IZnodeGrain>("/steady");
        await znode.EnsureAsync(new byte[900_000]);
        var tally = new Tally();
        for (int i = 0; i < 1_000; i++)
        {
            await tally.CountAsync(() => znode.GetAsync(0));
        }

        return tally;
    }

    /// <summary>Ten clients each read 100,000 names, five times.</summary>
    public async Task<Tally> SteadyLists()
    {
        await grains.GetGrain<IZnodeBatchGrain>(0).WriteAsync(
        [
            ZnodeWrite.Create("/names", []),
            .. Enumerable.Range(0, 5_000).Select(static i => ZnodeWrite.Create($"/names/{i:D20}", [])),
        ]);
        ZnodeRead[] reads = [.. Enumerable.Repeat(ZnodeRead.Children("/names"), 20)];
        var tally = new Tally();
        IHost[] clients = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => connect()));
        await Task.WhenAll(clients.Select(async client =>
        {
            IZnodeBatchGrain batch = client.Services.GetRequiredService<IGrainFactory>().GetGrain<IZnodeBatchGrain>(0);
            for (int i = 0; i < 5; i++)
            {
                await tally.CountAsync(() => batch.ReadAsync(reads));
            }

            await client.StopAsync();
        }));
        return tally;
    }
}
