using System.Text.Json;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace Keyed.Application;

internal sealed class Work : ICoordJob
{
    public static void Print(string name, string? key, long value, long token) =>
        Console.WriteLine($"step {JsonSerializer.Serialize(new { name = $"{name}/{key}", value, token })}");

    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Print(run.Name, run.Key, run.ScheduledFor.ToUnixTimeSeconds(), run.FencingToken);
        return run.Key == "failing" ? throw new IOException("The printer is out of paper.") : Task.CompletedTask;
    }
}

[GenerateSerializer]
public sealed class Cursor
{
    [Id(0)]
    public long Position { get; set; }

    /// <summary>Orleans' JSON drops a <c>false</c>, so the stored state needs its exact copy.</summary>
    [Id(1)]
    public bool IsNew { get; set; } = true;
}

public abstract class Counting(string name) : SingletonGrain<Cursor>
{
    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        while (true)
        {
            (State.Position, State.IsNew) = (State.IsNew ? 1 : State.Position + 1, false);
            await WriteStateAsync(lost);
            Work.Print(name, this.GetPrimaryKeyString(), State.Position, hold.FencingToken);
            await Task.Delay(500, lost);
        }
    }
}

[GrainType("importer")]
public sealed class Importer() : Counting("importer");

[GrainType("poller")]
public sealed class Poller() : Counting("poller");
