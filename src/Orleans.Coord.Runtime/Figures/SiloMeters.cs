using System.Diagnostics;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>How long a replica's work takes.</summary>
internal sealed class SiloMeters : IApplyMeter, ISyncMeter
{
    // Indexed by the event's type. No event has the first type.
    private readonly LatencyHistogram[] _fired = [new(), new(), new(), new(), new()];

    private long _applyBegun;
    private long _syncBegun;
    private long _longestSync;

    /// <summary>From an entry's proposal to its commit, on the leader.</summary>
    public LatencyHistogram Commit { get; } = new(CoordMeter.Commit);

    /// <summary>Syncs of the log.</summary>
    public LatencyHistogram Sync { get; } = new(CoordMeter.Sync);

    /// <summary>The time that a turn spent on applying entries.</summary>
    public LatencyHistogram Apply { get; } = new(CoordMeter.Apply);

    /// <summary>How long the first message of a turn had waited for it.</summary>
    public LatencyHistogram Queue { get; } = new(CoordMeter.Queue);

    /// <summary>The replica's turns.</summary>
    public LatencyHistogram Turn { get; } = new(CoordMeter.Turn);

    /// <summary>From the loss of a leader, or the start, to the next leader.</summary>
    public LatencyHistogram Election { get; } = new(CoordMeter.Election);

    /// <summary>From the start of a snapshot until it is durable.</summary>
    public LatencyHistogram Snapshot { get; } = new(CoordMeter.Snapshot);

    /// <summary>How long this member could not serve, and more.</summary>
    public ServiceMeters Service { get; } = new();

    /// <summary>How long the present sync has taken so far; zero if there is none. Any thread may ask.</summary>
    public TimeSpan SyncUnderWay =>
        Volatile.Read(ref _syncBegun) is var begun and not 0 ? Stopwatch.GetElapsedTime(begun) : TimeSpan.Zero;

    /// <summary>All times, for reports.</summary>
    public IReadOnlyList<TimesFigure> Times =>
    [
        new(
            "quorum_ack_latency", "coord_commit_duration_seconds", "Time from proposal to commit, on the leader",
            Commit),
        new("fsynctime", "coord_sync_duration_seconds", "Time of a sync of the log", Sync),
        new("coord_apply_time", "coord_apply_duration_seconds", "Time that a turn spent applying entries", Apply),
        new(
            "prep_processor_queue_time_ms", "coord_queue_duration_seconds",
            "Time that the first message of a turn waited", Queue),
        new("coord_turn_time", "coord_turn_duration_seconds", "Time of a turn of the replica", Turn),
        new("election_time", "coord_election_duration_seconds", "Time without a leader", Election),
        new("snapshottime", "coord_snapshot_duration_seconds", "Time of a snapshot until it is durable", Snapshot),
        Fired("node_created_watch_count", "creation", WatchEventType.NodeCreated),
        Fired("node_deleted_watch_count", "deletion", WatchEventType.NodeDeleted),
        Fired("node_changed_watch_count", "change of data", WatchEventType.NodeDataChanged),
        Fired("node_children_watch_count", "change of children", WatchEventType.NodeChildrenChanged),
        .. Service.Times,
    ];

    void IApplyMeter.Begin() => _applyBegun = Stopwatch.GetTimestamp();

    void IApplyMeter.End(int entries) => Apply.Add(Stopwatch.GetTimestamp() - _applyBegun);

    void IApplyMeter.Fired(WatchEventType type, int watches)
    {
        if ((int)type < _fired.Length)
        {
            _fired[(int)type].AddAmount(watches);
        }
    }

    void ISyncMeter.Begin() => Volatile.Write(ref _syncBegun, Stopwatch.GetTimestamp());

    /// <summary>
    /// The longest sync that has ended since the last call. Only one thread besides the log's may call this.
    /// </summary>
    public TimeSpan TakeLongestSync() => Stopwatch.GetElapsedTime(0, Interlocked.Exchange(ref _longestSync, 0));

    void ISyncMeter.End()
    {
        long ticks = Stopwatch.GetTimestamp() - _syncBegun;
        Sync.Add(ticks);
        Volatile.Write(ref _longestSync, Math.Max(Volatile.Read(ref _longestSync), ticks));
        Volatile.Write(ref _syncBegun, 0);
    }

    private TimesFigure Fired(string key, string what, WatchEventType type) =>
        new(key, "", $"Watches here that one {what} fired", _fired[(int)type]) { IsAmount = true };
}
