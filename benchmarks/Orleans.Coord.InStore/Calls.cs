using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Recipes;
using Orleans.Coord.Server;
using Orleans.Storage;

namespace Orleans.Coord.InStore;

/// <summary>The calls that benchmarks/against times. Each caller has a lock, a znode or a state of its own.</summary>
/// <param name="silo">The services of the callers' silo.</param>
internal sealed class Calls(IServiceProvider silo) : IAsyncDisposable
{
    private CoordDataSource? _port;

    /// <summary>Returns how many calls the callers have made in that time.</summary>
    public async Task<double> CountAsync(string kind, int callers, TimeSpan time)
    {
        Func<Task>[] calls = await Task.WhenAll(Enumerable.Range(0, callers).Select(one => PrepareAsync(kind, one)));
        var clock = Stopwatch.StartNew();
        long[] counts = await Task.WhenAll(calls.Select(call => Task.Run(async () =>
        {
            long count = 0;
            for (; clock.Elapsed < time; count++)
            {
                await call();
            }

            return count;
        })));
        return counts.Sum();
    }

    public ValueTask DisposeAsync() => _port?.DisposeAsync() ?? default;

    private async Task<Func<Task>> PrepareAsync(string kind, int caller)
    {
        string path = $"/{kind}-{caller}";
        var sessions = silo.GetRequiredService<CoordDataSource>();
        IZnodeGrain znode = silo.GetRequiredService<IGrainFactory>().GetGrain<IZnodeGrain>(path);
        await znode.EnsureAsync(new byte[100]);
        string address = $"{await silo.GetRequiredService<CoordSilo>().Serving}";
        _port ??= new(new CoordClientOptions { ConnectionString = address });
        var state = new GrainState<long>(0);
        var owner = GrainId.Create("counter", $"{Guid.NewGuid():n}");
        return kind switch
        {
            "lock" => Cycle(sessions.CreateLock(path)),
            "socket-lock" => Cycle(_port.CreateLock(path)),
            "session-read" => () => sessions.Current.ExistsAsync(path),
            "znode-read" => () => znode.ExistsAsync(atLeast: 0),
            "znode-write" => () => znode.SetAsync(new byte[100]),
            "state-write" => () => silo.GetRequiredService<IGrainStorage>().WriteStateAsync("count", owner, state),
            _ => throw new FormatException($"There is no call '{kind}'."),
        };

        static Func<Task> Cycle(CoordLock mutex) => async () => await (await mutex.AcquireAsync()).DisposeAsync();
    }
}
