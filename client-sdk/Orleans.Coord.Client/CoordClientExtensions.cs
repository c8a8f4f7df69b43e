namespace Orleans.Coord.Client;

/// <summary>
/// Short forms of common calls. They take a cancellation token without the optional arguments before it.
/// </summary>
public static class CoordClientExtensions
{
    /// <summary>
    /// Lists a znode's children in ordinal order, page by page, however many there are. A child that exists all the
    /// time appears exactly once. One that is created or deleted meanwhile may or may not appear.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The parent.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The znode does not exist, or the caller may not read it.</exception>
    public static IAsyncEnumerable<string> EnumerateChildrenAsync(
        this ICoordClient client, string path, CancellationToken cancellationToken = default) =>
        Pages.EnumerateAsync(Of(client), path, cancellationToken);

    /// <inheritdoc cref="ICoordClient.CreateAsync"/>
    public static Task<CreatedZnode> CreateAsync(
        this ICoordClient client, string path, CancellationToken cancellationToken) =>
        Of(client).CreateAsync(path, cancellationToken: cancellationToken);

    /// <inheritdoc cref="ICoordClient.CreateAsync"/>
    public static Task<CreatedZnode> CreateAsync(
        this ICoordClient client, string path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        Of(client).CreateAsync(path, data, cancellationToken: cancellationToken);

    /// <inheritdoc cref="ICoordClient.CreateAsync"/>
    public static Task<CreatedZnode> CreateAsync(
        this ICoordClient client, string path, ReadOnlyMemory<byte> data, CreateMode mode,
        CancellationToken cancellationToken) =>
        Of(client).CreateAsync(path, data, mode, cancellationToken: cancellationToken);

    /// <inheritdoc cref="ICoordClient.TryCreateAsync"/>
    public static Task<CoordResult<CreatedZnode>> TryCreateAsync(
        this ICoordClient client, string path, CancellationToken cancellationToken) =>
        Of(client).TryCreateAsync(path, cancellationToken: cancellationToken);

    /// <inheritdoc cref="ICoordClient.TryCreateAsync"/>
    public static Task<CoordResult<CreatedZnode>> TryCreateAsync(
        this ICoordClient client, string path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        Of(client).TryCreateAsync(path, data, cancellationToken: cancellationToken);

    /// <inheritdoc cref="ICoordClient.TryCreateAsync"/>
    public static Task<CoordResult<CreatedZnode>> TryCreateAsync(
        this ICoordClient client, string path, ReadOnlyMemory<byte> data, CreateMode mode,
        CancellationToken cancellationToken) =>
        Of(client).TryCreateAsync(path, data, mode, cancellationToken: cancellationToken);

    /// <inheritdoc cref="ICoordClient.SetAsync"/>
    public static Task<Stat> SetAsync(
        this ICoordClient client, string path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        Of(client).SetAsync(path, data, CoordClient.AnyVersion, cancellationToken);

    /// <inheritdoc cref="ICoordClient.TrySetAsync"/>
    public static Task<CoordResult<Stat>> TrySetAsync(
        this ICoordClient client, string path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        Of(client).TrySetAsync(path, data, CoordClient.AnyVersion, cancellationToken);

    /// <inheritdoc cref="ICoordClient.DeleteAsync"/>
    public static Task DeleteAsync(this ICoordClient client, string path, CancellationToken cancellationToken) =>
        Of(client).DeleteAsync(path, CoordClient.AnyVersion, cancellationToken);

    /// <inheritdoc cref="ICoordClient.TryDeleteAsync"/>
    public static Task<CoordResult> TryDeleteAsync(
        this ICoordClient client, string path, CancellationToken cancellationToken) =>
        Of(client).TryDeleteAsync(path, CoordClient.AnyVersion, cancellationToken);

    /// <inheritdoc cref="ICoordClient.EnsurePathAsync"/>
    public static Task EnsurePathAsync(this ICoordClient client, string path, CancellationToken cancellationToken) =>
        Of(client).EnsurePathAsync(path, null, cancellationToken);

    /// <inheritdoc cref="ICoordClient.SyncAsync"/>
    public static Task SyncAsync(this ICoordClient client, CancellationToken cancellationToken) =>
        Of(client).SyncAsync("/", cancellationToken);

    /// <inheritdoc cref="ICoordClient.WatchAsync"/>
    public static IAsyncEnumerable<WatchEvent> WatchAsync(
        this ICoordClient client, string path, CancellationToken cancellationToken) =>
        Of(client).WatchAsync(path, WatchScope.Znode, cancellationToken);

    /// <inheritdoc cref="ICoordClient.WatchSinceAsync"/>
    public static IAsyncEnumerable<WatchEvent> WatchSinceAsync(
        this ICoordClient client, string path, long sinceZxid, CancellationToken cancellationToken) =>
        Of(client).WatchSinceAsync(path, sinceZxid, WatchScope.Subtree, cancellationToken);

    /// <inheritdoc cref="ICoordClient.ReadChangesAsync"/>
    public static IAsyncEnumerable<WatchEvent> ReadChangesAsync(
        this ICoordClient client, string path, long sinceZxid, CancellationToken cancellationToken) =>
        Of(client).ReadChangesAsync(path, sinceZxid, WatchScope.Subtree, cancellationToken);

    /// <inheritdoc cref="ICoordClient.GetChildrenPageAsync"/>
    public static Task<ZnodeChildrenPage> GetChildrenPageAsync(
        this ICoordClient client, string path, CancellationToken cancellationToken) =>
        Of(client).GetChildrenPageAsync(path, after: null, cancellationToken: cancellationToken);

    /// <inheritdoc cref="ICoordClient.GetEphemeralsAsync"/>
    public static Task<IReadOnlyList<string>> GetEphemeralsAsync(
        this ICoordClient client, CancellationToken cancellationToken) =>
        Of(client).GetEphemeralsAsync("/", cancellationToken);

    /// <inheritdoc cref="ICoordClient.SetAclAsync"/>
    public static Task<Stat> SetAclAsync(
        this ICoordClient client, string path, IReadOnlyList<Acl> acl, CancellationToken cancellationToken) =>
        Of(client).SetAclAsync(path, acl, CoordClient.AnyVersion, cancellationToken);

    /// <inheritdoc cref="ICoordClient.TrySetAclAsync"/>
    public static Task<CoordResult<Stat>> TrySetAclAsync(
        this ICoordClient client, string path, IReadOnlyList<Acl> acl, CancellationToken cancellationToken) =>
        Of(client).TrySetAclAsync(path, acl, CoordClient.AnyVersion, cancellationToken);

    /// <inheritdoc cref="ICoordClient.ReplaceConfigAsync"/>
    public static Task<CoordEnsemble> ReplaceConfigAsync(
        this ICoordClient client, IEnumerable<string> members, CancellationToken cancellationToken) =>
        Of(client).ReplaceConfigAsync(members, CoordClient.AnyVersion, cancellationToken);

    private static ICoordClient Of(ICoordClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client;
    }
}
