using System.ComponentModel;

namespace Orleans.Coord.Client;

/// <summary>
/// Keeps calls compiling that name their token <c>cancellation</c>. The compiler considers an extension only when no
/// method of the type fits, so no other call gets here.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClientArgumentForwards
{
    private const string Renamed = "Name the argument cancellationToken.";

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task AddAuthAsync(
        this CoordClient client, CoordAuth auth, CancellationToken cancellation = default) =>
        client.AddAuthAsync(auth, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<int> CountDescendantsAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.CountDescendantsAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CreatedZnode> CreateAsync(
        this CoordClient client,
        string path,
        ReadOnlyMemory<byte> data = default,
        CreateMode mode = CreateMode.Persistent,
        IReadOnlyList<Acl>? acl = null,
        TimeSpan? ttl = null,
        CancellationToken cancellation = default) =>
        client.CreateAsync(path, data, mode, acl, ttl, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task DeleteAsync(
        this CoordClient client,
        string path,
        int version = CoordClient.AnyVersion,
        CancellationToken cancellation = default) =>
        client.DeleteAsync(path, version, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task DeleteRecursiveAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.DeleteRecursiveAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task EnsurePathAsync(
        this CoordClient client,
        string path,
        IReadOnlyList<Acl>? acl = null,
        CancellationToken cancellation = default) =>
        client.EnsurePathAsync(path, acl, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<Watched<Stat?>> ExistsAndWatchAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.ExistsAndWatchAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<Stat?> ExistsAsync(
        this CoordClient client, string path, ReadMode mode, CancellationToken cancellation = default) =>
        client.ExistsAsync(path, mode, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<Stat?> ExistsAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.ExistsAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeAcl> GetAclAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.GetAclAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<Watched<ZnodeData?>> GetAndWatchAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.GetAndWatchAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeData> GetAsync(
        this CoordClient client, string path, ReadMode mode, CancellationToken cancellation = default) =>
        client.GetAsync(path, mode, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeData> GetAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.GetAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<Watched<ZnodeChildren?>> GetChildrenAndWatchAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.GetChildrenAndWatchAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeChildren> GetChildrenAsync(
        this CoordClient client, string path, ReadMode mode, CancellationToken cancellation = default) =>
        client.GetChildrenAsync(path, mode, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeChildren> GetChildrenAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.GetChildrenAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IReadOnlyList<string>> GetEphemeralsAsync(
        this CoordClient client, string prefix = "/", CancellationToken cancellation = default) =>
        client.GetEphemeralsAsync(prefix, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<Stat> SetAclAsync(
        this CoordClient client,
        string path,
        IReadOnlyList<Acl> acl,
        int aclVersion = CoordClient.AnyVersion,
        CancellationToken cancellation = default) =>
        client.SetAclAsync(path, acl, aclVersion, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<Stat> SetAsync(
        this CoordClient client,
        string path,
        ReadOnlyMemory<byte> data,
        int version = CoordClient.AnyVersion,
        CancellationToken cancellation = default) =>
        client.SetAsync(path, data, version, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task SyncAsync(
        this CoordClient client, string path = "/", CancellationToken cancellation = default) =>
        client.SyncAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordResult<CreatedZnode>> TryCreateAsync(
        this CoordClient client,
        string path,
        ReadOnlyMemory<byte> data = default,
        CreateMode mode = CreateMode.Persistent,
        IReadOnlyList<Acl>? acl = null,
        TimeSpan? ttl = null,
        CancellationToken cancellation = default) =>
        client.TryCreateAsync(path, data, mode, acl, ttl, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordResult> TryDeleteAsync(
        this CoordClient client,
        string path,
        int version = CoordClient.AnyVersion,
        CancellationToken cancellation = default) =>
        client.TryDeleteAsync(path, version, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<Watched<ZnodeData>?> TryGetAndWatchAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.TryGetAndWatchAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeData?> TryGetAsync(
        this CoordClient client, string path, ReadMode mode, CancellationToken cancellation = default) =>
        client.TryGetAsync(path, mode, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeData?> TryGetAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.TryGetAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeChildren?> TryGetChildrenAsync(
        this CoordClient client, string path, ReadMode mode, CancellationToken cancellation = default) =>
        client.TryGetChildrenAsync(path, mode, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<ZnodeChildren?> TryGetChildrenAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.TryGetChildrenAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordResult<Stat>> TrySetAsync(
        this CoordClient client,
        string path,
        ReadOnlyMemory<byte> data,
        int version = CoordClient.AnyVersion,
        CancellationToken cancellation = default) =>
        client.TrySetAsync(path, data, version, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task WaitForConnectedAsync(this CoordClient client, CancellationToken cancellation = default) =>
        client.WaitForConnectedAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<SessionState> WaitForStateAsync(
        this CoordClient client, SessionState state, CancellationToken cancellation = default) =>
        client.WaitForStateAsync(state, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<WatchEvent> WatchAsync(
        this CoordClient client,
        string path,
        WatchScope scope = WatchScope.Znode,
        CancellationToken cancellation = default) =>
        client.WatchAsync(path, scope, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<ZnodeChildren?> WatchChildrenAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.WatchChildrenAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<ZnodeData?> WatchDataAsync(
        this CoordClient client, string path, CancellationToken cancellation = default) =>
        client.WatchDataAsync(path, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<WatchEvent> WatchSinceAsync(
        this CoordClient client,
        string path,
        long sinceZxid,
        WatchScope scope = WatchScope.Subtree,
        CancellationToken cancellation = default) =>
        client.WatchSinceAsync(path, sinceZxid, scope, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<SessionState> WatchStateAsync(
        this CoordClient client, CancellationToken cancellation = default) =>
        client.WatchStateAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IReadOnlyList<CoordIdentity>> WhoAmIAsync(
        this CoordClient client, CancellationToken cancellation = default) =>
        client.WhoAmIAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IReadOnlyList<TransactionResult>> CommitAsync(
        this CoordTransaction transaction, CancellationToken cancellation = default) =>
        transaction.CommitAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<TransactionOutcome> TryCommitAsync(
        this CoordTransaction transaction, CancellationToken cancellation = default) =>
        transaction.TryCommitAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IReadOnlyList<ReadResult>> ExecuteAsync(
        this CoordMultiRead reads, ReadMode mode, CancellationToken cancellation = default) =>
        reads.ExecuteAsync(mode, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IReadOnlyList<ReadResult>> ExecuteAsync(
        this CoordMultiRead reads, CancellationToken cancellation = default) =>
        reads.ExecuteAsync(cancellation);

    extension(CoordClient)
    {
        [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
        public static Task<CoordClient> ConnectAsync(CoordClientOptions options, CancellationToken cancellation) =>
            CoordClient.ConnectAsync(options, cancellation);

        [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
        public static Task<CoordClient> ConnectAsync(string connectionString, CancellationToken cancellation) =>
            CoordClient.ConnectAsync(connectionString, cancellation);
    }
}
