using System.ComponentModel;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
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
    private GrainKey? _key;

    // The other silo that the last wake-up call asked for. It counts for one term.
    private string? _wantedOn;
    private int _waiters;
    private bool _isDeactivating;

    /// <summary>The lock, while this activation holds it and works; null otherwise.</summary>
    protected CoordHandle? Hold =>
        _held.Task is { IsCompletedSuccessfully: true } held && held.Result.IsHeld ? held.Result : null;

    /// <summary>The newest term; null before the first.</summary>
    private protected SingletonTerm? Term { get; private set; }

    private string Key => this.GetGrainId().Key.ToString() ?? "";

    private GrainSingletons Class =>
        ServiceProvider.GetService<SingletonKeeper>()?.ClassOf(this.GetGrainId().Type.ToString()!) is { } kind
        && kind.MayHave(Key)
            ? kind
            : throw new InvalidOperationException(
                $"{this.GetGrainId()} is not a singleton of this silo. Call AddCoordSingleton<{GetType().Name}>() in "
                + "every silo, and call the grain with the key that it has there (0 by default).");

    Task ISingletonGrain.WakeAsync()
    {
        _wantedOn = RequestContext.Get(IPlacementDirector.PlacementHintKey) is SiloAddress silo
            && !silo.Equals(GrainContext.Address.SiloAddress) ? silo.ToParsableString() : null;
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
                _ = TokenThreads.CancelAsync(Term!.Attempt.Stop);
            }

            try
            {
                await _run.WaitAsync(limit).ConfigureAwait(true);
            }
            finally
            {
                _key?.Class.Host.SetActive(_key, isActive: false);
            }
        });

    /// <summary>
    /// The singleton's work. It runs on the grain's scheduler, and calls to the grain run between its awaits. If it
    /// returns or throws, the lock is released, and it runs again after a pause of 0.1 to 10 s. An exception is logged,
    /// and the grain moves to another silo, which tries first.
    /// </summary>
    /// <param name="hold">The lock. Pass its fencing token with every write to another store.</param>
    /// <param name="lost">Cancelled when the lock is lost, before another activation can have it, and when the grain
    /// moves, is paused or its key is removed, and when its silo stops or goes on standby. Return at once then.
    /// </param>
    protected abstract Task RunAsync(CoordHandle hold, CancellationToken lost);

    /// <summary>
    /// Waits until this activation holds the lock. A call to the grain can come before that, for instance just after a
    /// hand-over.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="OperationCanceledException">The activation ends. Call the grain again.</exception>
    /// <exception cref="KeyNotFoundException">The grain's key was not added, or was removed.</exception>
    /// <exception cref="InvalidOperationException">The singleton is paused.</exception>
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

    /// <summary>Gets the stored state after each grant of the lock, before the work.</summary>
    private protected virtual void Prepare(ReadOnlyMemory<byte> stored)
    {
    }

    // Not at activation, because the work must not begin before OnActivateAsync has ended.
    private void Wake()
    {
        if (_run.IsCompleted && !_isDeactivating)
        {
            DelayDeactivation(TimeSpan.FromDays(36_500));
            GrainSingletons kind = Class;
            BeginTerm(kind);
            _run = RunTermsAsync(kind);
        }
    }

    private void BeginTerm(GrainSingletons kind)
    {
        GrainKey? before = _key;
        (_key, Term) = kind.BeginTerm(Key, Migrate, isNew: before is null);
        if (before is not null && before != _key)
        {
            kind.Host.SetActive(before, isActive: false);
        }

        kind.Host.SetActive(_key, isActive: true);
    }

    // A silo wakes the grain for each term, a few grains at a time. Only callers that wait make it ask by itself.
    private async Task RunTermsAsync(GrainSingletons kind)
    {
        // The work is no part of the call that woke the grain.
        await Task.Yield();
        RequestContext.Clear();
        Activity.Current = null;
        while (true)
        {
            SingletonTerm term = Term!;
            bool isLeaving;
            try
            {
                await term.RunAsync((hold, state, lost) => WorkAsync(kind, hold, state, lost)).ConfigureAwait(true);
                isLeaving = _isDeactivating || kind.Host.IsLeaving;
                string? wantedOn = _wantedOn;
                _wantedOn = null;
                if (wantedOn is not null && !_isDeactivating
                    && term is { WasGranted: false, WasRemoved: false, IsPaused: false })
                {
                    // The silo that woke the grain may have this one in its directory cache. If the activation only
                    // ended, each further call from there would make a new one here, where the work cannot run.
                    Migrate(wantedOn);

                    // Callers that waited for another term would hold up the move.
                    isLeaving = true;
                }
                else if (isLeaving || term.WasRemoved || term.IsPaused || !term.WasGranted)
                {
                    // Until this activation is gone, other silos' calls would come here, where the work cannot run.
                    DeactivateOnIdle();
                }
            }
            finally
            {
                _key!.EndTerm(term);
            }

            if (_waiters == 0)
            {
                return;
            }

            if (RefusalAfter(term, kind, isLeaving) is { } refusal)
            {
                NextHold().SetException(refusal);
                return;
            }

            BeginTerm(kind);
        }
    }

    // What the callers that wait get in place of a further term; null if there will be one.
    private Exception? RefusalAfter(SingletonTerm term, GrainSingletons kind, bool isLeaving) => term switch
    {
        { IsPaused: true } => new InvalidOperationException(
            $"The singleton {kind.TitleOf(Key)} is paused. Resume it with CoordSingletons.ResumeAsync."),
        _ when isLeaving => Ends(),
        { WasRemoved: true, WasGranted: false } => new KeyNotFoundException(
            $"The singleton '{kind.Name}' has no key '{Key}'. Add it with CoordSingletonKeys.AddAsync."),
        _ => null,
    };

    private async Task WorkAsync(
        GrainSingletons kind, CoordHandle hold, ReadOnlyMemory<byte> state, CancellationToken lost)
    {
        try
        {
            Prepare(state);
            _held.SetResult(hold);
            await RunAsync(hold, lost).ConfigureAwait(true);
        }
        finally
        {
            if (_held.Task.IsCompleted)
            {
                NextHold();
            }

            if (kind.Host.IsLeaving)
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
