using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>
/// Tells the observer when free space falls below the reserve, and when it is back. On top of the reserve there must be
/// room for another snapshot, because without one the log could never shrink.
/// </summary>
/// <param name="directory">Any folder on the disk.</param>
/// <param name="disk">The disk.</param>
/// <param name="reserveBytes">The space to keep free.</param>
/// <param name="neededBytes">The space for a new segment.</param>
/// <param name="snapshotBytes">Returns the room that snapshots need.</param>
internal sealed class SpaceMonitor(
    string directory, IDisk disk, long reserveBytes, long neededBytes, Func<long> snapshotBytes)
{
    private readonly Lock _gate = new();
    private volatile bool _low;
    private volatile bool _full;

    /// <summary>The bytes to keep free: the reserve, and room for another snapshot.</summary>
    internal long Reserve => reserveBytes + snapshotBytes();

    /// <summary>Whether the observer was last told that space is short.</summary>
    internal bool IsLow => _low;

    /// <summary>Looks at the disk.</summary>
    internal void Check(ILogStoreObserver observer)
    {
        // Two threads check. An older figure must not replace a newer one.
        lock (_gate)
        {
            // After a failed write there must be room for a new segment, or the next attempt would fail as well.
            bool low = disk.FreeBytes(directory) < (_full ? Math.Max(Reserve, neededBytes) : Reserve);
            _full &= low;
            Report(low, observer);
        }
    }

    /// <summary>Whether there is so much free space that files may stay that nobody needs.</summary>
    internal bool IsAmple() => !_full && disk.FreeBytes(directory) >= 2 * Reserve;

    /// <summary>A write ran out of space, whatever the figures say.</summary>
    internal void MarkFull(ILogStoreObserver observer)
    {
        _full = true;
        Report(low: true, observer);
    }

    private void Report(bool low, ILogStoreObserver observer)
    {
        lock (_gate)
        {
            if (low == _low)
            {
                return;
            }

            _low = low;
            observer.DiskLow(low);
        }
    }
}
