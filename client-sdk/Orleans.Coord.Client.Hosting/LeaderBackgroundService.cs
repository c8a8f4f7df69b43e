using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// A hosted service that works in only one of many processes at a time: the leader. The others wait, and one takes over
/// when the leader stops, loses its session or ends its term. It uses the client's log.
/// </summary>
/// <remarks>
/// When the host stops, all of its leader services are cancelled together. They hand over before any service's
/// <c>StopAsync</c> runs, because the session may run through this host's silo.
/// </remarks>
/// <param name="source">Provides the sessions.</param>
/// <param name="path">The election's path, the same for all candidates.</param>
/// <param name="candidate">This candidate's name, which others can read. Null for the machine's name.</param>
public abstract class LeaderBackgroundService(CoordDataSource source, string path, string? candidate = null)
    : BackgroundService, IHostedLifecycleService
{
    private readonly HostStop _hostStop = new();
    private readonly string _candidate = candidate ?? Environment.MachineName;
    private ILogger _log = NullLogger.Instance;

    /// <summary>How the election names its znodes. Override it to share the election with another library.</summary>
    protected virtual LockLayout Layout => LockLayout.Kazoo;

    /// <summary>Leads for one term. It is called again for each term, until the application stops.</summary>
    /// <param name="leadership">Pass its fencing token with every write to another store.</param>
    /// <param name="lost">Cancelled when the leadership is lost, before another candidate can have it, or when the
    /// application stops. Return at once then. If you return earlier, this candidate resigns, and runs for leader again
    /// behind the others. After terms that end quickly it waits first, from 0.1 s up to 10 s.</param>
    protected abstract Task LeadAsync(CoordHandle leadership, CancellationToken lost);

    /// <summary>
    /// Whether this candidate runs for leader again after a term that ended with an error while it was still leader. By
    /// default it does if the servers refused or did not answer something, for instance a guarded write that came too
    /// late. Any other error is the application's own and ends this service, which usually stops the host.
    /// </summary>
    /// <param name="error">What <see cref="LeadAsync"/> threw.</param>
    protected virtual bool StandsAgainAfter(Exception error) => error is CoordException or TimeoutException;

    // Whether to log an error that has ended a candidacy or a term.
    private protected virtual bool IsNews(Exception error) => true;

    Task IHostedLifecycleService.StartingAsync(CancellationToken cancellationToken) =>
        _hostStop.StartingAsync(cancellationToken);

    Task IHostedLifecycleService.StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedLifecycleService.StoppingAsync(CancellationToken cancellationToken) =>
        _hostStop.StoppingAsync(ExecuteTask, cancellationToken);

    Task IHostedLifecycleService.StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        _log = source.LoggerFactory?.CreateLogger(GetType()) ?? _log;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        using CancellationTokenRegistration link = _hostStop.Link(stop);
        TimeProvider clock = source.Options.TimeProvider;
        var pace = new TermPace();
        try
        {
            while (!stop.IsCancellationRequested)
            {
                long began = clock.GetTimestamp();
                await StandAsync(stop.Token).ConfigureAwait(false);
                await Task.Delay(pace.DelayAfter(clock.GetElapsedTime(began)), clock, stop.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The application stops.
        }
    }

    private async Task StandAsync(CancellationToken stoppingToken)
    {
        CoordClient client = source.Current;
        // An error that leaves the term is the application's own, whatever its type.
        Task? term = null;
        var election = new CoordElection(client, path, _candidate, Layout);
        try
        {
            await client.WaitForConnectedAsync(stoppingToken).ConfigureAwait(false);
            await election.RunAsync(
                (leadership, lost) => term = LeadOneTermAsync(leadership, lost, stoppingToken), stoppingToken)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (term is null)
        {
            // A cancelled candidate leaves in the background. If its silo stopped first, its place would block the
            // others until the session's time-out.
            await election.WithdrawAsync(client).WaitAsync(source.Options.CloseTimeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
        catch (Exception e) when (term?.IsFaulted != true && e is SessionLostException or ObjectDisposedException)
        {
            if (IsNews(e))
            {
                HostingLog.SessionLost(_log, _candidate, path);
            }
        }
        catch (CoordException e) when (term?.IsFaulted != true)
        {
            if (IsNews(e))
            {
                HostingLog.CannotStand(_log, _candidate, path, e);
            }
        }
    }

    private async Task LeadOneTermAsync(CoordHandle leadership, CancellationToken lost, CancellationToken stoppingToken)
    {
        HostingLog.Leads(_log, _candidate, path, leadership.FencingToken);
        try
        {
            await LeadAsync(leadership, lost).ConfigureAwait(false);
            HostingLog.Resigns(_log, _candidate, path);
        }
        catch (OperationCanceledException) when (lost.IsCancellationRequested && !stoppingToken.IsCancellationRequested)
        {
            HostingLog.Lost(_log, _candidate, path, null);
        }
        catch (Exception e) when (e is not OperationCanceledException && !leadership.IsHeld)
        {
            HostingLog.Lost(_log, _candidate, path, e);
        }
        catch (Exception e) when (StandsAgainAfter(e))
        {
            if (IsNews(e))
            {
                HostingLog.TermFailed(_log, _candidate, path, e);
            }
        }
    }
}
