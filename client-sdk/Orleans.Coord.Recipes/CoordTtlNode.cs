namespace Orleans.Coord.Recipes;

/// <summary>
/// A persistent znode that this object keeps alive by writing it now and then. It survives lost sessions and a quick
/// restart. When nobody has written it for its time to live, the server deletes it. Use it for presence that survives
/// short absences, and <see cref="CoordRegistration"/> for presence that ends with the session.
/// </summary>
public sealed class CoordTtlNode : ICoordTtlNode
{
    /// <summary>The number of writes within its time to live. Some may fail.</summary>
    private const int WritesPerLife = 4;

    private readonly Sessions _sessions;
    private readonly TimeProvider _time;
    private readonly Refusals _refusals;
    private readonly TaskCompletionSource _present = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly BackgroundLoop _loop;
    private volatile byte[] _data;

    private CoordTtlNode(CoordDataSource source, string path, TimeSpan timeToLive, ReadOnlyMemory<byte> data)
    {
        _sessions = new Sessions(source);
        _time = source.Options.TimeProvider;
        _refusals = new Refusals(source, path);
        _data = data.ToArray();
        Path = path;
        TimeToLive = timeToLive;
        _loop = new(KeepAliveAsync);
    }

    /// <summary>The znode.</summary>
    public string Path { get; }

    /// <summary>How long it stays after the last write.</summary>
    public TimeSpan TimeToLive { get; }

    /// <summary>
    /// Completes when the znode is no longer kept alive. It fails with the reason, for instance missing permission or a
    /// ZooKeeper without extended types, unless this object was disposed.
    /// </summary>
    public Task Completion => _loop.Completion;

    /// <summary>Creates a znode and keeps it alive. Returns at once.</summary>
    /// <param name="source">Where the sessions come from.</param>
    /// <param name="path">The znode; its parents are created if they are missing.</param>
    /// <param name="timeToLive">How long it stays after the last write; at least 1 s.</param>
    /// <param name="data">Its data.</param>
    /// <exception cref="ArgumentException">The path is not valid, or the time too short or too long.</exception>
    public static CoordTtlNode Start(
        CoordDataSource source, string path, TimeSpan timeToLive, ReadOnlyMemory<byte> data = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        Paths.Checked(path);
        ArgumentOutOfRangeException.ThrowIfLessThan(timeToLive, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeToLive, TimeSpan.FromMilliseconds(int.MaxValue));
        return new(source, path, timeToLive, data);
    }

    /// <summary>Waits until the znode has been written once.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The server refuses it.</exception>
    /// <exception cref="ObjectDisposedException">It was disposed.</exception>
    public async Task WaitAsync(CancellationToken cancellationToken = default)
    {
        await _loop.WaitForAsync(_present.Task, cancellationToken).ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(!_present.Task.IsCompletedSuccessfully, this);
    }

    /// <summary>Replaces the data, now and for later writes.</summary>
    /// <param name="data">The new data.</param>
    /// <param name="cancellationToken">Stops waiting. The data is still written later.</param>
    /// <exception cref="ObjectDisposedException">It was disposed.</exception>
    /// <exception cref="CoordException">The server refuses it, or no server is available.</exception>
    public async Task SetAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_loop.IsDisposed, this);
        _data = data.ToArray();
        await WriteAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Stops writing and deletes the znode at once.</summary>
    /// <param name="cancellationToken">Stops waiting. The server then deletes the znode after its time to live.</param>
    /// <exception cref="CoordException">The caller may not delete it, or no server is available.</exception>
    public async Task DeleteAsync(CancellationToken cancellationToken = default)
    {
        await DisposeAsync().ConfigureAwait(false);
        await CoordBarrier.RemoveAsync(_sessions, Path, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Stops writing. The znode stays for its time to live. To delete it at once, use <see cref="DeleteAsync"/>.
    /// </summary>
    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private async Task KeepAliveAsync(CancellationToken stop)
    {
        try
        {
            await WriteAsync(stop).ConfigureAwait(false);
            _refusals.Accepted();
            _present.TrySetResult();
        }
        catch (CoordException e) when (_refusals.MayPass(e))
        {
            // The next round tries again.
            _refusals.Log(e);
        }

        await Task.Delay(TimeToLive / WritesPerLife, _time, stop).ConfigureAwait(false);
    }

    private Task<bool> WriteAsync(CancellationToken cancellationToken) =>
        _sessions.RunAsync(Path, WriteAsync, cancellationToken);

    private async Task<bool> WriteAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                CoordResult<Stat> written = await client.TrySetAsync(
                    Path, _data, cancellationToken: cancellationToken).ConfigureAwait(false);
                if (written.Succeeded)
                {
                    return true;
                }

                CoordResult<CreatedZnode> made = await client.TryCreateAsync(
                    Path, _data, CreateMode.PersistentWithTtl, ttl: TimeToLive, cancellationToken: cancellationToken)
                    .ConfigureAwait(false);
                if (made.Succeeded)
                {
                    return true;
                }

                if (made.Code == CoordErrorCode.NoNode)
                {
                    await client.EnsureAsync(Paths.ParentOf(Path), cancellationToken).ConfigureAwait(false);
                }
            }
            catch (OutcomeUnknownException)
            {
                // Writing twice does no harm.
            }
        }
    }
}
