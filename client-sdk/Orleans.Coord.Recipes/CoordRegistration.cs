namespace Orleans.Coord.Recipes;

/// <summary>
/// An ephemeral znode that exists for as long as this object lives. It is created again if somebody else deletes it,
/// and by the next session if its session is lost.
/// </summary>
public sealed class CoordRegistration : ICoordRegistration
{
    private readonly CoordDataSource _source;
    private readonly Refusals _refusals;
    private readonly CancellationTokenSource _stop = new();
    private readonly string _parent;
    private readonly string _name;
    private readonly Task _run;
    private readonly Lock _gate = new();
    private Task _lastWrite = Task.CompletedTask;
    private Task? _waitingWrite;
    private volatile byte[] _data;
    private int _disposed;
    private volatile TaskCompletionSource<CoordHandle> _present = NewSource();

    private CoordRegistration(CoordDataSource source, string path, ReadOnlyMemory<byte> data)
    {
        _source = source;
        _parent = Paths.ParentOf(path);
        _name = Paths.NameOf(path);
        _data = data.ToArray();
        _refusals = new Refusals(source, path);
        Path = path;
        _run = Background.RunAsync(RunAsync);
    }

    /// <summary>The znode.</summary>
    public string Path { get; }

    /// <summary>Whether the znode is believed to exist now.</summary>
    public bool IsRegistered => _present.Task is { IsCompletedSuccessfully: true } present && present.Result.IsHeld;

    /// <summary>
    /// Fails with the reason if the servers have never accepted the znode and the caller must fix the cause. After
    /// other refusals, which it logs, it tries again.
    /// </summary>
    public Task Completion => _run;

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
                await Task.WhenAny(Task.Delay(Timeout.Infinite, lost), _run).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Deletes the znode and no longer keeps it alive.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await _stop.CancelAsync().ConfigureAwait(false);
        await _run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // Cancels waiting calls.
        _present.TrySetCanceled(CancellationToken.None);
        _stop.Dispose();
    }

    private async Task<CoordHandle> HandleAsync(CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed) != 0, this);
        Task<CoordHandle> present = _present.Task;
        await (await Task.WhenAny(present, _run).WaitAsync(cancellationToken).ConfigureAwait(false))
            .ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed) != 0, this);
        return await present.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private static TaskCompletionSource<CoordHandle> NewSource() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await FollowAsync().ConfigureAwait(false);
            }
            catch (CoordException e) when (_refusals.MayPass(e))
            {
                await _refusals.PauseAsync(e, _stop.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                // Disposed.
            }
        }
    }

    private async Task FollowAsync()
    {
        await foreach (ICoordClient client in _source.WatchAsync(_stop.Token).ConfigureAwait(false))
        {
            try
            {
                await KeepAsync(client).ConfigureAwait(false);
            }
            catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
            {
                // The next session takes over.
            }
        }
    }

    private async Task KeepAsync(ICoordClient client)
    {
        var group = new CoordGroup(client, _parent) { PathMode = CreateMode.Persistent };
        while (true)
        {
            CoordHandle handle = await group.JoinAsync(_name, _data, null, _stop.Token).ConfigureAwait(false);
            await using (handle.ConfigureAwait(false))
            {
                _refusals.Accepted();
                _present.TrySetResult(handle);
                try
                {
                    await Task.Delay(Timeout.Infinite, handle.HandleLostToken).WaitAsync(_stop.Token)
                        .ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (!_stop.IsCancellationRequested)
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
