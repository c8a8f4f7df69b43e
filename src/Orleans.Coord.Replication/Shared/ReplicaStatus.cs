using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>Where this member stands in its group: who leads, and whether it serves clients.</summary>
internal sealed class ReplicaStatus(RaftNode raft, bool isAlone)
{
    /// <summary>Whether this is the only member of its group.</summary>
    public bool IsAlone { get; } = isAlone;

    /// <summary>The leader that this member follows, or this member itself; none while it knows no leader.</summary>
    public ReplicaId Leader { get; set; }

    /// <summary>
    /// Whether clients can be served. Either this member leads and has applied everything committed before, or it
    /// follows a leader that acknowledges its sessions' touches. <see cref="ServiceGate"/> decides.
    /// </summary>
    public bool CanServe { get; set; }

    /// <summary>
    /// Whether clients that agree to it may read this member's own tree. The tree may be old, because this member has
    /// had no leader for a tick. <see cref="ServiceGate"/> decides.
    /// </summary>
    public bool IsReadOnly { get; set; }

    /// <summary>The newest term whose first entry this member has applied. Snapshots do not count.</summary>
    public Term AppliedTerm { get; set; }

    /// <summary>
    /// Whether this member leads, and has applied all entries of earlier leaders. Until then, its state may be far in
    /// the past, and it must not decide anything by that state.
    /// </summary>
    public bool Governs => raft.Leads() && AppliedTerm == raft.Term;
}
