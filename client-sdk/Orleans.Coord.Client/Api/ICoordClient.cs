namespace Orleans.Coord.Client;

/// <summary>
/// A session with Orleans.Coord or any ZooKeeper server. <see cref="CoordClient"/> implements it. Use the interface in
/// programs whose tests replace the client. Later versions may add members.
/// </summary>
public interface ICoordClient : IAsyncDisposable, IDisposable
{
    /// <summary>Reads a znode's data.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The znode does not exist, or the caller may not read it.</exception>
    Task<ZnodeData> GetAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>Reads a znode's data.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="mode">How recent the answer must be.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The znode does not exist, or the caller may not read it.</exception>
    Task<ZnodeData> GetAsync(string path, ReadMode mode, CancellationToken cancellationToken = default);

    /// <summary>Reads a znode's data; null if the znode does not exist.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The caller may not read it.</exception>
    Task<ZnodeData?> TryGetAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>Reads a znode's data; null if the znode does not exist.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="mode">How recent the answer must be.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The caller may not read it.</exception>
    Task<ZnodeData?> TryGetAsync(string path, ReadMode mode, CancellationToken cancellationToken = default);

    /// <summary>Reads a znode's metadata; null if the znode does not exist.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task<Stat?> ExistsAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>Reads a znode's metadata; null if the znode does not exist.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="mode">How recent the answer must be.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task<Stat?> ExistsAsync(string path, ReadMode mode, CancellationToken cancellationToken = default);

    /// <summary>Lists a znode's children.</summary>
    /// <param name="path">The parent.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The znode does not exist, or the caller may not read it.</exception>
    Task<ZnodeChildren> GetChildrenAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>Lists a znode's children.</summary>
    /// <param name="path">The parent.</param>
    /// <param name="mode">How recent the answer must be.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The znode does not exist, or the caller may not read it.</exception>
    Task<ZnodeChildren> GetChildrenAsync(
        string path, ReadMode mode, CancellationToken cancellationToken = default);

    /// <summary>Lists a znode's children; null if the znode does not exist.</summary>
    /// <param name="path">The parent.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The caller may not read it.</exception>
    Task<ZnodeChildren?> TryGetChildrenAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>Lists a znode's children; null if the znode does not exist.</summary>
    /// <param name="path">The parent.</param>
    /// <param name="mode">How recent the answer must be.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The caller may not read it.</exception>
    Task<ZnodeChildren?> TryGetChildrenAsync(
        string path, ReadMode mode, CancellationToken cancellationToken = default);

    /// <summary>
    /// Lists the first children whose names sort after a name. The server looks at all children for each page, so few
    /// large pages cost less than many small ones. From ZooKeeper, which has no pages, this reads the whole list.
    /// </summary>
    /// <param name="path">The parent.</param>
    /// <param name="after">The last name of the previous page, or any other text; null for the first page.</param>
    /// <param name="limit">The most names to return. A server returns at most 100,000 names, or 4 MiB.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The znode does not exist, or the caller may not read it.</exception>
    Task<ZnodeChildrenPage> GetChildrenPageAsync(
        string path, string? after = null, int limit = 1000, CancellationToken cancellationToken = default) =>
        Pages.CutFromListAsync(this, path, after, limit, cancellationToken);

    /// <summary>Reads a znode's access control list.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The znode does not exist, or the caller may not read its list.</exception>
    Task<ZnodeAcl> GetAclAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits until the server has all writes that were committed before the call. With Orleans.Coord a read after it is
    /// linearizable; ZooKeeper promises almost that. For a single read, <see cref="ReadMode.Linearizable"/> is shorter.
    /// </summary>
    /// <param name="path">Any path. A sharded server may catch up only there.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task SyncAsync(string path = "/", CancellationToken cancellationToken = default);

    /// <summary>Lists the ephemeral znodes of this session.</summary>
    /// <param name="prefix">Lists only znodes whose paths begin with this text.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The server does not support the operation
    /// (<see cref="CoordErrorCode.Unimplemented"/>, before ZooKeeper 3.6).</exception>
    Task<IReadOnlyList<string>> GetEphemeralsAsync(
        string prefix = "/", CancellationToken cancellationToken = default);

    /// <summary>Counts a znode's descendants at all levels.</summary>
    /// <param name="path">The znode. It is not counted itself.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The znode does not exist, or the server does not support the operation
    /// (<see cref="CoordErrorCode.Unimplemented"/>, before ZooKeeper 3.6).</exception>
    Task<int> CountDescendantsAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>Lists the identities that this session has according to the server.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The server does not support the operation
    /// (<see cref="CoordErrorCode.Unimplemented"/>, before ZooKeeper 3.7).</exception>
    Task<IReadOnlyList<CoordIdentity>> WhoAmIAsync(CancellationToken cancellationToken = default);

    /// <summary>Creates a request that does several reads in one round trip.</summary>
    CoordMultiRead CreateMultiRead();

    /// <summary>
    /// Creates a znode and its parents if they do not exist. The new znodes are persistent and have no data.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="acl">The access control list of the new znodes; null for
    /// <see cref="CoordClientOptions.DefaultAcl"/>.</param>
    /// <param name="cancellationToken">Stops waiting. Part of the path may exist by then.</param>
    /// <exception cref="CoordException">The caller may not create a znode, or a parent is ephemeral.</exception>
    Task EnsurePathAsync(
        string path, IReadOnlyList<Acl>? acl = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Deletes a znode and everything below it, children before parents. This is not atomic. Succeeds if the znode does
    /// not exist.
    /// </summary>
    /// <param name="path">
    /// The znode. The root and the server's own znodes stay. The root's subtree does not include <c>/zookeeper</c>.
    /// Quotas and the cluster's own data below that are deleted only if the path is within them.
    /// </param>
    /// <param name="cancellationToken">Stops the deletion. Part of the subtree may be gone by then.</param>
    /// <exception cref="CoordException">The caller may not delete it.</exception>
    Task DeleteRecursiveAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a znode's metadata (null if it does not exist), and sets a watch that fires when the znode is created,
    /// written or deleted.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    Task<Watched<Stat?>> ExistsAndWatchAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a znode's data (null if it does not exist), and sets a watch that fires when the znode is created, written
    /// or deleted.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    /// <exception cref="CoordException">The caller may not read it.</exception>
    Task<Watched<ZnodeData?>> GetAndWatchAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a znode's data, and sets a watch that fires when the znode is written or deleted. If the znode does not
    /// exist, this returns null and sets no watch. It suits znodes that are never created again under the same name.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    /// <exception cref="CoordException">The caller may not read it.</exception>
    Task<Watched<ZnodeData>?> TryGetAndWatchAsync(
        string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Lists a znode's children (null if the znode does not exist), and sets a watch that fires when a child or the
    /// znode itself is created or deleted.
    /// </summary>
    /// <param name="path">The parent.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    /// <exception cref="CoordException">The caller may not read it.</exception>
    Task<Watched<ZnodeChildren?>> GetChildrenAndWatchAsync(
        string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes the watches that <c>…AndWatchAsync</c> calls of this session have set at a path, also on the server.
    /// Code that still waits for a change there gets a <see cref="WatchEventKind.Resync"/>. Streams continue.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    Task RemoveWatchesAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams a znode's data (null while it does not exist): first the current value, then each new one. A slow
    /// consumer may miss values in between, but always gets the last one. The same holds after a reconnect.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="CoordException">The caller may not read it, or the session has ended.</exception>
    IAsyncEnumerable<ZnodeData?> WatchDataAsync(
        string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams a znode's children (null while the znode does not exist): first the current list, then each new one. A
    /// slow consumer may miss lists in between, but always gets the last one. The same holds after a reconnect.
    /// </summary>
    /// <param name="path">The parent.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="CoordException">The caller may not read it, or the session has ended.</exception>
    IAsyncEnumerable<ZnodeChildren?> WatchChildrenAsync(
        string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams the events of a persistent watch at a znode, or at the znode and everything below it. The first event is
    /// a <see cref="WatchEventKind.Resync"/>: the watch is active. Another one comes whenever events may be missing:
    /// after a reconnect, and when more than <see cref="CoordClientOptions.WatchBufferCapacity"/> events wait for a
    /// slow consumer. Read the znodes after each resync.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="scope">How far to watch.</param>
    /// <param name="cancellationToken">Ends the stream. Ends the watch too if no other stream needs it.</param>
    /// <exception cref="CoordException">The server does not support persistent watches
    /// (<see cref="CoordErrorCode.Unimplemented"/>, before ZooKeeper 3.6), or the session has ended.</exception>
    IAsyncEnumerable<WatchEvent> WatchAsync(
        string path,
        WatchScope scope = WatchScope.Znode,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams every change with a zxid above the given one, in order: changes to a znode, or to the znode and
    /// everything below it. No change is lost or comes twice, even across reconnects and fail-overs. To continue later,
    /// perhaps in another process, keep the zxid of the last change that you have processed.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="sinceZxid">The stream begins after this zxid. To begin now, read <see cref="LastZxid"/> first, and
    /// then the data to which you will apply the changes.</param>
    /// <param name="scope">How far to watch. <see cref="WatchScope.Znode"/> includes the creation and deletion of
    /// children.</param>
    /// <param name="cancellationToken">Ends the stream. Ends the watch too if no other stream needs it.</param>
    /// <exception cref="HistoryLostException">The server no longer has some of these changes.</exception>
    /// <exception cref="CoordException">The server keeps no history (<see cref="CoordErrorCode.Unimplemented"/>;
    /// ZooKeeper never does), or the session has ended.</exception>
    IAsyncEnumerable<WatchEvent> WatchSinceAsync(
        string path,
        long sinceZxid,
        WatchScope scope = WatchScope.Subtree,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams the changes that the server has now, as <see cref="WatchSinceAsync"/> does, but then ends.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="sinceZxid">The stream begins after this zxid.</param>
    /// <param name="scope">How far to look. <see cref="WatchScope.Znode"/> includes the creation and deletion of
    /// children.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="HistoryLostException">The server no longer has some of these changes.</exception>
    /// <exception cref="CoordException">The server keeps no history (<see cref="CoordErrorCode.Unimplemented"/>;
    /// ZooKeeper never does), or the session has ended.</exception>
    IAsyncEnumerable<WatchEvent> ReadChangesAsync(
        string path,
        long sinceZxid,
        WatchScope scope = WatchScope.Subtree,
        CancellationToken cancellationToken = default);

    /// <summary>Creates a znode.</summary>
    /// <param name="path">The znode. In the sequential modes the server appends a number to this path.</param>
    /// <param name="data">Its data. Do not change it before the task completes.</param>
    /// <param name="mode">The kind of znode.</param>
    /// <param name="acl">Its access control list; null for <see cref="CoordClientOptions.DefaultAcl"/>.</param>
    /// <param name="ttl">The time to live: required in the two modes that have one, not allowed in the others.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The znode exists, its parent does not exist or is ephemeral, or the caller may
    /// not create it.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task<CreatedZnode> CreateAsync(
        string path,
        ReadOnlyMemory<byte> data = default,
        CreateMode mode = CreateMode.Persistent,
        IReadOnlyList<Acl>? acl = null,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates a znode. The result says if the znode already exists (<see cref="CoordErrorCode.NodeExists"/>), or if
    /// its parent does not (<see cref="CoordErrorCode.NoNode"/>).
    /// </summary>
    /// <param name="path">The znode. In the sequential modes the server appends a number to this path.</param>
    /// <param name="data">Its data. Do not change it before the task completes.</param>
    /// <param name="mode">The kind of znode.</param>
    /// <param name="acl">Its access control list; null for <see cref="CoordClientOptions.DefaultAcl"/>.</param>
    /// <param name="ttl">The time to live: required in the two modes that have one, not allowed in the others.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The server refused it for another reason.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task<CoordResult<CreatedZnode>> TryCreateAsync(
        string path,
        ReadOnlyMemory<byte> data = default,
        CreateMode mode = CreateMode.Persistent,
        IReadOnlyList<Acl>? acl = null,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default);

    /// <summary>Writes a znode's data and returns its new metadata.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="data">The new data. Do not change it before the task completes.</param>
    /// <param name="version">The version that the znode must have. By default any.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The znode does not exist or has another version, or the caller may not write
    /// it.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task<Stat> SetAsync(
        string path,
        ReadOnlyMemory<byte> data,
        int version = CoordClient.AnyVersion,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Writes a znode's data. The result says if the znode does not exist (<see cref="CoordErrorCode.NoNode"/>) or has
    /// another version (<see cref="CoordErrorCode.BadVersion"/>).
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="data">The new data. Do not change it before the task completes.</param>
    /// <param name="version">The version that the znode must have. By default any.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The server refused it for another reason.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task<CoordResult<Stat>> TrySetAsync(
        string path,
        ReadOnlyMemory<byte> data,
        int version = CoordClient.AnyVersion,
        CancellationToken cancellationToken = default);

    /// <summary>Deletes a znode.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="version">The version that the znode must have. By default any.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The znode does not exist, has another version or has children, or the caller
    /// may not delete it.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task DeleteAsync(string path, int version = CoordClient.AnyVersion, CancellationToken cancellationToken = default);

    /// <summary>
    /// Deletes a znode. The result says if the znode does not exist (<see cref="CoordErrorCode.NoNode"/>), has another
    /// version (<see cref="CoordErrorCode.BadVersion"/>) or has children (<see cref="CoordErrorCode.NotEmpty"/>).
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="version">The version that the znode must have. By default any.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The server refused it for another reason.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task<CoordResult> TryDeleteAsync(
        string path, int version = CoordClient.AnyVersion, CancellationToken cancellationToken = default);

    /// <summary>Replaces a znode's access control list and returns its new metadata.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="acl">The new list.</param>
    /// <param name="aclVersion">The <see cref="Stat.Aversion"/> that the list must have. By default any.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The znode does not exist, its list has another version, the new list is not
    /// valid, or the caller may not change it.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task<Stat> SetAclAsync(
        string path,
        IReadOnlyList<Acl> acl,
        int aclVersion = CoordClient.AnyVersion,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Replaces a znode's access control list. The result says if the znode does not exist
    /// (<see cref="CoordErrorCode.NoNode"/>), or if its list has another version
    /// (<see cref="CoordErrorCode.BadVersion"/>).
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="acl">The new list.</param>
    /// <param name="aclVersion">The <see cref="Stat.Aversion"/> that the list must have. By default any.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The server refused it for another reason.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task<CoordResult<Stat>> TrySetAclAsync(
        string path,
        IReadOnlyList<Acl> acl,
        int aclVersion = CoordClient.AnyVersion,
        CancellationToken cancellationToken = default);

    /// <summary>Starts a transaction: several writes that either all happen or not at all.</summary>
    CoordTransaction CreateTransaction();

    /// <summary>
    /// The session's state. Each read also checks the clock, so the state is right even after the process was paused:
    /// it is final before the server gives anybody else what the session held.
    /// </summary>
    SessionState State { get; }

    /// <summary>
    /// Cancelled when the session is lost or closed. This happens at most one time-out after the last answered
    /// heartbeat was sent, so before the server gives anybody else what the session held. Its callbacks run on a thread
    /// of the client's own, so a blocked thread pool delays neither them nor the tokens that are linked to this one.
    /// </summary>
    CancellationToken SessionLost { get; }

    /// <summary>The session's id; 0 before the first connection.</summary>
    long SessionId { get; }

    /// <summary>The session time-out that the server granted; zero before the first connection.</summary>
    TimeSpan SessionTimeout { get; }

    /// <summary>The newest zxid that this session has seen.</summary>
    long LastZxid { get; }

    /// <summary>
    /// Whether the connected server has lost its majority and answers only reads. The answers may be old, and writes
    /// fail with <see cref="CoordErrorCode.NotReadOnly"/>. The client uses such a server only with
    /// <see cref="CoordClientOptions.AllowReadOnly"/>. A session that begins there gets another id from the first
    /// server that accepts writes.
    /// </summary>
    bool IsReadOnly { get; }

    /// <summary>Why the session has ended, for people to read; null while it is alive.</summary>
    string? EndReason { get; }

    /// <summary>
    /// Whether the connected server runs a repeated write only once, so that a lost connection alone causes no
    /// <see cref="OutcomeUnknownException"/>. False before the first connection, and with ZooKeeper.
    /// </summary>
    bool HasKnownOutcomes { get; }

    /// <summary>Whether the connected server supports <see cref="WatchSinceAsync"/>. False with ZooKeeper.</summary>
    bool HasChangeHistory { get; }

    /// <summary>Waits until the session is attached to a server, however long that takes.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The session has ended instead.</exception>
    /// <exception cref="ObjectDisposedException">The client was disposed.</exception>
    Task WaitForConnectedAsync(CancellationToken cancellationToken = default);

    /// <summary>Waits until the session is in this state or a final one, and returns the state.</summary>
    /// <param name="state">The state to wait for.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task<SessionState> WaitForStateAsync(SessionState state, CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams the session's state: first the current one, then each new one. The stream ends after a final state. A
    /// slow consumer may miss states in between, but always gets the last one.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    IAsyncEnumerable<SessionState> WatchStateAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates a source that is cancelled at the same moment as <see cref="SessionLost"/>. A linked source could be
    /// cancelled later, because it waits for that token's other callbacks. You may cancel the source earlier, and you
    /// must dispose it.
    /// </summary>
    CancellationTokenSource LinkSessionLost();

    /// <summary>Adds an identity to the session, now and on every later connection.</summary>
    /// <param name="auth">The credential.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    /// <exception cref="CoordException">The server refused it (<see cref="CoordErrorCode.AuthFailed"/>).</exception>
    Task AddAuthAsync(CoordAuth auth, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns a client for the same session with another root. All its paths are below that root, also in watches and
    /// transactions. The root's znode need not exist; <c>EnsurePathAsync("/")</c> creates it. Disposing the returned
    /// client does nothing: the session ends with this client.
    /// </summary>
    /// <param name="path">The new root, below this client's own.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    ICoordClient WithRoot(string path);

    /// <summary>Reads the configured members of the ensemble.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The server does not support this (before ZooKeeper 3.5).</exception>
    Task<CoordEnsemble> GetConfigAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams the configured members of the ensemble: first the current list, then each new one. Pass the addresses to
    /// <see cref="UpdateServers"/> to follow an ensemble that moves.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    IAsyncEnumerable<CoordEnsemble> WatchConfigAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds, changes and removes members of the ensemble. The caller needs permission, usually as a super user.
    /// </summary>
    /// <param name="joining">Members to add or change, each
    /// <c>server.ID=host:port:electionPort:participant;host:clientPort</c>; null for none.</param>
    /// <param name="leaving">Ids of members to remove; null for none.</param>
    /// <param name="version">The <see cref="CoordEnsemble.Version"/> that must be current. By default any.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still happen.</param>
    /// <returns>The new configuration. It takes effect once new members have caught up.</returns>
    /// <exception cref="CoordException">Reconfiguration is switched off
    /// (<see cref="CoordErrorCode.ReconfigDisabled"/>), another change is under way
    /// (<see cref="CoordErrorCode.ReconfigInProgress"/>), too few members would be reachable
    /// (<see cref="CoordErrorCode.NewConfigNoQuorum"/>), the configuration has another version, or the caller lacks
    /// permission.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    Task<CoordEnsemble> ReconfigAsync(
        IEnumerable<string>? joining = null,
        IEnumerable<long>? leaving = null,
        long version = CoordClient.AnyVersion,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Like <see cref="ReconfigAsync"/>, but takes the complete new list of members instead of changes.
    /// </summary>
    /// <param name="members">All members, in the same form.</param>
    /// <param name="version">The <see cref="CoordEnsemble.Version"/> that must be current. By default any.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still happen.</param>
    Task<CoordEnsemble> ReplaceConfigAsync(
        IEnumerable<string> members,
        long version = CoordClient.AnyVersion,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Replaces the list of servers and keeps the session. For ensembles that change. If the current server is not on
    /// the new list, the client moves at once. If there are more servers than before, some clients move too, so that
    /// all clients spread evenly.
    /// </summary>
    /// <param name="servers">As in the connection string. The root may be left out, and must not change.</param>
    /// <exception cref="FormatException">The list is not valid.</exception>
    /// <exception cref="ArgumentException">The root is different.</exception>
    void UpdateServers(string servers);
}
