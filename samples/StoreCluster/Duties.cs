using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace StoreCluster;

/// <summary>Counts on one silo at a time.</summary>
[GrainType("counter")]
public sealed class Counter : SingletonGrain<Progress>
{
    /// <inheritdoc/>
    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        while (true)
        {
            State.Count++;
            await WriteStateAsync(lost);
            Console.WriteLine($"count {State.Count}, token {hold.FencingToken}");
            await Task.Delay(TimeSpan.FromMilliseconds(500), lost);
        }
    }
}

/// <summary>The singleton's state.</summary>
[GenerateSerializer]
public sealed class Progress
{
    /// <summary>How far it has counted.</summary>
    [Id(0)]
    public long Count { get; set; }
}

/// <summary>Runs once each second, on one of the silos.</summary>
internal sealed class Tick : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Console.WriteLine($"tick {run.ScheduledFor.ToUnixTimeSeconds()}, token {run.FencingToken}");
        return Task.CompletedTask;
    }
}

/// <summary>Holds a lock of this silo's own, whichever silo owns the log meanwhile.</summary>
internal sealed class Holder(CoordDataSource coord, IConfiguration given) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stopping)
    {
        CoordLock mutex = coord.CreateLock($"/samples/silos/{given["name"] ?? Environment.MachineName}");
        for (; ; await Task.Delay(TimeSpan.FromSeconds(1), stopping))
        {
            try
            {
                await HoldAsync(mutex, stopping);
            }
            catch (CoordException e)
            {
                // No owner answers, for instance because the store is away. An exception would end the host.
                Console.WriteLine($"cannot take its lock yet: {e.Message}");
            }
        }
    }

    private static async Task HoldAsync(CoordLock mutex, CancellationToken stopping)
    {
        await using CoordHandle hold = await mutex.AcquireAsync(cancellationToken: stopping);
        Console.WriteLine($"holds its lock, token {hold.FencingToken}");
        using var either = CancellationTokenSource.CreateLinkedTokenSource(hold.HandleLostToken, stopping);
        await Task.Delay(Timeout.Infinite, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stopping.ThrowIfCancellationRequested();
        Console.WriteLine($"LOST its lock, token {hold.FencingToken}");
    }
}
