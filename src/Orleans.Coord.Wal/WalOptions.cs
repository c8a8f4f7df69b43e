namespace Orleans.Coord.Wal;

/// <summary>Settings of a data directory. The defaults suit production; tests take small segments.</summary>
public sealed record WalOptions
{
    /// <summary>Size of a log segment. A single batch larger than this gets a segment of its own.</summary>
    public long SegmentBytes { get; init; } = 16L << 20;

    /// <summary>
    /// Size of a segment made in a hurry: the very first one, and any that is needed before the background has zeroed
    /// the next full one.
    /// </summary>
    public long QuickSegmentBytes { get; init; } = 4L << 20;

    /// <summary>Collects entries into one batch, and so one sync, until it holds about this many bytes.</summary>
    public int MaxBatchBytes { get; init; } = 4 << 20;

    /// <summary>
    /// With less free space than this, on top of the room for another snapshot, the observer is told that the disk is
    /// low.
    /// </summary>
    public long ReserveBytes { get; init; } = 64L << 20;

    /// <summary>
    /// Snapshots to keep, at least 1. The log reaches back to the oldest, so a damaged newest one does no harm.
    /// </summary>
    public int SnapshotsKept { get; init; } = 2;

    /// <summary>
    /// Starts although the last batch is damaged and may have been acknowledged, and cuts it off. This is for a group
    /// of one only, where no other replica has a copy, and only with the operator's explicit consent
    /// (--accept-tail-loss).
    /// </summary>
    public bool AcceptTailLoss { get; init; }

    /// <summary>
    /// Whether the directory runs its own two threads. Without them the owner calls
    /// <see cref="DataDirectory.RunOnce"/>, as the simulator does.
    /// </summary>
    public bool OwnThreads { get; init; } = true;

    /// <summary>Measures the log's syncs; null if nobody needs that.</summary>
    public ISyncMeter? SyncMeter { get; init; }

    /// <summary>
    /// Whether this is the log of a store's owner. <see cref="OwnedLog"/> then loads it, and it may have gaps.
    /// </summary>
    internal bool IsOwned { get; init; }

    /// <summary>Whether its two threads end while they have nothing to do.</summary>
    internal bool ParksThreads { get; init; }

    /// <summary>
    /// Size of the very first segment, if it is to be smaller than <see cref="QuickSegmentBytes"/>. Each next one is
    /// four times as large, and there is no spare segment before they have reached that size.
    /// </summary>
    internal long? FirstSegmentBytes { get; init; }

    /// <summary>Returns the incarnation of a new directory. The simulator derives it from its seed.</summary>
    internal Func<ulong> DrawIncarnation { get; init; } = Manifest.DrawIncarnation;

    /// <summary>From this size on, a new snapshot is written over the oldest one, if the newest is intact.</summary>
    internal long LargeSnapshotBytes { get; init; } = 64L << 20;

    /// <summary>Smaller files are deleted at once when they are no longer needed.</summary>
    internal long LeastReusedBytes { get; init; } = 1L << 20;

    /// <summary>Bugs to plant; for tests only.</summary>
    internal WalFaults Faults { get; init; }
}
