using Orleans.Coord.Grains;

namespace Orleans.Coord.HostileGrains;

/// <summary>An Orleans client that behaves: it writes and reads a little, one call after the other.</summary>
internal sealed class Neighbour(IGrainFactory grains, TimeSpan time)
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
}
