namespace Orleans.Coord.Recipes;

/// <summary>An ephemeral znode that represents a held lock, lease or leadership.</summary>
internal sealed class HeldZnode : CoordHandle
{
    private readonly ICoordClient _client;
    private readonly bool _inBackground;
    private readonly Lock _gate = new();
    private Signals? _signals;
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
    }

    /// <summary>The session that holds it.</summary>
    public ICoordClient Client => _client;

    /// <summary>Whether another session can take its name after somebody has deleted it.</summary>
    public bool HasSharedName { get; init; }

    /// <summary>Why the server refused to read the znode, which then counts as lost; null if it did not.</summary>
    public CoordException? Refusal => _refusal;

    public override string Path { get; }

    public override long FencingToken { get; }

    public override CancellationToken HandleLostToken => Watched()?.LostToken ?? CancellationToken.None;

    public override CancellationToken RevocationRequested => Watched()?.RevokedToken ?? CancellationToken.None;

    public override bool IsHeld => Volatile.Read(ref _release) is null
        && _client.State is not (SessionState.Expired or SessionState.Closed)
        && !_client.SessionLost.IsCancellationRequested
        && Volatile.Read(ref _signals)?.LostToken.IsCancellationRequested != true;

    public override CoordTransaction CreateGuardedTransaction() => _client.CreateTransaction().Check(Path);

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
            await release.ConfigureAwait(false);
        }
        catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
        {
            // The server deletes the znode with the session.
        }
    }

    /// <summary>Releases it in the given way. If it was released before, returns the task of that release.</summary>
    public Task ReleaseByAsync(Func<Task> delete)
    {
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
            _signals?.Dispose();
        }
    }

    /// <summary>The tokens, which are created at their first use; null if that is after the release.</summary>
    private Signals? Watched()
    {
        lock (_gate)
        {
            if (_signals is not null || _release is not null)
            {
                return _signals;
            }

            _signals = new Signals(_client.LinkSessionLost());
        }

        WatchAsync(_signals).Forget();
        return _signals;
    }

    private async Task WatchAsync(Signals signals)
    {
        try
        {
            while (Volatile.Read(ref _release) is null)
            {
                (ZnodeData? node, Task? changed) = await ReadAsync(signals.LostToken).ConfigureAwait(false);
                // Another member may have taken over the name before the watch was set.
                if (node?.Stat.Czxid != FencingToken)
                {
                    break;
                }

                if (WaitingLine.IsRevoked(node))
                {
                    Cancel(signals.Revoked);
                }

                await (changed ?? Task.Delay(Refusals.Pause)).WaitAsync(signals.LostToken).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The server refuses the read, for instance because of the znode's access control list. From now on nobody
            // would notice a loss, so code that relies on the token must not continue.
            _refusal = e is SessionLostException ? null : e as CoordException;
        }

        Cancel(signals.Lost);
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

    /// <summary>The sources of the tokens, which most holders never use.</summary>
    private sealed class Signals : IDisposable
    {
        public Signals(CancellationTokenSource lost)
        {
            (Lost, Revoked) = (lost, new());
            // A disposed source no longer returns its token.
            (LostToken, RevokedToken) = (lost.Token, Revoked.Token);
        }

        public CancellationTokenSource Lost { get; }

        public CancellationTokenSource Revoked { get; }

        public CancellationToken LostToken { get; }

        public CancellationToken RevokedToken { get; }

        public void Dispose()
        {
            Lost.Dispose();
            Revoked.Dispose();
        }
    }
}
