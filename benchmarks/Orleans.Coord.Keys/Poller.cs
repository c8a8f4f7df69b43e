using System.Diagnostics;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Keys;

/// <summary>Writes its state once in each term, and then only holds its lock.</summary>
[GrainType(Name)]
internal sealed class Poller(Witness witness) : SingletonGrain<long>
{
    public const string Name = "poller";

    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        string key = this.GetPrimaryKeyString();
        witness.Write("begin", key, hold.FencingToken);
        try
        {
            State++;
            await WriteStateAsync(lost);
            await Task.Delay(Timeout.Infinite, lost);
        }
        finally
        {
            witness.Write(hold.IsHeld ? "end" : "lost", key, hold.FencingToken);
        }
    }
}

/// <summary>The same as a plain class.</summary>
internal sealed class PlainPoller(Witness witness) : ICoordSingleton
{
    public async Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken)
    {
        witness.Write("begin", run.Key!, run.FencingToken);
        try
        {
            await run.WriteStateAsync(run.GetState<long>() + 1, cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
        finally
        {
            witness.Write(run.Handle.IsHeld ? "end" : "lost", run.Key!, run.FencingToken);
        }
    }
}

/// <summary>A file of this process, with the time of each begin and end on the machine's monotonic clock.</summary>
internal sealed class Witness(string file) : IDisposable
{
    private readonly TextWriter _lines = TextWriter.Synchronized(new StreamWriter(file) { AutoFlush = true });

    public void Write(string what, string key, long token) =>
        _lines.WriteLine($"{what} {key} {token} {Stopwatch.GetTimestamp()}");

    public void Dispose() => _lines.Dispose();
}
