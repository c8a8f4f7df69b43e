using System.Buffers;
using System.Net;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>What a host decides about its replica.</summary>
public sealed record ReplicaOptions
{
    /// <summary>See <see cref="MaxEntryBytes"/>.</summary>
    public const int DefaultMaxEntryBytes = PieceSender.MaxWholeBytes;

    /// <summary>This member.</summary>
    public ReplicaId Id { get; init; } = new(1);

    /// <summary>
    /// The group's voters at its first start, including this member. Empty for a member that waits until the others add
    /// it. Later the log knows them.
    /// </summary>
    public IReadOnlyList<ReplicaId> Voters { get; init; } = [new(1)];

    /// <summary>
    /// The group's first configuration in ZooKeeper's text, a line or an item for each member. The first leader writes
    /// it to <c>/zookeeper/config</c>. Null if nobody may read or change it.
    /// </summary>
    public string? FirstMembers { get; init; }

    /// <summary>
    /// A founder wins an election only with all votes, until its log has an entry after this term. Null for a member
    /// of a group that has had a leader.
    /// </summary>
    public Term? NeedsAllVotesThrough { get; init; }

    /// <summary>
    /// Whether the settings name no other member. After the loss of its disk, such a member would begin a new tree
    /// without asking anybody. So its group must not have other members, nor get any.
    /// </summary>
    public bool StaysAlone { get; init; }

    /// <summary>
    /// Where the other members listen, according to the operator at this start. It applies until a member is moved
    /// while this one runs. For members that are missing here, the configuration's address applies.
    /// </summary>
    public IReadOnlyDictionary<ReplicaId, DnsEndPoint> Peers { get; init; } = new Dictionary<ReplicaId, DnsEndPoint>();

    /// <summary>Remembers how far the other members have come; null if nothing should.</summary>
    public IPeerMemory? PeerMemory { get; init; }

    /// <summary>Whether clients of this member may change the membership (ZooKeeper's reconfigEnabled).</summary>
    public bool ReconfigEnabled { get; init; }

    /// <summary>Settings of the consensus core.</summary>
    public RaftOptions Raft { get; init; } = new();

    /// <summary>
    /// The secret from which session passwords are made, at least 16 bytes. Hosts draw it from the operating system's
    /// generator at each start.
    /// </summary>
    public required ReadOnlyMemory<byte> PasswordSecret { get; init; }

    /// <summary>The length of one of <see cref="Replica.Tick"/>'s ticks, in milliseconds.</summary>
    public int TickMs { get; init; } = 20;

    /// <summary>Resolution of session expiry, milliseconds.</summary>
    public int TickTimeMs { get; init; } = 2000;

    // Deadlines are rounded up to this. It has a limit, because a leader also ends the other members' short sessions.
    internal int LeaseStepMs => Math.Clamp(TickTimeMs / 4, 1, 100);

    /// <summary>Shortest session time-out granted, milliseconds.</summary>
    public int MinSessionTimeoutMs { get; init; } = 4000;

    /// <summary>Longest session time-out granted, milliseconds.</summary>
    public int MaxSessionTimeoutMs { get; init; } = 40_000;

    /// <summary>
    /// Whether a member without a quorum serves reads to clients that agree to it (ZooKeeper's readonlymode.enabled).
    /// </summary>
    public bool ReadOnlyMode { get; init; }

    /// <summary>
    /// Whether new sessions stay with the member that they connect to until they write (ZooKeeper's
    /// localSessionsEnabled).
    /// </summary>
    public bool LocalSessions { get; init; }

    /// <summary>
    /// Whether such sessions may have ephemeral znodes (ZooKeeper's localSessionsUpgradingEnabled).
    /// </summary>
    public bool LocalSessionsUpgrading { get; init; }

    /// <summary>How clients show who they are.</summary>
    public AuthenticationOptions Authentication { get; init; } = new();

    /// <summary>Measures how long entries take to apply; null if nobody needs that.</summary>
    public IApplyMeter? ApplyMeter { get; init; }

    /// <summary>Receives each answered request; null if nobody needs them.</summary>
    public IRequestWitness? Witness { get; init; }

    /// <summary>Handles the notes that the members' hosts send one another; null for none.</summary>
    public IMemberNotes? Notes { get; init; }

    /// <summary>Whether znodes with a time to live may be created.</summary>
    public bool ExtendedTypes { get; init; }

    /// <summary>Whether writes beyond a hard quota are refused.</summary>
    public bool EnforceQuota { get; init; }

    /// <summary>
    /// The highest feature level (<see cref="Tree.FeatureLevels"/>) that this member applies. The group does not go
    /// beyond it. If the group is already beyond it, this member stops.
    /// </summary>
    public byte FeatureLevel { get; init; } = Tree.FeatureLevels.Latest;

    /// <summary>The level that all silos know to which a namespace's member may move. It rises no higher.</summary>
    internal Func<byte>? LevelOfHosts { get; init; }

    /// <summary>How often to look for containers and TTL znodes to delete, in milliseconds.</summary>
    public int ContainerCheckMs { get; init; } = 60_000;

    /// <summary>
    /// A snapshot is taken after this many bytes of log, or after two thirds of the last one if that is more.
    /// </summary>
    public long SnapshotLogBytes { get; init; } = 64L << 20;

    /// <summary>
    /// While the disk is nearly full, deletes may add so many bytes to the log. Further ones are refused until the next
    /// snapshot, which begins at half of it.
    /// </summary>
    public long LowDiskLogBytes { get; init; } = 16 << 20;

    /// <summary>The zxids that the log has skipped. A session whose client has seen one of them is over.</summary>
    public IReadOnlyList<ZxidGap> Gaps { get; init; } = [];

    /// <summary>
    /// Whether the log's framing and padding count towards <see cref="SnapshotLogBytes"/>. In a store of records they
    /// must, because a start reads all of them over a network.
    /// </summary>
    internal bool CountsLogOverhead { get; init; }

    /// <summary>The most memory for the change history, if that is less than its usual limits.</summary>
    internal long HistoryBytes { get; init; } = long.MaxValue;

    /// <summary>A reply whose body would have more bytes is refused.</summary>
    public int MaxReplyBytes { get; init; } = 64 << 20;

    /// <summary>
    /// Larger commands take several entries, and small ones pass between them. With the default, these are only larger
    /// than a client's largest write with the default settings. A slow log needs less.
    /// </summary>
    public int MaxEntryBytes { get; init; } = DefaultMaxEntryBytes;

    /// <summary>Where the buffers of large replies come from; null for new ones.</summary>
    public ArrayPool<byte>? LargeBuffers { get; init; }

    /// <summary>How many watches this member keeps for its clients.</summary>
    public Tree.WatchLimits Watches { get; init; } = new();

    /// <summary>
    /// When the whole group has this many live sessions, this member accepts no new ones; 0 for no limit.
    /// </summary>
    public int MaxSessions { get; init; } = 120_000;

    /// <summary>
    /// If the tree takes more memory than this, in bytes, this member refuses its clients' writes, except deletes.
    /// </summary>
    public long MaxTreeBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// Bytes of memory for the state and a snapshot together. Above this, entries wait for this member's own snapshot,
    /// and the member drops its old state while a leader's snapshot arrives.
    /// </summary>
    public long SnapshotMemoryBytes { get; init; } = long.MaxValue;

    /// <summary>The member gives up a leader's snapshot once its state takes more bytes of memory than this.</summary>
    public long MaxInboundStateBytes { get; init; } = long.MaxValue;

    /// <summary>Lowers the fixed limit on kept results.</summary>
    public MemoryScale Memory { get; init; } = MemoryScale.Ample;

    /// <summary>What the host's connections hold; null if they do not report it.</summary>
    internal ClientBudgets? Budgets { get; init; }

    /// <summary>The size of the write window. A member of a group has half of it. Tests set less.</summary>
    internal long WindowWork { get; init; } = 4_000_000;

    /// <summary>A member whose waiting entries cost more, about 100 ms, is overloaded. Tests set less.</summary>
    internal long OverloadWork { get; init; } = 100_000_000;

    /// <summary>What requests may take of a turn. For tests.</summary>
    internal long TurnWork { get; init; } = Cost.Turn;

    /// <summary>The most work of one turn for applying entries. For tests.</summary>
    internal long ApplyWork { get; init; } = 4_000_000;

    /// <summary>Other limits on what entries may do. For tests only.</summary>
    internal Tree.EntryLimits? EntryLimits { get; init; }

    /// <summary>Another limit on the events of one entry. For tests only.</summary>
    internal int? MaxEntryEvents { get; init; }

    /// <summary>Whether to read ahead in a small tree, too. For tests only.</summary>
    internal bool AlwaysPrefetch { get; init; }

    /// <summary>See <see cref="CoordLimits.MaxLeadBytes"/>. Tests set less.</summary>
    internal int MaxLeadBytes { get; init; } = CoordLimits.MaxLeadBytes;

    /// <summary>Members compare their states each time after this many entries.</summary>
    internal int DigestEvery { get; init; } = 128;

    /// <summary>Whether this is a root group, whose members' silos may carry namespaces.</summary>
    internal bool HasGrid { get; init; }

    /// <summary>Bugs to plant; for tests only.</summary>
    internal ReplicaFaults Faults { get; init; }

    /// <summary>Znodes that a snapshot takes in one slice.</summary>
    internal int SnapshotSliceZnodes { get; init; } = 200;

    /// <summary>
    /// If two ticks are further apart than this, in milliseconds, the host counts as having been paused.
    /// </summary>
    public int LateTickMs { get; init; } = 1000;

    /// <summary>The session time-out that a client gets, milliseconds.</summary>
    internal int TimeoutOf(ConnectRequest request) =>
        Math.Clamp(request.TimeoutMs, MinSessionTimeoutMs, MaxSessionTimeoutMs);

    /// <summary>Whether a test has planted this bug.</summary>
    internal bool Has(ReplicaFaults fault) => (Faults & fault) != 0;
}
