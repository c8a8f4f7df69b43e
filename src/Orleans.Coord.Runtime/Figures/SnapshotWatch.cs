using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>Counts this member's snapshots, and logs them for the operator. Only the replica's turns use it.</summary>
/// <param name="logger">Receives a line for each snapshot.</param>
/// <param name="meters">Receives how long each one took.</param>
internal sealed class SnapshotWatch(ILogger logger, SiloMeters meters)
{
    private SnapshotMetadata? _own;
    private long _begun;

    /// <summary>This member's own snapshots that became durable.</summary>
    public long Taken { get; private set; }

    /// <summary>The leader's snapshots that were installed.</summary>
    public long Installed { get; private set; }

    /// <summary>Snapshots that failed for lack of room.</summary>
    public long Failures { get; private set; }

    /// <summary>
    /// When the newest snapshot became durable, by the wall clock; null if none did while this process ran.
    /// </summary>
    public DateTimeOffset? NewestTime { get; private set; }

    /// <summary>Looks at the newest snapshot after a turn.</summary>
    /// <param name="own">The snapshot that this member is taking, or took last.</param>
    /// <param name="begun">When the turn began, in ticks of <see cref="Stopwatch"/>.</param>
    public void AfterTurn(SnapshotMetadata? own, long begun)
    {
        if (!ReferenceEquals(_own, own))
        {
            _own = own;
            _begun = begun;
        }
    }

    /// <summary>Notes that a snapshot is durable. Call it in a turn, before the replica is told.</summary>
    public void Durable(SnapshotMetadata snapshot)
    {
        NewestTime = DateTimeOffset.UtcNow;
        if (_own?.Index == snapshot.Index)
        {
            long ticks = Stopwatch.GetTimestamp() - _begun;
            meters.Snapshot.Add(ticks);
            Taken++;
            SiloLog.SnapshotTaken(
                logger, snapshot.Index.Value, (long)Stopwatch.GetElapsedTime(0, ticks).TotalMilliseconds);
        }
        else if (!Silo.Founding.IsEmptyTree(snapshot))
        {
            Installed++;
            SiloLog.SnapshotInstalled(logger, snapshot.Index.Value);
        }
    }

    /// <summary>Counts a snapshot that failed for lack of room.</summary>
    public void Failed() => Failures++;
}
