using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace Dashboard.Application;

/// <summary>A job whose history changes all the time.</summary>
internal sealed class Stock : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) => Task.CompletedTask;
}

/// <summary>A job that runs only when somebody asks for it, and ends at once.</summary>
internal sealed class Report : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
        Console.Out.WriteLineAsync("report".AsMemory(), cancellationToken);
}

[GrainType("importer")]
internal sealed class Importer : SingletonGrain
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) => Task.Delay(Timeout.Infinite, lost);
}

/// <summary>A job by key. It fails for one tenant while a file <c>failing</c> exists.</summary>
internal sealed class Digest : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
        run.Key == "tenant-77" && File.Exists("failing")
            ? throw new IOException("The mailbox is full")
            : Task.CompletedTask;
}

[GrainType("poller")]
internal sealed class Poller : SingletonGrain
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) =>
        Troubles.WorkAsync(this.GetPrimaryKeyString() == "tenant-42" ? "unreachable" : null, lost);
}

internal sealed class PlainPoller : ICoordSingleton
{
    public Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken) =>
        Troubles.WorkAsync(run.Key == "tenant-42" ? "unreachable" : null, cancellationToken);
}

internal sealed class Cleaner(CoordDataSource source) : LeaderBackgroundService(source, "/shop/cleaner")
{
    protected override Task LeadAsync(CoordHandle leadership, CancellationToken lost) =>
        Troubles.WorkAsync("locked", lost);
}

internal static class Troubles
{
    /// <summary>Works until it is cancelled, or throws as soon as a file exists.</summary>
    public static async Task WorkAsync(string? file, CancellationToken lost)
    {
        while (!File.Exists(file))
        {
            await Task.Delay(file is null ? Timeout.Infinite : 200, lost);
        }

        throw new IOException($"The mailbox is {file}");
    }
}
