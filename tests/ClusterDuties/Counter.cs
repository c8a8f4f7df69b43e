using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace ClusterDuties;

/// <summary>Counts on one silo at a time, without any caller.</summary>
[GrainType("counter")]
public sealed class Counter : SingletonGrain<Progress>
{
    /// <inheritdoc/>
    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        while (true)
        {
            State.Count++;
            await WriteStateAsync(lost);                 // refused if this activation has lost its lock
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
