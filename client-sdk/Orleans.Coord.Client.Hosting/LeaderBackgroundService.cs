using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// A hosted service that works in only one of many processes at a time: the leader. The others wait, and one takes over
/// when the leader stops, loses its session or ends its term. A host on standby does not stand. It uses the client's
/// log.
/// </summary>
/// <remarks>
/// When the host stops, all of its leader services are cancelled together. They hand over before any service's
/// <c>StopAsync</c> runs, because the session may run through this host's silo.
/// </remarks>
/// <param name="source">Provides the sessions.</param>
/// <param name="path">The election's path, the same for all candidates.</param>
/// <param name="candidate">This candidate's name, which others can read. Null for the process's name, such as
/// <c>Shop on web-1, pid 4711</c>.</param>
public abstract class LeaderBackgroundService(CoordDataSource source, string path, string? candidate = null)
    : BackgroundService, IHostedLifecycleService
{
    private readonly HostStop _hostStop = new();
    private readonly string _candidate = candidate ?? ThisProcess.Name;
    private ILogger _log = NullLogger.Instance;

    private LeaderStatus Status =>
        field ??= new(new(GetType().Name, path), source.Options.TimeProvider, () => _hostStop.Work?.Publish());

    /// <summary>How the election names its znodes. Override it to share the election with another library.</summary>
    protected virtual LockLayout Layout => LockLayout.Kazoo;

    /// <summary>Leads for one term. It is called again for each term, until the application stops.</summary>
    /// <param name="leadership">Pass its fencing token with every write to another store.</param>
    /// <param name="lost">Cancelled when the leadership is lost, before another candidate can have it, or when the
    /// application stops or goes on standby. Return at once then. If you return earlier or throw, this candidate
    /// resigns, and runs for leader again behind the others. After terms that end quickly it waits first, from 0.1 s up
    /// to 10 s.</param>
    protected abstract Task LeadAsync(CoordHandle leadership, CancellationToken lost);

    /// <summary>
    /// Whether this candidate runs for leader again after a term that ended with an error while it was still leader. By
    /// default it does: the error is logged, and the host's health is degraded until a term lasts. If not, the error
    /// ends this service, which usually stops the host.
    /// </summary>
    /// <param name="error">What <see cref="LeadAsync"/> threw.</param>
    protected virtual bool StandsAgainAfter(Exception error) => true;

    Task IHostedLifecycleService.StartingAsync(CancellationToken cancellationToken)
    {
        _hostStop.Join(cancellationToken, leader: Status);
        return Task.CompletedTask;
    }

    Task IHostedLifecycleService.StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedLifecycleService.StoppingAsync(CancellationToken cancellationToken) =>
        _hostStop.StoppingAsync(ExecuteTask, cancellationToken);

    Task IHostedLifecycleService.StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (HostTool.IsRunning)
        {
            return;
        }

        _log = source.LoggerFactory?.CreateLogger(GetType()) ?? _log;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        using CancellationTokenRegistration link = _hostStop.Link(stop);
        try
        {
            await (_hostStop.Work?.Gate ?? new()).RunWhileOpenAsync(StandAgainAndAgainAsync, stop.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The application stops.
        }
    }

    private async Task StandAgainAndAgainAsync(CancellationToken stop)
    {
        TimeProvider clock = source.Options.TimeProvider;
        var pace = new TermPace();
        try
        {
            while (!stop.IsCancellationRequested)
            {
                long began = clock.GetTimestamp();
                await StandAsync(stop).ConfigureAwait(false);
                await Task.Delay(pace.DelayAfter(clock.GetElapsedTime(began)), clock, stop).ConfigureAwait(false);
            }
        }
        finally
        {
            // A service that does not stand does not fail.
            Status.Recovered();
        }
    }

    private async Task StandAsync(CancellationToken stop)
    {
        CoordClient client = source.Current;
        // An error that leaves the term is the application's own, whatever its type.
        Task? term = null;
        var election = new CoordElection(client, path, _candidate, Layout);
        try
        {
            await client.WaitForConnectedAsync(stop).ConfigureAwait(false);
            using ITimer? recovery = Status.RecoverIfItLasts();
            await election.RunOrWithdrawAsync(
                client, (leadership, lost) => term = LeadOneTermAsync(leadership, recovery, lost, stop), stop)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (term?.IsFaulted != true && e is SessionLostException or ObjectDisposedException)
        {
            if (!stop.IsCancellationRequested)
            {
                HostingLog.SessionLost(_log, _candidate, path);
            }
        }
        catch (CoordException e) when (term?.IsFaulted != true)
        {
            HostingLog.CannotStand(_log, _candidate, path, e);
            if (ErrorText.RefusalIn(e) is not null)
            {
                Status.Failed(e, TimeSpan.Zero);
            }
        }
    }

    private async Task LeadOneTermAsync(
        CoordHandle leadership, ITimer? recovery, CancellationToken lost, CancellationToken stop)
    {
        HostingLog.Leads(_log, _candidate, path, leadership.FencingToken);
        TimeProvider clock = source.Options.TimeProvider;
        long began = clock.GetTimestamp();
        Status.SetLeads(true);
        try
        {
            await LeadAsync(leadership, lost).ConfigureAwait(false);
            HostingLog.Resigns(_log, _candidate, path);
            Status.Recovered();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The application stops, or goes on standby.
        }
        catch (Exception e) when (stop.IsCancellationRequested)
        {
            // Work that was told to stop may throw anything, as a database's driver does. That is no failure.
            HostingLog.Stopped(_log, _candidate, path, e);
        }
        catch (OperationCanceledException) when (lost.IsCancellationRequested)
        {
            HostingLog.Lost(_log, _candidate, path, null);
        }
        catch (Exception e) when (e is not OperationCanceledException && !leadership.IsHeld)
        {
            HostingLog.Lost(_log, _candidate, path, e);
        }
        catch (Exception e) when (StandsAgainAfter(e))
        {
            recovery?.Dispose();
            Status.Failed(e, clock.GetElapsedTime(began));
            HostingLog.TermFailed(_log, _candidate, path, e);
        }
        finally
        {
            Status.SetLeads(false);
        }
    }
}
