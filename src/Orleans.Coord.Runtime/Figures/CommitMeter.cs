using System.Diagnostics;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Measures how long entries take from the log to their commit, and for how long nothing has been committed while
/// entries wait. It looks at the log once a turn. Only the replica's turns use it.
/// </summary>
/// <param name="times">Receives the times while this member leads.</param>
internal sealed class CommitMeter(LatencyHistogram times)
{
    // Each turn adds at most one, so even a leader without a quorum fills the queue slowly. Later entries are then not
    // measured.
    private const int MostWaiting = 4096;

    private readonly Queue<(LogIndex Index, long Since)> _waiting = [];
    private Term _term;
    private LogIndex _last;
    private LogIndex _commit;
    private long _stuckSince;

    /// <summary>Entries that were committed while this process ran.</summary>
    public long Count { get; private set; }

    /// <summary>Entries that this member proposed as the leader.</summary>
    public long Proposals { get; private set; }

    /// <summary>How long nothing has been committed while entries wait; zero if none wait.</summary>
    public TimeSpan Stuck(long now) => _stuckSince == 0 ? TimeSpan.Zero : Stopwatch.GetElapsedTime(_stuckSince, now);

    /// <summary>Looks at the log after a turn.</summary>
    /// <param name="raft">The consensus state after the turn.</param>
    /// <param name="begun">When the turn began, in ticks of <see cref="Stopwatch"/>.</param>
    /// <param name="now">The time now, in the same ticks.</param>
    public void AfterTurn(RaftNode raft, long begun, long now)
    {
        (LogIndex last, LogIndex commit) = (raft.Log.LastIndex, raft.Log.Commit);
        if (last == _last && commit == _commit && raft.Term == _term)
        {
            return;
        }

        bool leads = raft.Role == RaftRole.Leader;
        if (!leads || raft.Term != _term)
        {
            _waiting.Clear();
            _term = raft.Term;
        }

        if (leads && last > _last)
        {
            Proposals += _last.Value > 0 ? last - _last : 0;
            if (_waiting.Count < MostWaiting)
            {
                _waiting.Enqueue((last, begun));
            }
        }

        while (_waiting.TryPeek(out (LogIndex Index, long Since) first) && first.Index <= commit)
        {
            times.Add(now - first.Since);
            _waiting.Dequeue();
        }

        bool moved = commit > _commit;
        Count += moved && _commit.Value > 0 ? commit - _commit : 0;
        _stuckSince = commit >= last ? 0 : moved || _stuckSince == 0 ? now : _stuckSince;
        (_last, _commit) = (last, commit);
    }
}
