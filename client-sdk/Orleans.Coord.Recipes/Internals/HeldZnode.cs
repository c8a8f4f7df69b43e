namespace Orleans.Coord.Recipes;

/// <summary>
/// An ephemeral znode that represents a held lock, lease or leadership. It is watched until it is released.
/// </summary>
internal sealed class HeldZnode : CoordHandle
{
    private readonly ICoordClient _client;
    private readonly bool _inBackground;
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _revoked = new();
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
        (HandleLostToken, RevocationRequested) = (_lost.Token, _revoked.Token);
        WatchAsync().Forget();
    }

    /// <summary>The session that holds it.</summary>
    public ICoordClient Client => _client;

    /// <summary>Whether another session can take its name after somebody has deleted it.</summary>
    public bool HasSharedName { get; init; }

    /// <summary>Reports its end; null if nobody listened at the grant.</summary>
    public RecipeTelemetry.Hold? Hold { get; set; }

    /// <summary>Why the server refused to read the znode, which then counts as lost; null if it did not.</summary>
    public CoordException? Refusal => _refusal;

    public override string Path { get; }

    public override long FencingToken { get; }

    public override CancellationToken HandleLostToken { get; }

    public override CancellationToken RevocationRequested { get; }

    public override bool IsHeld => Volatile.Read(ref _release) is null
        && _client.State is not (SessionState.Expired or SessionState.Closed)
        && !_client.SessionLost.IsCancellationRequested
        && !HandleLostToken.IsCancellationRequested;

    public override CoordTransaction CreateGuardedTransaction() => Guard(_client.CreateTransaction());

    /// <summary>Adds the check that this is still held.</summary>
    public CoordTransaction Guard(CoordTransaction transaction) =>
        (HasSharedName ? transaction.IfCreatedAt(Path, FencingToken) : transaction).Check(Path);

    public override async ValueTask DisposeAsync()
    {
        // After a loss, another session may have a znode of the same name.
        Task release = ReleaseByAsync(
            () => OwnNode.DeleteAsync(_client, Path, HasSharedName || !IsHeld ? FencingToken : null));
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
        lock (_gate)
        {
            return _release ??= ReleaseOnceAsync(delete);
        }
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

    private async Task WatchAsync()
    {
        try
        {
            while (Volatile.Read(ref _release) is null)
            {
                (ZnodeData? node, Task? changed) = await ReadAsync(HandleLostToken).ConfigureAwait(false);
                // Another member may have taken over the name before the watch was set.
                if (node?.Stat.Czxid != FencingToken)
                {
                    break;
                }

                if (WaitingLine.IsRevoked(node))
                {
                    Cancel(_revoked);
                }

                await (changed ?? Task.Delay(Refusals.Pause)).WaitAsync(HandleLostToken).ConfigureAwait(false);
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

    // Sets a watch if the server has room for one. A lack of room says nothing about the znode.
    private async Task<(ZnodeData? Node, Task? Changed)> ReadAsync(CancellationToken cancellationToken)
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
                _ = source.CancelAsync();
            }
        }
    }
}
