using System.ComponentModel;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Coord.Recipes;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Clustering;

/// <summary>How the silos activate a <see cref="SingletonGrain"/>. Applications do not call it.</summary>
[Alias("Orleans.Coord.ISingletonGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ISingletonGrain : IGrain
{
    /// <summary>Makes the activation ask for its lock, unless it does already.</summary>
    [Alias("Wake")]
    [AlwaysInterleave]
    Task WakeAsync();
}

/// <summary>
/// A grain that is always active, and works on one silo at a time. Add it with <c>AddCoordSingleton</c>. Orleans may
/// activate any grain twice, so the work runs only while its activation holds a lock. It is an ordinary grain
/// otherwise, and may have interfaces of its own.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and ends with the activation")]
public abstract partial class SingletonGrain : Grain, ISingletonGrain, ILifecycleParticipant<IGrainLifecycle>
{
    private readonly CancellationTokenSource _deactivating = new();
    private TaskCompletionSource<CoordHandle> _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _run;
    private bool _hasFailed;

    /// <summary>The lock, while this activation holds it and works; null otherwise.</summary>
    protected CoordHandle? Hold =>
        _held.Task is { IsCompletedSuccessfully: true } held && held.Result.IsHeld ? held.Result : null;

    private protected SingletonKeeper Keeper =>
        ServiceProvider.GetService<SingletonKeeper>() is { } keeper && keeper.Keeps(this.GetGrainId())
            ? keeper
            : throw new InvalidOperationException(
                $"{this.GetGrainId()} is not a singleton of this silo. Call AddCoordSingleton<{GetType().Name}>() in "
                + "every silo, and call the grain with the key that it has there (0 by default).");

    Task ISingletonGrain.WakeAsync()
    {
        Wake();
        return Task.CompletedTask;
    }

    void ILifecycleParticipant<IGrainLifecycle>.Participate(IGrainLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(SingletonGrain),
        GrainLifecycleStage.Last,
        _ => Task.FromResult(Keeper),
        async limit =>
        {
            await _deactivating.CancelAsync().ConfigureAwait(true);
            await (_run ?? Task.CompletedTask).WaitAsync(limit).ConfigureAwait(true);
        });

    /// <summary>
    /// The singleton's work. It runs on the grain's scheduler, and calls to the grain run between its awaits. If it
    /// returns or throws, the lock is released, and it runs again after a pause of 0.1 to 10 s. An exception is logged,
    /// and the grain moves to another silo, which tries first.
    /// </summary>
    /// <param name="hold">The lock. Pass its fencing token with every write to another store.</param>
    /// <param name="lost">Cancelled when the lock is lost, before another activation can have it, and when the grain or
    /// its silo stops. Return at once then.</param>
    protected abstract Task RunAsync(CoordHandle hold, CancellationToken lost);

    /// <summary>
    /// Waits until this activation holds the lock. A call to the grain can come before that, for instance just after a
    /// hand-over.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="OperationCanceledException">The activation ends. Call the grain again.</exception>
    protected async Task<CoordHandle> WaitForHoldAsync(CancellationToken cancellationToken = default)
    {
        Wake();
        return await _held.Task.WaitAsync(cancellationToken).ConfigureAwait(true);
    }

    /// <summary>Runs after each grant of the lock, before the work.</summary>
    private protected virtual Task PrepareAsync(CancellationToken lost) => Task.CompletedTask;

    // Not at activation, because the work must not begin before OnActivateAsync has ended.
    private void Wake()
    {
        if (_run is null)
        {
            DelayDeactivation(TimeSpan.FromDays(36_500));
            _run = KeepRunningAsync();
            Keeper.Track(_run);
        }
    }

    private async Task KeepRunningAsync()
    {
        // The work is no part of the call that woke the grain.
        await Task.Yield();
        RequestContext.Clear();
        Activity.Current = null;
        SingletonKeeper keeper = Keeper;
        TimeProvider clock = keeper.Source.Options.TimeProvider;
        ILogger log = ServiceProvider.GetRequiredService<ILoggerFactory>().CreateLogger(GetType());
        GrainId id = this.GetGrainId();
        CoordElection election = keeper.ElectionOf(id);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_deactivating.Token, keeper.Stopping);
        SingletonBackoff backoff = keeper.BackoffOf(id);
        while (true)
        {
            await Task.Delay(backoff.Remaining, clock, stop.Token).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (stop.IsCancellationRequested)
            {
                break;
            }

            _hasFailed = false;
            long began = clock.GetTimestamp();
            try
            {
                await election.RunAsync((hold, lost) => WorkAsync(hold, log, lost), stop.Token).ConfigureAwait(true);
            }
            catch (Exception e)
            {
                // Whatever it is, the loop must go on. Nobody would wake this activation again.
                LogNoLock(log, stop.IsCancellationRequested ? LogLevel.Debug : LogLevel.Warning, id, e);
                _hasFailed = true;
            }

            backoff.RunEnded(began);
            if (_hasFailed && !stop.IsCancellationRequested && keeper.NextSiloOf(id) is { } next)
            {
                // The cause may be on this silo. The loop goes on until the grain has left, for the calls that wait.
                RequestContext.Set(IPlacementDirector.PlacementHintKey, next);
                MigrateOnIdle();
                RequestContext.Clear();
            }
        }

        _held.TrySetCanceled(stop.Token);
        if (!_deactivating.IsCancellationRequested)
        {
            // The silo stops. Until this activation is gone, the other silos' calls would come here.
            DeactivateOnIdle();
        }
    }

    private async Task WorkAsync(CoordHandle hold, ILogger log, CancellationToken lost)
    {
        GrainId id = this.GetGrainId();
        try
        {
            await PrepareAsync(lost).ConfigureAwait(true);
            _held.SetResult(hold);
            LogWorks(log, id, hold.FencingToken);
            await RunAsync(hold, lost).ConfigureAwait(true);
        }
        catch (Exception e) when (!hold.IsHeld)
        {
            LogLost(log, id, e is OperationCanceledException ? null : e);
        }
        catch (OperationCanceledException) when (lost.IsCancellationRequested)
        {
            // The grain or its silo stops.
        }
        catch (Exception e)
        {
            LogFailed(log, id, e);
            _hasFailed = true;
        }
        finally
        {
            _held = _held.Task.IsCompleted ? new(TaskCreationOptions.RunContinuationsAsynchronously) : _held;
        }
    }

    [LoggerMessage(640, LogLevel.Information, "The singleton {Grain} works on this silo, fencing token {Token}")]
    private static partial void LogWorks(ILogger logger, GrainId grain, long token);

    [LoggerMessage(641, LogLevel.Warning, "The singleton {Grain} has lost its lock. It asks for it again")]
    private static partial void LogLost(ILogger logger, GrainId grain, Exception? error);

    [LoggerMessage(642, LogLevel.Error, "The singleton {Grain} failed. It runs again, on another silo if it can")]
    private static partial void LogFailed(ILogger logger, GrainId grain, Exception error);

    [LoggerMessage(EventId = 643, Message = "The singleton {Grain} could not get or release its lock")]
    private static partial void LogNoLock(ILogger logger, LogLevel level, GrainId grain, Exception error);
}
