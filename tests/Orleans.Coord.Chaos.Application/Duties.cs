using System.Diagnostics;
using Orleans.Coord;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace ChaosApplication;

public interface ICounter : IGrainWithStringKey
{
    Task<long> AddAsync();
}

public interface IAlarm : IGrainWithStringKey
{
    Task SetAsync();
}

public interface IVisitor : IGrainWithIntegerKey
{
    Task VisitAsync();
}

[GenerateSerializer]
public sealed class Progress
{
    [Id(0)]
    public long Count { get; set; }
}

/// <summary>Returns each count once, unless a write is lost or two activations both write.</summary>
public sealed class Counter([PersistentState("count")] IPersistentState<Progress> stored) : Grain, ICounter
{
    private bool _mayDiffer;

    public async Task<long> AddAsync()
    {
        if (_mayDiffer)
        {
            await stored.ReadStateAsync();
        }

        _mayDiffer = true;
        stored.State.Count++;
        await stored.WriteStateAsync();
        _mayDiffer = false;

        // New activations show whether the state was stored, and keep the directory busy.
        if (stored.State.Count % 50 == 0)
        {
            DeactivateOnIdle();
        }

        return stored.State.Count;
    }
}

public sealed class Alarm : Grain, IAlarm, IRemindable
{
    public Task SetAsync() => this.RegisterOrUpdateReminder("alarm", TimeSpan.Zero, TimeSpan.FromSeconds(2));

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        Facts.Print("reminder", Stopwatch.GetTimestamp(), this.GetPrimaryKeyString());
        return Task.CompletedTask;
    }
}

/// <summary>Comes and goes, and should leave nothing behind.</summary>
public sealed class Visitor([PersistentState("visit")] IPersistentState<Progress> stored) : Grain, IVisitor
{
    public async Task VisitAsync()
    {
        DeactivateOnIdle();
        await stored.WriteStateAsync();
        await stored.ClearStateAsync();
    }
}

[GrainType("importer")]
public sealed class Importer : SingletonGrain<Progress>
{
    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        for (; ; await Task.Delay(200, lost))
        {
            long begun = Stopwatch.GetTimestamp();
            State.Count++;
            await WriteStateAsync(lost);
            Facts.Print("singleton", begun, "importer", State.Count, hold.FencingToken);
        }
    }
}

/// <summary>Leaves a sequential znode, so that a second finish of an occurrence would leave a second one.</summary>
public sealed class Tick(CoordDataSource coord) : ICoordJob
{
    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        (long begun, long second) = (Stopwatch.GetTimestamp(), run.ScheduledFor.ToUnixTimeSeconds());
        await coord.Current.EnsurePathAsync("/occurrences", cancellationToken);
        await run.CompleteAsync(
            with => with.Create($"/occurrences/{second}-", default, CreateMode.PersistentSequential),
            cancellationToken);
        Facts.Print("job", begun, "tick", second, run.FencingToken);
    }
}

public static class Facts
{
    public static void Print(string kind, long begun, string name, long value = 0, long token = 0) =>
        Console.WriteLine($"fact {kind} {begun} {Stopwatch.GetTimestamp()} {name} {value} {token}");
}
