namespace Orleans.Coord;

/// <content>
/// What one write may do, and what the state may contain. All members must enforce the same values, so a changed
/// value needs a new feature level. They are far above normal use.
/// </content>
public static partial class CoordLimits
{
    /// <summary>Length of the path of a new znode, including its sequence number.</summary>
    [Limit(LimitTopic.Writes, "bytes", "`BADARGUMENTS`. Znodes that are there stay")]
    public const int MaxPathBytes = 16 * 1024;

    /// <summary>Depth of a new znode: the number of names in its path.</summary>
    [Limit(LimitTopic.Writes, "", "`BADARGUMENTS`. Znodes that are there stay")]
    public const int MaxPathNames = 256;

    /// <summary>Name and data of a znode, or its access control list, in an import or a live restore.</summary>
    [Limit(LimitTopic.Writes, "bytes", "The import or the restore is refused, and names the znode")]
    public const int MaxImportedZnodeBytes = 60 << 20;

    /// <summary>Entries of a new access control list, with the caller's identities in place of <c>auth</c>.</summary>
    [Limit(LimitTopic.Writes, "", "`INVALIDACL`")]
    public const int MaxAclEntries = 1024;

    /// <summary>Size of a new access control list.</summary>
    [Limit(LimitTopic.Writes, "bytes", "`INVALIDACL`")]
    public const int MaxAclBytes = 64 * 1024;

    /// <summary>
    /// Znodes that one write creates, deletes or sets. A znode counts once more for every 16 names of its path, and for
    /// every 512 bytes.
    /// </summary>
    [Limit(LimitTopic.Writes, "", "`BADARGUMENTS`, and nothing changes; `NOTEMPTY` from removeRecursive")]
    public const int MaxWriteZnodes = 20_000;

    /// <summary>Ephemeral znodes that one entry deletes when a session ends, counted in the same way.</summary>
    [Limit(LimitTopic.Writes, "", "Further entries delete the rest, and writes of others pass between them")]
    public const int MaxEndZnodes = 4_000;

    /// <summary>
    /// Total size of the paths of all znodes that one write changes, and of the data that it replaces or deletes. It
    /// also applies to the end of a session.
    /// </summary>
    [Limit(LimitTopic.Writes, "bytes", "`BADARGUMENTS`, and nothing changes; `NOTEMPTY` from removeRecursive")]
    public const int MaxWriteBytes = 128 << 20;

    /// <summary>
    /// Comparisons of the caller's identities with access control lists in one write. Znodes with the same list count
    /// once.
    /// </summary>
    [Limit(LimitTopic.Writes, "", "`BADARGUMENTS`, and nothing changes")]
    public const int MaxWriteJudgements = 1_000_000;

    /// <summary>
    /// Memory for the access control lists that one write names. The caller's identities replace <c>auth</c>. A list
    /// then counts as twice its size, plus 128 bytes for each entry. Consecutive uses of one list count once.
    /// </summary>
    [Limit(LimitTopic.Writes, "bytes", "`BADARGUMENTS`, and nothing changes")]
    public const int MaxWriteAclBytes = 8 << 20;

    /// <summary>Children of one znode.</summary>
    [Limit(LimitTopic.State, "", "`QUOTAEXCEEDED` for one more")]
    public const int MaxChildren = 4_000_000;

    /// <summary>Ephemeral znodes of one session.</summary>
    [Limit(LimitTopic.State, "", "`QUOTAEXCEEDED` for one more")]
    public const int MaxSessionEphemerals = 250_000;

    /// <summary>Length of the text with a quota's limits or statistics. ZooKeeper's tools write at most 125.</summary>
    [Limit(LimitTopic.Writes, "bytes", "The quota is ignored")]
    public const int MaxQuotaBytes = 128;

    /// <summary>
    /// Total size of the results of numbered writes that are kept for all sessions, plus 64 bytes for each result.
    /// </summary>
    [Limit(
        LimitTopic.State, "bytes",
        "`THROTTLEDOP` for sessions with more than an equal share; at twice as much, if theirs may exceed 4 KiB")]
    public const long MaxResultBytes = 256 << 20;

    /// <summary>How far the number of a session's write may be above its lowest unanswered one.</summary>
    [Limit(LimitTopic.State, "", "`BADARGUMENTS`")]
    public const int MaxSessionResults = 1024;

    /// <summary>Total size of the results of numbered writes that are kept for one session.</summary>
    [Limit(LimitTopic.State, "bytes", "`THROTTLEDOP` for further numbered writes")]
    public const int MaxSessionResultBytes = 4 << 20;

    /// <summary>
    /// If the leader's clock is behind the newest entry by less than this, the time of new entries does not go back. A
    /// larger difference means that an earlier clock ran far ahead.
    /// </summary>
    [Limit(LimitTopic.State, "ms", "New entries get the time of the leader's clock, which is earlier")]
    public const long MaxTimeLagMs = 60_000;

    /// <summary>
    /// Watch events that one entry fires for the sessions of one member. Long paths and long access control lists count
    /// for more, and many changes under the same recursive watchers for less.
    /// </summary>
    /// <remarks>
    /// An event with a long path counts once for every 64 bytes. Judging an access control list for a watcher counts
    /// too: as hundreds of events, if the watcher has kilobytes of identities. Each list after its first adds three.
    /// One that lets everybody read is free. Consecutive changes with the same recursive watchers and the same list
    /// count once for every 256 bytes that a session gets. So 70 such watchers can follow a multi of 10,000 writes with
    /// paths of 18 bytes. Near the limit, repeated events for a parent's children count by their bytes too. Beyond it,
    /// these repeats are left out.
    /// </remarks>
    [Limit(
        LimitTopic.Clients, "",
        "Sessions with more than an equal share lose their connections, and set their watches again")]
    public const int MaxEntryEvents = 150_000;
}
