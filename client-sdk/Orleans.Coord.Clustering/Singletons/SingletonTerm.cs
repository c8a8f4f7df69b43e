using System.Diagnostics.CodeAnalysis;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Clustering;

/// <summary>One time that an activation asks for its singleton's lock, and works under it.</summary>
/// <param name="kind">The singleton's class.</param>
/// <param name="key">Its key.</param>
/// <param name="migrate">Asks the activation to go to a silo. Any thread may call it.</param>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and others cancel it at any time")]
internal sealed class SingletonTerm(SingletonClass kind, string key, Action<string> migrate)
{
    private readonly SingletonKeeper _keeper = kind.Keeper;
    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isLeaving;
    private volatile bool _wasRemoved;
    private long _keyCzxid;
    private int _stateBytes;

    /// <summary>Ends the term. Each term has its own source, so that a callback that blocks delays no other.</summary>
    public CancellationTokenSource Stop { get; } = new();

    /// <summary>Whether it is the activation's first term.</summary>
    public bool IsFirst { get; init; }

    /// <summary>Ends when the server has the request for the lock, or the term has ended without that.</summary>
    public Task Asked => _asked.Task;

    /// <summary>Ends when the lock is released.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Whether the activation was asked to go to another silo.</summary>
    public bool IsLeaving => _isLeaving;

    /// <summary>Whether the term has ended because the class has no such key, or because its key was removed.</summary>
    public bool WasRemoved => _wasRemoved;

    /// <summary>Whether the term has got the lock.</summary>
    public bool WasGranted { get; private set; }

    private string StatePath => _keeper.Paths.StateOf(kind.Name, key);

    private string KeyPath => _keeper.Paths.KeyOf(kind.Name, key);

    public void MoveTo(string silo)
    {
        _isLeaving = true;
        migrate(silo);
    }

    /// <summary>Sends the singleton on after a failure, whose cause may be here. Each silo gets its turn.</summary>
    public void MoveOn()
    {
        string[] order = kind.OrderOf(key);
        if (order.Length > 1 && !IsLeaving)
        {
            MoveTo(order[(Array.IndexOf(order, _keeper.Silo) + 1) % order.Length]);
        }
    }

    /// <summary>Runs the work on the caller's scheduler, under the lock. It logs its errors, and throws none.</summary>
    public async Task RunAsync(Func<CoordHandle, CancellationToken, Task> work)
    {
        SingletonWatch watch = kind.Begin(key, this);
        long began = _keeper.Clock.GetTimestamp();
        try
        {
            _keeper.Stopping.ThrowIfCancellationRequested();
            await Task.Delay(watch.Pause, _keeper.Clock, Stop.Token).ConfigureAwait(true);
            began = _keeper.Clock.GetTimestamp();
            if (await PrepareAsync().ConfigureAwait(true) is { } client)
            {
                await HoldAsync(client, work).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (!Stop.IsCancellationRequested && !_keeper.Stopping.IsCancellationRequested)
        {
            kind.LogNoLock($"{kind.IdOf(key)}", e);
        }
        catch (Exception)
        {
            // The activation or its silo stops.
        }
        finally
        {
            watch.End(this, _keeper.Clock.GetElapsedTime(began));
            _asked.TrySetResult();
            _ended.SetResult();
        }
    }

    /// <summary>Reads the state. The session that got the lock has seen all writes of earlier holders.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadStateAsync(CoordHandle hold, CancellationToken lost)
    {
        ICoordClient client = ((HeldZnode)hold).Client;
        ZnodeData? stored = await client.ReadAsync(StatePath, lost).ConfigureAwait(false);

        // If the key was removed and added again while a term asked for the lock, the lock has created this znode as
        // its parent, without the protection of a login.
        IReadOnlyList<Acl> ofParents = _keeper.Source.Options.DefaultAcl;
        if (kind.IsKeyed && stored is { Data.IsEmpty: true, Stat.Aversion: 0 } && _keeper.Acl != ofParents
            && (await client.GetAclAsync(StatePath, lost).ConfigureAwait(false)).Entries.SequenceEqual(ofParents))
        {
            await client.TrySetAclAsync(StatePath, _keeper.Acl, aclVersion: 0, lost).ConfigureAwait(false);
        }

        _stateBytes = stored?.Data.Length ?? 0;
        return stored?.Data ?? default;
    }

    /// <summary>Writes the state, if the lock is still held and the key has not been removed.</summary>
    public async Task WriteStateAsync(CoordHandle hold, ReadOnlyMemory<byte> state, CancellationToken cancellationToken)
    {
        // A key's state passes a full tree only with the room that it has, or that adding the key has counted.
        bool needsRoom = kind.IsKeyed && state.Length > Math.Max(_stateBytes, SingletonZnodes.CountedStateBytes);
        CoordTransaction write = needsRoom
            ? ((HeldZnode)hold).Guard(_keeper.Source.Current.CreateTransaction())
            : hold.CreateGuardedTransaction();
        if (kind.IsKeyed)
        {
            write.IfCreatedAt(KeyPath, _keyCzxid).Check(KeyPath);
        }

        try
        {
            await write.Set(StatePath, state).CommitAsync(cancellationToken).ConfigureAwait(false);
            _stateBytes = state.Length;
        }
        catch (TransactionFailedException e) when (kind.IsKeyed && e.FailedIndex == 1)
        {
            // The watch of the key is about to say the same. Until then, this would count as the work's failure.
            EndAsRemoved();
            throw new OperationCanceledException($"The key of {kind.IdOf(key)} was removed.", e, Stop.Token);
        }
    }

    // Returns null if the class has no such key.
    private async Task<CoordClient?> PrepareAsync()
    {
        await kind.ClaimAsync().WaitAsync(Stop.Token).ConfigureAwait(false);
        CoordClient client = await kind.SourceOf(key).GetAsync(Stop.Token).ConfigureAwait(false);
        _wasRemoved = !await new SingletonZnodes(client, _keeper.Paths, kind.Name, key)
            .PrepareAsync(kind.IsKeyed, _keeper.Acl, Stop.Token).ConfigureAwait(false);
        return _wasRemoved ? null : client;
    }

    private async Task HoldAsync(CoordClient client, Func<CoordHandle, CancellationToken, Task> work)
    {
        var election = new CoordElection(client, _keeper.Paths.LockOf(kind.Name, key), _keeper.Silo)
        {
            HasPlace = () => _asked.TrySetResult(),
        };
        try
        {
            await election.RunAsync(WorkAsync, Stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!WasGranted)
        {
            // A cancelled candidate leaves in the background. If its silo stopped first, its place would block the
            // others until the session's time-out.
            await election.WithdrawAsync(client).WaitAsync(client.Session.Options.CloseTimeout).ConfigureAwait(false);
        }

        if (WasRemoved)
        {
            await new SingletonZnodes(client, _keeper.Paths, kind.Name, key).CleanUpAsync(CancellationToken.None)
                .ConfigureAwait(false);
        }

        async Task WorkAsync(CoordHandle hold, CancellationToken lost)
        {
            WasGranted = true;
            if (!kind.IsKeyed || await WatchKeyAsync(client).ConfigureAwait(true))
            {
                await work(hold, lost).ConfigureAwait(true);
            }
        }
    }

    // Returns false if the key was removed while this term waited for the lock.
    private async Task<bool> WatchKeyAsync(CoordClient client)
    {
        Watched<Stat?> added = await client.LookAndWatchAsync(KeyPath, Stop.Token).ConfigureAwait(false);
        _wasRemoved = added.Value is null;
        if (added.Value is { } stat)
        {
            _keyCzxid = stat.Czxid;
            EndWithKeyAsync(client, added.Changed).Forget();
        }

        return !_wasRemoved;
    }

    // The list of keys would not show a key that is removed and added again at once. This watch does.
    private async Task EndWithKeyAsync(CoordClient client, Task changed)
    {
        try
        {
            while (await Task.WhenAny(Ended, changed).ConfigureAwait(false) == changed)
            {
                (Stat? stat, changed) = await client.LookAndWatchAsync(KeyPath, Stop.Token).ConfigureAwait(false);
                if (stat?.Czxid != _keyCzxid)
                {
                    EndAsRemoved();
                    return;
                }
            }
        }
        catch (CoordException e) when (e is not SessionLostException)
        {
            // From now on nobody would notice a removal.
            await TokenThreads.CancelAsync(Stop).ConfigureAwait(false);
        }
    }

    private void EndAsRemoved()
    {
        _wasRemoved = true;
        _ = TokenThreads.CancelAsync(Stop);
    }
}
