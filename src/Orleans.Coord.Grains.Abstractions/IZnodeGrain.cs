namespace Orleans.Coord.Grains;

/// <summary>
/// One znode. The key is its path. The grain runs on the calling silo, or on an Orleans client's gateway silo, and uses
/// that silo's replica: <c>grains.GetGrain&lt;IZnodeGrain&gt;("/config/db").GetAsync()</c>. A key <c>NAME:/path</c>
/// names a znode of a namespace. Its grain runs on a silo that has a member of that namespace.
/// </summary>
/// <remarks>
/// <para>
/// Reads are linearizable: they see every write that was acknowledged to any client before the call. A read with
/// <c>atLeast</c> sees at least the write with that zxid, and does not ask other members if the replica has already
/// applied it. With 0 it returns whatever the replica has.
/// </para>
/// <para>
/// A call that fails throws <see cref="ZnodeException"/> with ZooKeeper's error code.
/// <see cref="CoordErrorCode.BadArguments"/> means that the path or another argument is not valid; the message says
/// which. <see cref="CoordErrorCode.ConnectionLoss"/> after a write means that the write may have happened.
/// </para>
/// <para>
/// The caller is anonymous, <c>world:anyone</c>, unless it has set <see cref="CallerCredentials"/>. Calls that you do
/// not await have no order. They also have no session, which ephemeral znodes need. Open one with <c>NewCoordClient</c>
/// of the package <c>Orleans.Coord.Client.Grains</c>.
/// </para>
/// </remarks>
[Alias("coord.IZnodeGrain")]
public interface IZnodeGrain : IGrainWithStringKey
{
    /// <summary>Reads data and stat.</summary>
    /// <param name="atLeast">The zxid that must have been applied; null for a linearizable read.</param>
    [Alias("Get")]
    Task<ZnodeValue> GetAsync(long? atLeast = null);

    /// <summary>Reads the stat; null if there is no such znode.</summary>
    /// <param name="atLeast">The zxid that must have been applied; null for a linearizable read.</param>
    [Alias("Exists")]
    Task<Stat?> ExistsAsync(long? atLeast = null);

    /// <summary>Reads the children's names, without their path and in no order, and the stat.</summary>
    /// <param name="atLeast">The zxid that must have been applied; null for a linearizable read.</param>
    [Alias("Children")]
    Task<ZnodeNames> GetChildrenAsync(long? atLeast = null);

    /// <summary>
    /// Reads the names of the ephemeral children of all sessions. (The wire operation of this name lists the caller's
    /// own, and a grain call has none.) The caller must be allowed to read every child.
    /// </summary>
    /// <param name="atLeast">The zxid that must have been applied; null for a linearizable read.</param>
    [Alias("Ephemerals")]
    Task<ZnodeNames> GetEphemeralsAsync(long? atLeast = null);

    /// <summary>Counts all znodes below this one, at every depth.</summary>
    /// <param name="atLeast">The zxid that must have been applied; null for a linearizable read.</param>
    [Alias("AllChildrenNumber")]
    Task<int> GetAllChildrenNumberAsync(long? atLeast = null);

    /// <summary>
    /// Lists the paths of all znodes below this one, level by level. Leaves out znodes that the caller may not read.
    /// </summary>
    /// <param name="limit">The most paths to return.</param>
    /// <param name="atLeast">The zxid that must have been applied; null for a linearizable read.</param>
    [Alias("ListSubtree")]
    Task<string[]> ListSubtreeAsync(int limit = 10_000, long? atLeast = null);

    /// <summary>Reads the access control list and the stat, whose <c>Aversion</c> is the list's version.</summary>
    /// <param name="atLeast">The zxid that must have been applied; null for a linearizable read.</param>
    [Alias("GetAcl")]
    Task<ZnodeAccess> GetAclAsync(long? atLeast = null);

    /// <summary>
    /// Waits until the silo's replica has applied every write that was acknowledged to any client before the call.
    /// </summary>
    /// <returns>A zxid at least as new as those writes. Pass it to reads as <c>atLeast</c>.</returns>
    [Alias("Sync")]
    Task<long> SyncAsync();

    /// <summary>Creates the znode.</summary>
    /// <param name="data">Its data, below a megabyte.</param>
    /// <param name="mode">Its kind. With a sequential one the path may end in a slash.</param>
    /// <param name="acl">Its access control list; null for one that is open to everyone.</param>
    /// <param name="timeToLive">Whole milliseconds. Only for the modes with a time to live, which require it.</param>
    /// <exception cref="ZnodeException"><see cref="CoordErrorCode.NoNode"/>: the parent does not exist.
    /// <see cref="CoordErrorCode.NodeExists"/>.</exception>
    [Alias("CreateZnode")]
    Task<ZnodeCreated> CreateAsync(
        [Immutable] byte[] data,
        ZnodeCreateMode mode = ZnodeCreateMode.Persistent,
        [Immutable] Acl[]? acl = null,
        TimeSpan? timeToLive = null);

    /// <summary>
    /// Creates a persistent znode that is open to everyone, unless it exists. An existing one stays as it is.
    /// </summary>
    /// <param name="data">The data of a new one, below a megabyte.</param>
    /// <returns>A zxid at which the znode existed.</returns>
    [Alias("Ensure")]
    Task<long> EnsureAsync([Immutable] byte[] data);

    /// <summary>Replaces the data.</summary>
    /// <param name="data">The new data, below a megabyte.</param>
    /// <param name="version">The version that the znode must have; −1 for any.</param>
    /// <returns>
    /// The new stat; its <c>Mzxid</c> is the write's zxid, its <c>Version</c> the one for the next set.
    /// </returns>
    /// <exception cref="ZnodeException">
    /// <see cref="CoordErrorCode.BadVersion"/>: the znode has another version.
    /// </exception>
    [Alias("SetData")]
    Task<Stat> SetAsync([Immutable] byte[] data, int version = -1);

    /// <summary>Replaces the access control list.</summary>
    /// <param name="acl">The new list.</param>
    /// <param name="version">The version that the list must have (<c>Aversion</c>); −1 for any.</param>
    /// <returns>The new stat.</returns>
    [Alias("SetAcl")]
    Task<Stat> SetAclAsync([Immutable] Acl[] acl, int version = -1);

    /// <summary>Deletes the znode, which must have no children.</summary>
    /// <param name="version">The version that it must have; −1 for any.</param>
    /// <returns>The write's zxid.</returns>
    [Alias("Delete")]
    Task<long> DeleteAsync(int version = -1);

    /// <summary>Deletes the znode and everything below it, in one write. Does nothing if it does not exist.</summary>
    /// <param name="limit">The most znodes to delete. If there are more, nothing is deleted
    /// (<see cref="CoordErrorCode.NotEmpty"/>).</param>
    /// <returns>The write's zxid.</returns>
    [Alias("DeleteSubtree")]
    Task<long> DeleteSubtreeAsync(int limit = 10_000);

    /// <summary>
    /// The grain of one stream of changes. Use <see cref="ZnodeWatch.WatchAsync"/>, which also continues after breaks.
    /// </summary>
    /// <param name="stream">A new one for each stream.</param>
    [Alias("GetWatch")]
    Task<IZnodeWatchGrain> GetWatchAsync(Guid stream);
}

/// <summary>
/// The kind of znode to create. The values are ZooKeeper's. The two ephemeral kinds, 1 and 3, are missing: such a znode
/// lives as long as its creator's session, and a grain call has none.
/// </summary>
public enum ZnodeCreateMode
{
    /// <summary>Stays until it is deleted.</summary>
    Persistent = 0,

    /// <summary>
    /// Stays until it is deleted. Ten digits are appended to its path; they rise with every such create under the
    /// parent.
    /// </summary>
    PersistentSequential = 2,

    /// <summary>Is deleted some time after its last child has gone.</summary>
    Container = 4,

    /// <summary>Is deleted when it has no children and was not written during its time to live.</summary>
    PersistentWithTtl = 5,

    /// <summary>Like <see cref="PersistentWithTtl"/>, with ten rising digits appended.</summary>
    PersistentSequentialWithTtl = 6,
}
