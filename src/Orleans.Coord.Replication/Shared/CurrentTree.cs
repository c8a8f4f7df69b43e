using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Holds the tree. Parts keep this holder, because a snapshot can replace the tree.</summary>
internal sealed class CurrentTree(CoordStateMachine first, ReplicaOptions options)
{
    /// <summary>The tree. An installed or restored snapshot replaces it with another object.</summary>
    public CoordStateMachine Machine
    {
        get;
        set
        {
            value.Watches.Origins = field.Watches.Origins;
            value.ReadRules = value.ReadRules with { About = field.ReadRules.About };
            field = value;
        }
    } = first;

    /// <summary>See <see cref="ReplicaOptions.MaxTreeBytes"/>.</summary>
    public long MaxBytes { get; private set; } = options.MaxTreeBytes;

    /// <summary>See <see cref="ReplicaOptions.SnapshotMemoryBytes"/>.</summary>
    public long MaxBytesWithSnapshot { get; private set; } = options.SnapshotMemoryBytes;

    /// <summary>
    /// Whether <see cref="Machine"/> is only a <see cref="HollowState"/>, because a leader's snapshot needed the
    /// memory. This member then serves nobody and applies nothing.
    /// </summary>
    public bool IsHollow { get; set; }

    /// <summary>
    /// Whether the running snapshot keeps so much old data that entries must wait until it has written some. Deletes
    /// alone do not cause this, because they take no new memory.
    /// </summary>
    public bool IsSnapshotBehind => Machine.RunningSnapshot is { } snapshot
        && snapshot.AsideBytes > LeastAsideBytes
        && Machine.StateBytes + snapshot.AsideBytes
            > Math.Max(MaxBytesWithSnapshot, snapshot.StateBytes + LeastAsideBytes);

    // A snapshot may keep this much, however large the state is.
    private long LeastAsideBytes => MaxBytesWithSnapshot / 8;

    /// <summary>Holds the tree below what the options allow, for as long as the host needs the memory.</summary>
    public void Limit(long bytes) => (MaxBytes, MaxBytesWithSnapshot) =
        (Math.Min(bytes, options.MaxTreeBytes), Math.Min(bytes, options.SnapshotMemoryBytes));

    /// <summary>Whether the tree lacks entries up to one that is known to be committed.</summary>
    public bool IsBehind(LogIndex commit) => IsHollow || Machine.LastApplied < commit.Value;
}
