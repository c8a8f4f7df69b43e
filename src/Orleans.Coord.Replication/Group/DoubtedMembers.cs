using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// Members that a reconfig moves or removes. A wrong address cuts a member off, but Raft counts it as caught up for up
/// to two election time-outs. No other change may rely on that member meanwhile.
/// </summary>
internal sealed class DoubtedMembers(ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock)
{
    private const int ElectionTimeouts = 3;

    private readonly Dictionary<ReplicaId, (LogIndex Entry, long UntilMs)> _doubts = [];

    /// <summary>Doubts a member until it has acknowledged a later entry, or its silence would have shown.</summary>
    public void Add(ReplicaId member, LogIndex entry) => _doubts[member] =
        (entry, clock.RanMs + ((long)ElectionTimeouts * options.Raft.ElectionTicks * options.TickMs));

    /// <summary>Whether a member is caught up with this leader, and is not in doubt.</summary>
    public bool IsSurelyCaughtUp(ReplicaId member)
    {
        // A commit shows that the others still reach the leader.
        LogIndex shown = member == options.Id ? raft.Log.Commit : raft.MatchOf(member);
        bool isDoubted = _doubts.TryGetValue(member, out (LogIndex Entry, long UntilMs) doubt)
            && (tree.Machine.LastApplied < doubt.Entry.Value || (shown <= doubt.Entry && clock.RanMs < doubt.UntilMs));
        return !isDoubted && raft.IsCaughtUp(member);
    }
}
