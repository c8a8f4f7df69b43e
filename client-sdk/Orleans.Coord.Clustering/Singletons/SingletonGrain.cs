using System.ComponentModel;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Clustering;

/// <summary>How the silos activate a <see cref="SingletonGrain"/>. Applications do not call it.</summary>
[Alias("Orleans.Coord.ISingletonGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ISingletonGrain : IGrain
{
    /// <summary>Makes the activation ask for its lock, unless it does already. Ends when it has asked.</summary>
    [Alias("Wake")]
    [AlwaysInterleave]
    Task WakeAsync();
}

/// <summary>
/// A grain that is always active, and works on one silo at a time. Give it a <c>[GrainType]</c>, and add it with
/// <c>AddCoordSingleton</c> or <c>AddCoordSingletonByKey</c>. Orleans may activate any grain twice, so the work runs
/// only while its activation holds a lock. It is an ordinary grain otherwise, and may have interfaces of its own.
/// </summary>
[Immovable]
public abstract class SingletonGrain : Grain, ISingletonGrain, ILifecycleParticipant<IGrainLifecycle>
{
    private TaskCompletionSource<CoordHandle> _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _run = Task.CompletedTask;
    private int _waiters;
    private bool _isDeactivating;

    /// <summary>The lock, while this activation holds it and works; null otherwise.</summary>
    protected CoordHandle? Hold =>
        _held.Task is { IsCompletedSuccessfully: true } held && held.Result.IsHeld ? held.Result : null;

    /// <summary>The newest term; null before the first.</summary>
    private protected SingletonTerm? Term { get; private set; }

    private string Key => this.GetGrainId().Key.ToString() ?? "";

    private SingletonClass Class =>
        ServiceProvider.GetService<SingletonKeeper>()?.ClassOf(this.GetGrainId().Type.ToString()!) is { } kind
        && kind.MayHave(Key)
            ? kind
            : throw new InvalidOperationException(
                $"{this.GetGrainId()} is not a singleton of this silo. Call AddCoordSingleton<{GetType().Name}>() in "
                + "every silo, and call the grain with the key that it has there (0 by default).");

    Task ISingletonGrain.WakeAsync()
    {
        Wake();
        return Term?.Asked ?? Task.CompletedTask;
    }

    void ILifecycleParticipant<IGrainLifecycle>.Participate(IGrainLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(SingletonGrain),
        GrainLifecycleStage.Last,
        _ => Task.FromResult(Class),
        async limit =>
        {
            _isDeactivating = true;
            if (!_run.IsCompleted)
            {
                _ = TokenThreads.CancelAsync(Term!.Stop);
            }

            try
            {
                await _run.WaitAsync(limit).ConfigureAwait(true);
            }
            finally
            {
                ServiceProvider.GetService<SingletonKeeper>()?.Deactivated(this.GetGrainId());
            }
        });

    /// <summary>
    /// The singleton's work. It runs on the grain's scheduler, and calls to the grain run between its awaits. If it
    /// returns or throws, the lock is released, and it runs again after a pause of 0.1 to 10 s. An exception is logged,
    /// and the grain moves to another silo, which tries first.
    /// </summary>
    /// <param name="hold">The lock. Pass its fencing token with every write to another store.</param>
    /// <param name="lost">Cancelled when the lock is lost, before another activation can have it, and when the grain
    /// moves, its silo stops or its key is removed. Return at once then.</param>
    protected abstract Task RunAsync(CoordHandle hold, CancellationToken lost);

    /// <summary>
    /// Waits until this activation holds the lock. A call to the grain can come before that, for instance just after a
    /// hand-over.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="OperationCanceledException">The activation ends. Call the grain again.</exception>
    /// <exception cref="KeyNotFoundException">The grain's key was not added, or was removed.</exception>
    protected async Task<CoordHandle> WaitForHoldAsync(CancellationToken cancellationToken = default)
    {
        Wake();
        if (_run.IsCompleted)
        {
            throw Ends();
        }

        _waiters++;
        try
        {
            return await _held.Task.WaitAsync(cancellationToken).ConfigureAwait(true);
        }
        finally
        {
            _waiters--;
        }
    }

    /// <summary>Runs after each grant of the lock, before the work.</summary>
    private protected virtual Task PrepareAsync(CoordHandle hold, CancellationToken lost) => Task.CompletedTask;

    // Not at activation, because the work must not begin before OnActivateAsync has ended.
    private void Wake()
    {
        if (_run.IsCompleted && !_isDeactivating)
        {
            DelayDeactivation(TimeSpan.FromDays(36_500));
            SingletonClass kind = Class;
            Term = new(kind, Key, Migrate) { IsFirst = Term is null };
            _run = RunTermsAsync(kind);
            kind.Keeper.Track(_run);
        }
    }

    // A silo wakes the grain for each term, a few grains at a time. Only callers that wait make it ask by itself.
    private async Task RunTermsAsync(SingletonClass kind)
    {
        // The work is no part of the call that woke the grain.
        await Task.Yield();
        RequestContext.Clear();
        Activity.Current = null;
        while (true)
        {
            SingletonTerm term = Term!;
            await term.RunAsync((hold, lost) => WorkAsync(kind, hold, lost)).ConfigureAwait(true);
            bool isStopping = _isDeactivating || kind.Keeper.Stopping.IsCancellationRequested;
            if (isStopping || term.WasRemoved || !term.WasGranted)
            {
                // Until this activation is gone, the other silos' calls would come here, where the work cannot run.
                DeactivateOnIdle();
            }

            if (_waiters == 0)
            {
                return;
            }

            if (isStopping || term is { WasRemoved: true, WasGranted: false })
            {
                NextHold().SetException(isStopping
                    ? Ends()
                    : new KeyNotFoundException(
                        $"The singleton '{kind.Name}' has no key '{Key}'. Add it with CoordSingletonKeys.AddAsync."));
                return;
            }

            Term = new(kind, Key, Migrate);
        }
    }

    private async Task WorkAsync(SingletonClass kind, CoordHandle hold, CancellationToken lost)
    {
        GrainId id = this.GetGrainId();
        ILogger log = ServiceProvider.GetRequiredService<ILoggerFactory>().CreateLogger(GetType());
        try
        {
            await PrepareAsync(hold, lost).ConfigureAwait(true);
            SingletonLog.Works(log, kind.IsKeyed ? LogLevel.Debug : LogLevel.Information, id, hold.FencingToken);

            // After a pause of the process, the token may be late. IsHeld checks the clock.
            if (!hold.IsHeld || lost.IsCancellationRequested)
            {
                throw new OperationCanceledException(lost);
            }

            _held.SetResult(hold);
            await RunAsync(hold, lost).ConfigureAwait(true);
        }
        catch (Exception e) when (!hold.IsHeld)
        {
            Exception? error = e is OperationCanceledException ? null : e;
            LogLevel level = kind.LevelOf("lost", error, LogLevel.Warning);
            SingletonLog.Lost(log, level, id, error);
        }
        catch (OperationCanceledException) when (lost.IsCancellationRequested || Term!.WasRemoved)
        {
            // The grain or its silo stops, or the key was removed.
        }
        catch (Exception e)
        {
            Term!.MoveOn();
            LogLevel level = kind.LevelOf("failed", e, LogLevel.Error);
            SingletonLog.Failed(log, level, id, e);
        }
        finally
        {
            if (_held.Task.IsCompleted)
            {
                NextHold();
            }

            if (kind.Keeper.Stopping.IsCancellationRequested)
            {
                // The next silo wakes the grain as soon as the lock is free, and must not find this activation.
                DeactivateOnIdle();
            }
        }
    }

    private OperationCanceledException Ends() => new($"This activation of {this.GetGrainId()} ends. Call it again.");

    // Returns the source that callers have waited for so far.
    private TaskCompletionSource<CoordHandle> NextHold() =>
        Interlocked.Exchange(ref _held, new(TaskCreationOptions.RunContinuationsAsynchronously));

    // The grain keeps its lock until it has left, for the calls that are under way.
    private void Migrate(string silo) => GrainContext.Scheduler.QueueAction(() =>
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, SiloAddress.FromParsableString(silo));
        MigrateOnIdle();
        RequestContext.Clear();
    });
}
