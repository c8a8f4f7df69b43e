using System.Data.Common;

namespace Orleans.Coord.Recipes;

/// <summary>
/// An ephemeral znode that represents a held lock, lease or leadership. It is watched until it is released. Most locks
/// are released at once, and a watch would cost each a request and an event. So the watch begins when somebody asks for
/// one of the tokens, or after <see cref="WatchAfter"/>. Until then, the watch that it had as a waiter tells of a loss.
/// </summary>
internal sealed class HeldZnode : CoordHandle
{
    private static readonly TimeSpan WatchAfter = TimeSpan.FromMilliseconds(20);

    private readonly ICoordClient _client;
    private readonly bool _inBackground;
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _revoked = new();
    private readonly CancellationTokenSource _released = new();
    private readonly CancellationToken _revokedToken;
    private readonly ITimer? _watchLater;
    private int _isWatched;
    private int _followsWait;
    private LineFront? _front;
    private bool _handsOver;
    private volatile Fence? _fence;
    private volatile CoordException? _refusal;
    private Task? _release;

    /// <param name="client">The session that holds it.</param>
    /// <param name="node">The znode.</param>
    /// <param name="inBackground">Whether disposing only sends the delete, without waiting for its answer.</param>
    public HeldZnode(ICoordClient client, CreatedZnode node, bool inBackground = false)
    {
        _client = client;
        _inBackground = inBackground;
        Path = node.Path;
        FencingToken = node.Stat.Czxid;
        _lost = client.LinkSessionLost();
        // A disposed source no longer returns its token.
        (Lost, _revokedToken) = (_lost.Token, _revoked.Token);
        _watchLater = TimeProvider.System.CreateTimer(
            static held => ((HeldZnode)held!).BeginWatching(), this, WatchAfter, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The session that holds it.</summary>
    public ICoordClient Client => _client;

    /// <summary>Whether another session can take its name after somebody has deleted it.</summary>
    public bool HasSharedName { get; init; }

    /// <summary>
    /// The path of the lock at which it excludes all other holders; null if it does not. That path names the fence of
    /// its transactions in a database, so all holders of the lock must have the same, in every release.
    /// </summary>
    public string? ExclusivePath { get; init; }

    /// <summary>The watch that it had as a waiter; null for none.</summary>
    public Task<WatchEvent>? ChangedSinceWait { get; init; }

    /// <summary>Like <see cref="HandleLostToken"/>, but it does not begin the watch.</summary>
    public CancellationToken Lost { get; }

    /// <summary>Reports its end; null if nobody listened at the grant.</summary>
    public RecipeTelemetry.Hold? Hold { get; set; }

    /// <summary>Why the server refused to read the znode, which then counts as lost; null if it did not.</summary>
    public CoordException? Refusal => _refusal;

    public override string Path { get; }

    public override long FencingToken { get; }

    public override CancellationToken HandleLostToken => Watching(Lost);

    public override CancellationToken RevocationRequested => Watching(_revokedToken);

    public override bool IsHeld => !IsReleased
        && _client.State is not (SessionState.Expired or SessionState.Closed)
        && !_client.SessionLost.IsCancellationRequested
        && !Lost.IsCancellationRequested
        && !WasDeleted;

    private bool WasDeleted =>
        ChangedSinceWait is { IsCompletedSuccessfully: true, Result.Kind: WatchEventKind.Deleted };

    private bool IsReleased => Volatile.Read(ref _release) is not null;

    public override CoordTransaction CreateGuardedTransaction() => Guard(_client.CreateTransaction());

    public override Task<DbTransaction> BeginTransactionAsync(
        DbConnection connection, FencedTransactionOptions? options = null,
        CancellationToken cancellationToken = default) =>
        BeginGuardedAsync(connection, options, CreateGuardedTransaction, cancellationToken);

    /// <summary>Begins a fenced transaction with a guard that may check more than this znode.</summary>
    public Task<DbTransaction> BeginGuardedAsync(
        DbConnection connection, FencedTransactionOptions? options, Func<CoordTransaction> guard,
        CancellationToken cancellationToken)
    {
        ReopenGuard.MarkCaller();
        return BeginAsync();

        async Task<DbTransaction> BeginAsync()
        {
            Fence fence = _fence ??= await Fence.OfAsync([this], cancellationToken).ConfigureAwait(false);
            return await fence.BeginAsync(connection, options, guard, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Adds the check that this is still held. After the release it asks for a version that the znode does not have,
    /// because the server may have refused the delete.
    /// </summary>
    public CoordTransaction Guard(CoordTransaction transaction) =>
        (HasSharedName ? transaction.IfCreatedAt(Path, FencingToken) : transaction)
            .Check(Path, IsReleased ? int.MaxValue : CoordClient.AnyVersion);

    /// <summary>Lets the session's waiters learn of its release. It disposes the front.</summary>
    /// <param name="front">What they share.</param>
    /// <param name="handsOver">Whether the next of them may go on before the delete is answered.</param>
    public void StandAt(LineFront front, bool handsOver)
    {
        (_front, _handsOver) = (front, handsOver);
        if (handsOver)
        {
            front.Holder = this;
        }
    }

    public override async ValueTask DisposeAsync()
    {
        // A release in the background is not sent at once, so that it can share a write with the next acquire.
        Task release;
        using (_inBackground ? default : new RequestBatch(_client))
        {
            release = Release();
        }

        if (_inBackground)
        {
            release.Forget();
            return;
        }

        try
        {
            await Steps.InTimeAsync(release, _client, Path, writes: true).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
        {
            // The server deletes the znode with the session.
        }
    }

    /// <summary>Releases it for an owner that has dropped it. Code that has kept only the token learns first.</summary>
    public async Task AbandonAsync()
    {
        Cancel(_lost);
        await DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Runs work on the caller's context, with a token that is cancelled when this is lost or the caller gives up.
    /// </summary>
    public async Task WorkAsync(Func<CoordHandle, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        using var lost = new LostLink(_client, HandleLostToken, cancellationToken);
        await work(this, lost.Token).ConfigureAwait(false);
    }

    /// <summary>Releases it after some work. If the work has failed, a failed release does not hide that.</summary>
    public async Task ReleaseAfterAsync(Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await DisposeAsync().AsTask()
            .ConfigureAwait(work.IsCompletedSuccessfully ? default : ConfigureAwaitOptions.SuppressThrowing);
        await work.ConfigureAwait(false);
    }

    /// <summary>Releases it in the given way. If it was released before, returns the task of that release.</summary>
    public Task ReleaseByAsync(Func<Task> delete)
    {
        Hold?.End(isLost: !IsHeld);
        _watchLater?.Dispose();
        _released.Cancel();
        Interlocked.Exchange(ref _front, null)?.Leave(this, handsOver: false);
        lock (_gate)
        {
            return _release ??= ReleaseOnceAsync(delete);
        }
    }

    private Task Release()
    {
        // After a loss, another session may have a znode of the same name.
        bool wasHeld = IsHeld;
        LineFront? front = Interlocked.Exchange(ref _front, null);
        if (wasHeld)
        {
            front?.NoteRelease(this);
        }

        Task release = ReleaseByAsync(
            () => OwnNode.DeleteAsync(_client, Path, HasSharedName || !wasHeld ? FencingToken : null));

        // The server runs a session's requests in order, so the delete precedes all that the next holder writes.
        front?.Leave(
            this,
            handsOver: _handsOver && wasHeld && !release.IsFaulted
                && _client is CoordClient { Session.HasQueuedAll: true });
        return release;
    }

    private async Task ReleaseOnceAsync(Func<Task> delete)
    {
        try
        {
            await delete().ConfigureAwait(false);
        }
        finally
        {
            _lost.Dispose();
            _revoked.Dispose();
        }
    }

    private CancellationToken Watching(CancellationToken token)
    {
        // After a pause of the process, this thread may run before the one that ends the session. The state checks the
        // clock, so work that begins only now finds its token cancelled.
        if (WasDeleted || _client.State is SessionState.Expired or SessionState.Closed)
        {
            Cancel(_lost);
        }

        if (token != Lost || ChangedSinceWait is not { IsCompleted: false } changed)
        {
            BeginWatching();
        }
        else if (Interlocked.Exchange(ref _followsWait, 1) == 0)
        {
            CancelIfDeleted(changed);
        }

        return token;
    }

    private void BeginWatching()
    {
        if (Interlocked.Exchange(ref _isWatched, 1) == 0)
        {
            _watchLater?.Dispose();
            WatchAsync().Forget();
        }
    }

    private async Task WatchAsync()
    {
        try
        {
            while (!IsReleased)
            {
                (ZnodeData? node, Task<WatchEvent>? changed) = await ReadAsync(Lost).ConfigureAwait(false);
                // Another member may have taken over the name before the watch was set.
                if (node?.Stat.Czxid != FencingToken)
                {
                    break;
                }

                if (WaitingLine.IsRevoked(node))
                {
                    Cancel(_revoked);
                }

                CancelIfDeleted(changed);
                await (changed ?? Task.Delay(Refusals.Pause)).WaitAsync(Lost).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The server refuses the read, for instance because of the znode's access control list. From now on nobody
            // would notice a loss, so code that relies on the token must not continue.
            _refusal = e is SessionLostException ? null : e as CoordException;
        }

        Cancel(_lost);
    }

    // The thread pool may be blocked, so a delete by somebody else is told on a thread of its own.
    private void CancelIfDeleted(Task<WatchEvent>? changed) => _ = changed?.ContinueWith(
        fired =>
        {
            if (fired.Result.Kind == WatchEventKind.Deleted)
            {
                Cancel(_lost);
            }
            else
            {
                // Another event may have used up the waiter's watch.
                BeginWatching();
            }
        },
        _released.Token, TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.LongRunning,
        TaskScheduler.Default);

    // Sets a watch if the server has room for one. A lack of room says nothing about the znode.
    private async Task<(ZnodeData? Node, Task<WatchEvent>? Changed)> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            Watched<ZnodeData>? node = await _client.ReadAndWatchAsync(Path, cancellationToken).ConfigureAwait(false);
            return (node?.Value, node?.Changed);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.ThrottledOp)
        {
            return (await _client.ReadAsync(Path, cancellationToken).ConfigureAwait(false), null);
        }
    }

    private void Cancel(CancellationTokenSource source)
    {
        lock (_gate)
        {
            if (_release is null)
            {
                _ = TokenThreads.CancelAsync(source);
            }
        }
    }
}
