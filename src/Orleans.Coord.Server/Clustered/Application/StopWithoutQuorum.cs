using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Lets the last silos of a cluster stop. Their web requests, their grains' deactivations and their sessions would each
/// wait for a quorum that does not come back, one time-out after the other. So if the members do not answer a silo that
/// is stopping, it closes all its sessions with them, and whatever waits fails at once.
/// </summary>
internal static partial class StopWithoutQuorum
{
    // Several elections fit into it, because in a rolling restart the leader stops too.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(500);

    public static void AddTo(ISiloBuilder silo) => StartStep.Add(silo, ServiceLifecycleStage.First, (all, logger) =>
    {
        var host = all.GetRequiredService<IHostApplicationLifetime>();
        host.ApplicationStopping.Register(
            () => Task.Run(() => WatchAsync(all, logger, host.ApplicationStopped)).Ignore());
        return Task.CompletedTask;
    });

    private static async Task WatchAsync(IServiceProvider services, ILogger logger, CancellationToken stopped)
    {
        var table = services.GetRequiredService<ISiloTableStore>();
        for (var silence = Stopwatch.StartNew(); _timeout - silence.Elapsed is { Ticks: > 0 } left;)
        {
            Task read = ((Task)table.ReadAsync()).WaitAsync(left, stopped);
            await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(_pause, stopped);
            if (read.IsCompletedSuccessfully)
            {
                silence.Restart();
            }
        }

        GivesUp(logger, _timeout.TotalSeconds);
        // The application may have data sources for another ensemble too.
        List<IAsyncDisposable> own = [.. services.GetKeyedServices<CoordDataSource>(KeyedService.AnyKey).Where(IsOwn)];
        if (services.GetService<CoordDataSource>() is { } source && IsOwn(source))
        {
            own.AddRange([source, services.GetRequiredService<CoordNamespaces>()]);
        }

        await Task.WhenAll(own.Select(static one => one.DisposeAsync().AsTask()));

        bool IsOwn(CoordDataSource source) => source.Options.Owner == services.GetRequiredService<ISessionOwner>();
    }

    [LoggerMessage(
        1271, LogLevel.Warning,
        "This silo is stopping, and no majority of the members has answered for {Seconds} s. It closes its sessions, "
        + "so requests and writes that still wait now fail. This is normal if all silos stop at once")]
    private static partial void GivesUp(ILogger logger, double seconds);
}
