using System.Collections.Immutable;

namespace Orleans.Coord.Recipes;

/// <summary>
/// A subtree kept in memory and up to date. Reads cost nothing, and are never older than what the connected server had
/// a moment ago. For configuration and directories of thousands of znodes, not for millions.
/// </summary>
public sealed class CoordTreeCache : ICoordTreeCache
{
    internal const int DefaultMaxZnodes = 100_000;

    private readonly Sessions _sessions;
    private readonly Refusals? _refusals;
    private readonly int _maxZnodes;
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _filled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly BackgroundLoop _loop;
    private ImmutableSortedDictionary<string, ZnodeData> _znodes =
        ImmutableSortedDictionary.Create<string, ZnodeData>(StringComparer.Ordinal);

    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private CoordTreeCache(Sessions sessions, Refusals? refusals, string path, int maxZnodes)
    {
        _sessions = sessions;
        _refusals = refusals;
        _maxZnodes = maxZnodes;
        Path = path;
        _loop = new(FollowAsync);
    }

    /// <summary>The root of the subtree.</summary>
    public string Path { get; }

    /// <summary>
    /// The znodes by path, including the root, as of one moment: a transaction shows whole or not at all. Empty while
    /// the root does not exist. The dictionary never changes, so read this property once for answers that belong
    /// together.
    /// </summary>
    public IReadOnlyDictionary<string, ZnodeData> Znodes => Volatile.Read(ref _znodes);

    /// <summary>
    /// Fails with <see cref="SessionLostException"/> if the session is lost, or with the reason if the server refuses a
    /// read. From then on the content is out of date. Neither ends a cache of a data source: it logs refusals and tries
    /// again.
    /// </summary>
    public Task Completion => _loop.Completion;

    /// <summary>Reads the subtree and follows it from then on.</summary>
    /// <param name="client">The session to read with.</param>
    /// <param name="path">The root of the subtree, which need not exist.</param>
    /// <param name="maxZnodes">The largest number of znodes to hold. If there are more, the cache fails.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="CoordException">The caller may not read the subtree, or the server is a ZooKeeper before
    /// 3.6.</exception>
    /// <exception cref="InvalidOperationException">The subtree has too many znodes.</exception>
    public static Task<CoordTreeCache> StartAsync(
        ICoordClient client, string path, int maxZnodes = DefaultMaxZnodes,
        CancellationToken cancellationToken = default) =>
        StartAsync(new Sessions(client), null, path, maxZnodes, cancellationToken);

    /// <inheritdoc cref="StartAsync(ICoordClient, string, int, CancellationToken)"/>
    public static Task<CoordTreeCache> StartAsync(
        ICoordClient client, string path, CancellationToken cancellationToken) =>
        StartAsync(client, path, DefaultMaxZnodes, cancellationToken);

    /// <summary>
    /// Like the other method, but uses the sessions of a data source. When one is lost, the cache keeps its content
    /// until the next session has read the subtree again.
    /// </summary>
    /// <param name="source">The sessions to read with, one after the other.</param>
    /// <param name="path">The root of the subtree, which need not exist.</param>
    /// <param name="maxZnodes">The largest number of znodes to hold. If there are more, the cache fails.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="CoordException">The caller may not read the subtree, or the server is a ZooKeeper before
    /// 3.6.</exception>
    /// <exception cref="InvalidOperationException">The subtree has too many znodes.</exception>
    public static async Task<CoordTreeCache> StartAsync(
        CoordDataSource source, string path, int maxZnodes = DefaultMaxZnodes,
        CancellationToken cancellationToken = default)
    {
        var sessions = new Sessions(source);
        Paths.Checked(path);
        await source.GetAsync(cancellationToken).ConfigureAwait(false);
        return await StartAsync(sessions, new Refusals(source, path), path, maxZnodes, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <inheritdoc cref="StartAsync(CoordDataSource, string, int, CancellationToken)"/>
    public static Task<CoordTreeCache> StartAsync(
        CoordDataSource source, string path, CancellationToken cancellationToken) =>
        StartAsync(source, path, DefaultMaxZnodes, cancellationToken);

    /// <summary>
    /// Streams the content: first the current one, then each new one. A slow consumer may miss some in between, but
    /// always gets the last one. The stream ends when the cache is disposed, and fails if the cache fails.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    public async IAsyncEnumerable<IReadOnlyDictionary<string, ZnodeData>> WatchAsync(
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        while (true)
        {
            Task changed;
            ImmutableSortedDictionary<string, ZnodeData> now;
            lock (_gate)
            {
                (changed, now) = (_changed.Task, _znodes);
            }

            yield return now;
            Task first = await Task.WhenAny(changed, Completion).WaitAsync(cancellationToken).ConfigureAwait(false);
            await first.ConfigureAwait(false);
            if (first == Completion)
            {
                yield break;
            }
        }
    }

    /// <summary>Stops following the subtree. The content stays as it is.</summary>
    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private static async Task<CoordTreeCache> StartAsync(
        Sessions sessions, Refusals? refusals, string path, int maxZnodes, CancellationToken cancellationToken)
    {
        Paths.Checked(path);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxZnodes, 1);
        var cache = new CoordTreeCache(sessions, refusals, path, maxZnodes);
        try
        {
            Task filled = Task.WhenAny(cache._filled.Task, cache.Completion).Unwrap();
            await sessions.InTimeAsync(path, filled, cancellationToken).ConfigureAwait(false);
            return cache;
        }
        catch
        {
            await cache.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task FollowAsync(CancellationToken stop)
    {
        try
        {
            await foreach (ImmutableSortedDictionary<string, ZnodeData> next in _sessions.StreamAsync(
                client => new SubtreeStates(client, Path, _maxZnodes).ReadAsync(stop), stop).ConfigureAwait(false))
            {
                _refusals?.Accepted();
                Publish(next);
            }
        }
        catch (CoordException e) when (_filled.Task.IsCompletedSuccessfully && _refusals is not null)
        {
            await _refusals.PauseAsync(e, stop).ConfigureAwait(false);
        }
    }

    private void Publish(ImmutableSortedDictionary<string, ZnodeData> next)
    {
        TaskCompletionSource changed;
        lock (_gate)
        {
            Volatile.Write(ref _znodes, next);
            changed = _changed;
            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        changed.SetResult();
        _filled.TrySetResult();
    }
}
