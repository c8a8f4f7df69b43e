namespace Orleans.Coord.Consensus;

/// <summary>
/// Settings of a <see cref="RaftNode"/>. Time is counted in ticks; the host decides how long a tick is.
/// </summary>
public sealed record RaftOptions
{
    /// <summary>
    /// After how many ticks without a message from a leader a follower may campaign. The actual time-out is random: at
    /// least this number, and less than twice as much (Raft paper, section 5.2).
    /// </summary>
    public int ElectionTicks { get; init; } = 10;

    /// <summary>Ticks between two heartbeats of a leader; well below <see cref="ElectionTicks"/>.</summary>
    public int HeartbeatTicks { get; init; } = 2;

    /// <summary>
    /// About how many bytes of entries one Append message carries, up to 2 MiB. At least one entry always fits.
    /// </summary>
    public int MaxAppendBytes { get; init; } = 256 * 1024;

    /// <summary>Bytes of Append messages that may be under way to one follower, unacknowledged.</summary>
    public long MaxInflightBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>Append messages that may be under way to one follower, unacknowledged.</summary>
    public int MaxInflightMessages { get; init; } = 256;

    /// <summary>Bytes of proposed and not yet committed entries above which a leader refuses proposals.</summary>
    public long MaxUncommittedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Bytes of entries that may wait for a leader's own disk; above them, it refuses proposals.</summary>
    public long MaxUnsyncedBytes { get; init; } = CoordLimits.MaxUnsyncedBytes;

    /// <summary>About how many bytes of a snapshot the host supplies for one message.</summary>
    public int SnapshotChunkBytes { get; init; } = 256 * 1024;

    /// <summary>Bytes of applied entries that a leader keeps in memory for followers that lack them.</summary>
    public long MaxWindowBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// Bytes of entries kept in memory while a member applies them more slowly than the group commits them.
    /// </summary>
    public long MaxUnappliedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// Whether a member confirms a leader for waiting reads only after a write of its own that began after the leader
    /// asked. This also applies to the leader itself. It is needed if the store may have another owner by now, which
    /// votes in this member's name: only a write can show that. Then reads cost a write on a quorum, which all waiting
    /// reads share.
    /// </summary>
    public bool ConfirmReadsByWrite { get; init; }

    /// <summary>Bugs to plant; for tests only.</summary>
    internal RaftFaults Faults { get; init; }

    internal void Validate()
    {
        Invariant.Check(HeartbeatTicks >= 1 && ElectionTicks > HeartbeatTicks);
        Invariant.Check(MaxAppendBytes > 0 && SnapshotChunkBytes > 0 && MaxWindowBytes >= 0);
        Invariant.Check(MaxUnappliedBytes >= 0 && MaxAppendBytes <= MessageCodec.MaxBatchBytes);
        Invariant.Check(MaxInflightBytes > 0 && MaxInflightMessages > 0 && MaxUncommittedBytes > 0);
    }
}

/// <summary>
/// Reads the entries from <paramref name="from"/> to <paramref name="to"/>, both included, from the durable log into
/// <paramref name="entries"/>. Stops after about <paramref name="maxBytes"/> of payload, but reads at least one entry.
/// Entries that were handed out for persistence and are not synced yet can be read too.
/// </summary>
public delegate void EntryReader(LogIndex from, LogIndex to, int maxBytes, List<Entry> entries);

/// <summary>What a member finds in its own storage when it starts.</summary>
public sealed record RaftStart
{
    /// <summary>The member's own id.</summary>
    public required ReplicaId Id { get; init; }

    /// <summary>Which holder of that id it is. See <see cref="QuorumConfig.TenureOf"/>.</summary>
    internal ushort Tenure { get; init; }

    /// <summary>The durable hard state; all zero in an empty store.</summary>
    public HardState HardState { get; init; }

    /// <summary>
    /// The newest durable snapshot. A new group starts every member from the same one, usually index 0 and term 0, with
    /// the group's first configuration; a member to be added later starts with an empty configuration.
    /// </summary>
    public required SnapshotMetadata Snapshot { get; init; }

    /// <summary>The oldest entry that can be read. It can be older than the snapshot.</summary>
    public LogIndex FirstIndex { get; init; } = new(1);

    /// <summary>The newest entry in the store.</summary>
    public LogIndex LastIndex { get; init; }

    /// <summary>
    /// No entry after this one is a configuration, so a start need not read those. Null if the store does not know.
    /// </summary>
    public LogIndex? NoConfigurationAfter { get; init; }

    /// <summary>Reads the store's entries.</summary>
    public required EntryReader ReadEntries { get; init; }

    /// <summary>
    /// The term of the newest entry when an operator accepted this store as an old copy, or when its member began to
    /// found a group; otherwise null. See <see cref="RaftNode.NeedsAllVotes"/>.
    /// </summary>
    internal Term? NeedsAllVotesThrough { get; init; }
}
