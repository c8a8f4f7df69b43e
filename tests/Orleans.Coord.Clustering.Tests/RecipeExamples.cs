using Orleans.Coord.Recipes;
using Orleans.Hosting;

namespace Orleans.Coord.Clustering.Tests.Examples;

// The examples of the manual that need Orleans, word for word. A test compares the two.
[GrainType("importer")]
public sealed class Importer : SingletonGrain<ImportState>
{
    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        while (true)
        {
            State.Position = await Feed.ImportAsync(State.Position, hold.FencingToken, lost);
            await WriteStateAsync(lost);             // refused once the lock is lost
        }
    }
}

[GenerateSerializer]
public sealed class ImportState
{
    [Id(0)]
    public long Position { get; set; }
}

[GrainType("poller")]
public sealed class Poller : SingletonGrain
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) => Task.Delay(Timeout.Infinite, lost);
}

public sealed class Printing : Grain
{
    public static void Configure(ISiloBuilder silo)
    {
        silo.AddCoordSingleton<Importer>();
        silo.AddCoordSingletonByKey<Poller>();
        AddStreams(silo);
    }

    public static async Task ServeAsync(CoordSingletonKeys keys)
    {
        await keys.AddAsync("poller", "acme");                       // false if it was there
        await keys.RemoveAsync("poller", "acme", keepState: false);  // returns when its work has stopped
    }

    public static void AddStreams(ISiloBuilder silo)
    {
        silo.UseCoordLeaseProvider();
        silo.AddMemoryGrainStorage("PubSubStore");           // Orleans keeps the streams' subscriptions there
        silo.AddMemoryStreams("events", streams => streams.UseLeaseBasedQueueBalancer());
    }

    public async Task<bool> ReserveAsync()
    {
        CoordHandle? printer = await this.TryAcquireLockAsync("/locks/printer");
        return printer is not null;
    }
}

internal static class Feed
{
    public static Task<long> ImportAsync(long position, long token, CancellationToken lost) =>
        Task.FromResult(position + token).WaitAsync(lost);
}
