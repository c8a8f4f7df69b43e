namespace Orleans.Coord.Recipes;

/// <summary>
/// An ephemeral znode that exists for as long as this object lives. It is created again if somebody else deletes it,
/// and by the next session if its session is lost.
/// </summary>
public sealed class CoordRegistration : ICoordRegistration
{
    private readonly CoordDataSource _source;
    private readonly Refusals _refusals;
    private readonly string _parent;
    private readonly string _name;
    private readonly BackgroundLoop _loop;
    private readonly Lock _gate = new();
    private Task _lastWrite = Task.CompletedTask;
    private Task? _waitingWrite;
    private volatile byte[] _data;
    private volatile TaskCompletionSource<CoordHandle> _present = NewSource();

    private CoordRegistration(CoordDataSource source, string path, ReadOnlyMemory<byte> data)
    {
        _source = source;
        _parent = Paths.ParentOf(path);
        _name = Paths.NameOf(path);
        _data = data.ToArray();
        _refusals = new Refusals(source, path);
        Path = path;
        _loop = new(RegisterAsync);
    }

    /// <summary>The znode.</summary>
    public string Path { get; }

    /// <summary>Whether the znode is believed to exist now.</summary>
    public bool IsRegistered => _present.Task is { IsCompletedSuccessfully: true } present && present.Result.IsHeld;

    /// <summary>
    /// Fails with the reason if the servers have never accepted the znode and the caller must fix the cause. After
    /// other refusals, which it logs, it tries again.
    /// </summary>
    public Task Completion => _loop.Completion;

    /// <summary>Creates a znode and keeps it in existence. Returns at once.</summary>
    /// <param name="source">Where the sessions come from.</param>
    /// <param name="path">The znode; its parents are created if they are missing.</param>
    /// <param name="data">Its data.</param>
    public static CoordRegistration Start(CoordDataSource source, string path, ReadOnlyMemory<byte> data = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        Paths.Checked(path);
        return new(source, path, data);
    }

    /// <summary>Waits until the znode exists, and returns the zxid that created it.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The server refuses it.</exception>
    /// <exception cref="ObjectDisposedException">It was disposed.</exception>
    public async Task<long> WaitAsync(CancellationToken cancellationToken = default) =>
        (await HandleAsync(cancellationToken).ConfigureAwait(false)).FencingToken;

    /// <summary>Replaces the data, now and whenever the znode is created again.</summary>
    /// <param name="data">The new data.</param>
    /// <param name="cancellationToken">Stops waiting. The data is still written later.</param>
    /// <exception cref="CoordException">The server refuses it, or does not answer in time.</exception>
    /// <exception cref="ObjectDisposedException">It was disposed.</exception>
    public async Task SetAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        Task written;
        lock (_gate)
        {
            _data = data.ToArray();
            written = _lastWrite = _waitingWrite ??= WriteAfterAsync(_lastWrite);
        }

        await Steps.InTimeAsync(written, _source.Current, Path, writes: true, cancellationToken).ConfigureAwait(false);
    }

    // One write runs and one waits, however many callers have given up. The waiting one takes the newest data.
    private async Task WriteAfterAsync(Task earlier)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _waitingWrite = null;
        }

        await WriteAsync().ConfigureAwait(false);
    }

    private async Task WriteAsync()
    {
        while (true)
        {
            CoordHandle handle = await HandleAsync(CancellationToken.None).ConfigureAwait(false);
            CancellationToken lost = handle.HandleLostToken;
            try
            {
                await handle.CreateGuardedTransaction().Set(Path, _data).CommitAsync().ConfigureAwait(false);
                return;
            }
            catch (OutcomeUnknownException)
            {
                // Writing twice does no harm.
            }
            catch (CoordException e) when (e is SessionLostException || e.Code == CoordErrorCode.NoNode)
            {
                // The next znode may still have been created with the old data.
                await Task.WhenAny(Task.Delay(Timeout.Infinite, lost), _loop.Completion).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Deletes the znode and no longer keeps it alive.</summary>
    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private async Task<CoordHandle> HandleAsync(CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_loop.IsDisposed, this);
        Task<CoordHandle> present = _present.Task;
        await _loop.WaitForAsync(present, cancellationToken).ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(_loop.IsDisposed, this);
        return await present.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private static TaskCompletionSource<CoordHandle> NewSource() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task RegisterAsync(CancellationToken stop)
    {
        try
        {
            await FollowAsync(stop).ConfigureAwait(false);
        }
        catch (CoordException e) when (_refusals.MayPass(e))
        {
            await _refusals.PauseAsync(e, stop).ConfigureAwait(false);
        }
    }

    private async Task FollowAsync(CancellationToken stop)
    {
        await foreach (ICoordClient client in _source.WatchAsync(stop).ConfigureAwait(false))
        {
            try
            {
                await KeepAsync(client, stop).ConfigureAwait(false);
            }
            catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
            {
                // The next session takes over.
            }
        }
    }

    private async Task KeepAsync(ICoordClient client, CancellationToken stop)
    {
        var group = new CoordGroup(client, _parent) { PathMode = CreateMode.Persistent };
        while (true)
        {
            CoordHandle handle = await group.JoinAsync(_name, _data, null, stop).ConfigureAwait(false);
            await using (handle.ConfigureAwait(false))
            {
                _refusals.Accepted();
                _present.TrySetResult(handle);
                try
                {
                    await Task.Delay(Timeout.Infinite, handle.HandleLostToken).WaitAsync(stop)
                        .ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (!stop.IsCancellationRequested)
                {
                    _present = NewSource();
                    if (((HeldZnode)handle).Refusal is { } refusal)
                    {
                        throw refusal;
                    }
                }
            }
        }
    }
}
