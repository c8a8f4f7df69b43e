using System.Diagnostics;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Measures how long this member could not serve, how long its start took, how fast the others answer it as their
/// leader, and how much it received as a follower. Only the replica's turns use it.
/// </summary>
internal sealed class ServiceMeters
{
    private readonly LatencyHistogram _unavailable = new();
    private readonly LatencyHistogram _unavailableLeader = new();
    private readonly LatencyHistogram _followerSync = new();
    private readonly LatencyHistogram _observerSync = new();
    private readonly LatencyHistogram _batches = new();
    private readonly LatencyHistogram _opened = new();
    private readonly LatencyHistogram _loaded = new();
    private readonly LatencyHistogram _replayed = new();
    private readonly LatencyHistogram _replayedEntries = new();
    private readonly Dictionary<ReplicaId, Acknowledgements> _acknowledgements = [];
    private long _startTicks;
    private long _replayFrom;
    private long _replayTo = -1;
    private long _since;
    private long _leaderSince;
    private bool _serves;
    private ReplicaId _leader;
    private LogIndex _last;
    private LogIndex _commit;
    private LogIndex _stable;

    /// <summary>Entries received from the leader.</summary>
    public long Received { get; private set; }

    /// <summary>Entries that the leader has reported as committed.</summary>
    public long CommitsReceived { get; private set; }

    /// <summary>All times, for reports.</summary>
    public IEnumerable<TimesFigure> Times =>
    [
        new("unavailable_time", "coord_unavailable_duration_seconds", "Time without service here", _unavailable),
        new(
            "leader_unavailable_time", "", "Time without service before this member became the leader",
            _unavailableLeader),
        new("follower_sync_time", "", "Time from a new leader until this follower served", _followerSync),
        new("observer_sync_time", "", "Time from a new leader until this observer served", _observerSync),
        new("dbinittime", "", "Time from the start until the log was applied", _opened),
        new("startup_snap_load_time", "", "Time to load the snapshot at the start", _loaded),
        new(
            "startup_txns_load_time", "", "Time to apply the log at the start, including the wait for a leader",
            _replayed),
        new("startup_txns_loaded", "", "Entries of the log at the start", _replayedEntries) { IsAmount = true },
        new("sync_processor_batch_size", "", "Entries that one sync made durable", _batches) { IsAmount = true },
        .. _acknowledgements.Select(static one => new TimesFigure(
            "ack_latency", "coord_member_ack_duration_seconds", "Time until another member had a new entry on disk",
            one.Value.Times)
        {
            Label = ("member", one.Key.ToString()),
        }),
    ];

    /// <summary>Notes how long the start has taken so far. Call it before the replica's first turn.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="directoryTicks">How long its data directory took to open.</param>
    /// <param name="snapshotTicks">How long its snapshot took to load.</param>
    public void Opened(Replica replica, long directoryTicks, long snapshotTicks)
    {
        _loaded.Add(snapshotTicks);
        _startTicks = directoryTicks + snapshotTicks;
        _since = Stopwatch.GetTimestamp();
        (_replayFrom, _replayTo) = (replica.Machine.LastApplied, replica.Raft.Log.LastIndex.Value);
    }

    /// <summary>Looks at the replica after a turn.</summary>
    /// <param name="replica">The replica after the turn.</param>
    /// <param name="begun">When the turn began, in ticks of <see cref="Stopwatch"/>.</param>
    public void AfterTurn(Replica replica, long begun)
    {
        RaftNode raft = replica.Raft;
        if (raft.Leader != _leader)
        {
            (_leader, _leaderSince) = (raft.Leader, begun);
        }

        if (replica.CanServe != _serves)
        {
            _serves = !_serves;
            ServiceChanged(replica, begun);
        }

        if (_replayTo >= 0)
        {
            Replay(replica, begun);
        }

        (LogIndex last, LogIndex commit, LogIndex stable) = (raft.Log.LastIndex, raft.Log.Commit, raft.Log.Stable);
        if (stable > _stable && _stable.Value > 0)
        {
            _batches.AddAmount(stable - _stable);
        }

        if (raft.Role == RaftRole.Leader)
        {
            Acknowledge(raft, last, begun);
        }
        else
        {
            Received += last > _last && _last.Value > 0 ? last - _last : 0;
            CommitsReceived += commit > _commit && _commit.Value > 0 ? commit - _commit : 0;
        }

        (_last, _commit, _stable) = (last, commit, stable);
    }

    private void ServiceChanged(Replica replica, long now)
    {
        if (!_serves)
        {
            _since = now;
            return;
        }

        _unavailable.Add(now - _since);
        if (replica.Raft.Role == RaftRole.Leader)
        {
            _unavailableLeader.Add(now - _since);
        }
        else
        {
            (replica.IsVoter ? _followerSync : _observerSync).Add(now - _leaderSince);
        }
    }

    // Another leader may have cut off the log's end.
    private void Replay(Replica replica, long now)
    {
        _replayTo = Math.Min(_replayTo, replica.Raft.Log.LastIndex.Value);
        if (replica.Machine.LastApplied >= _replayTo)
        {
            _replayed.Add(now - _since);
            _replayedEntries.AddAmount(Math.Max(0, _replayTo - _replayFrom));
            _opened.Add(_startTicks + now - _since);
            _replayTo = -1;
        }
    }

    private void Acknowledge(RaftNode raft, LogIndex last, long now)
    {
        foreach (ReplicaId member in raft.Configuration.Voters)
        {
            if (member != raft.Id)
            {
                if (!_acknowledgements.TryGetValue(member, out Acknowledgements? known))
                {
                    _acknowledgements[member] = known = new();
                }

                known.Look(raft.Term, last, raft.MatchOf(member), now);
            }
        }
    }

    // Measures one entry at a time, which is enough and costs little.
    private sealed class Acknowledgements
    {
        private Term _term;
        private LogIndex _awaited;
        private long _since;

        public LatencyHistogram Times { get; } = new();

        public void Look(Term term, LogIndex last, LogIndex match, long now)
        {
            if (term != _term)
            {
                (_term, _awaited) = (term, last);
                _since = 0;
            }

            if (_since != 0 && match >= _awaited)
            {
                Times.Add(now - _since);
                _since = 0;
            }

            if (_since == 0 && last > _awaited && last > match)
            {
                (_awaited, _since) = (last, now);
            }
        }
    }
}
