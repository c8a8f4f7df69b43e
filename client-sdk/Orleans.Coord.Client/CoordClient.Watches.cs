namespace Orleans.Coord.Client;

/// <content>Reads that set watches, and streams of changes. <see cref="WatchCalls"/> does the work.</content>
public sealed partial class CoordClient
{
    /// <inheritdoc/>
    public Task<Watched<Stat?>> ExistsAndWatchAsync(string path, CancellationToken cancellationToken = default) =>
        _watches.ExistsAndWatchAsync(path, cancellationToken);

    /// <inheritdoc/>
    public Task<Watched<ZnodeData?>> GetAndWatchAsync(string path, CancellationToken cancellationToken = default) =>
        _watches.GetAndWatchAsync(path, cancellationToken);

    /// <inheritdoc/>
    public Task<Watched<ZnodeData>?> TryGetAndWatchAsync(
        string path, CancellationToken cancellationToken = default) =>
        _watches.TryGetAndWatchAsync(path, cancellationToken);

    /// <inheritdoc/>
    public Task<Watched<ZnodeChildren?>> GetChildrenAndWatchAsync(
        string path, CancellationToken cancellationToken = default) =>
        _watches.GetChildrenAndWatchAsync(path, cancellationToken);

    /// <inheritdoc cref="WatchCalls.TryGetTurnAsync"/>
    internal Task<CoordResult<PlaceInLine>> TryGetTurnAsync(
        string path, string name, bool watch, CancellationToken cancellationToken) =>
        _watches.TryGetTurnAsync(path, name, watch, cancellationToken);

    /// <inheritdoc/>
    public Task RemoveWatchesAsync(string path, CancellationToken cancellationToken = default) =>
        _watches.RemoveWatchesAsync(path, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<ZnodeData?> WatchDataAsync(string path, CancellationToken cancellationToken = default) =>
        _watches.WatchDataAsync(path, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<ZnodeChildren?> WatchChildrenAsync(
        string path, CancellationToken cancellationToken = default) =>
        _watches.WatchChildrenAsync(path, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchEvent> WatchAsync(
        string path, WatchScope scope = WatchScope.Znode, CancellationToken cancellationToken = default) =>
        _watches.WatchAsync(path, scope, cancellationToken);

    /// <summary>
    /// Like <see cref="WatchAsync"/> for a subtree. Between two events of the stream, the consumer may take those that
    /// wait from the buffer. An event is there before any newer answer completes.
    /// </summary>
    internal IAsyncEnumerable<WatchEvent> WatchSubtreeAsync(
        string path, int capacity, out WatchBuffer buffer, CancellationToken cancellationToken)
    {
        buffer = new(path, _root, Math.Max(capacity, _session.Options.WatchBufferCapacity));
        return _watches.SignalsAsync(path, WatchScope.Subtree, buffer, cancellationToken);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchEvent> WatchSinceAsync(
        string path, long sinceZxid, WatchScope scope = WatchScope.Subtree,
        CancellationToken cancellationToken = default) =>
        _watches.WatchSinceAsync(path, sinceZxid, scope, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchEvent> ReadChangesAsync(
        string path, long sinceZxid, WatchScope scope = WatchScope.Subtree,
        CancellationToken cancellationToken = default) =>
        _watches.ReadChangesAsync(path, sinceZxid, scope, cancellationToken);
}
