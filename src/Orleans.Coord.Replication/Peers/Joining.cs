using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// A member that has just found its leader asks how far the group has committed. It serves once it has caught up to
/// that point.
/// </summary>
internal sealed class Joining(
    RaftNode raft, RaftWork raftWork, CurrentTree tree, ReplicaTime clock, Tickets tickets, Lag lag,
    Heartbeats heartbeats)
{
    private const int JoinRetryMs = 300;

    // With replicas in a slow database, an answer may take many seconds.
    private const int MaxJoinAsks = 64;

    private readonly Queue<(ulong Ticket, long SentMs)> _asked = [];
    private long _lastAskedMs = long.MinValue / 2;

    /// <summary>Asks the leader, if it is time to.</summary>
    public void Ask()
    {
        if (clock.Now.MonotonicMs - _lastAskedMs <= JoinRetryMs)
        {
            return;
        }

        _lastAskedMs = clock.Now.MonotonicMs;
        if (_asked.Count == MaxJoinAsks)
        {
            _asked.Dequeue();
        }

        ulong ticket = tickets.Next();
        _asked.Enqueue((ticket, clock.Now.MonotonicMs));
        raft.ReadIndex(ticket);
        raftWork.IsPending = true;
    }

    /// <summary>
    /// A question was answered, and this member has applied all entries up to the answer. Returns false if it was not
    /// one of these questions, or if the member is far behind again. Any question may be answered first, because over a
    /// slow link the next one is asked long before an answer comes.
    /// </summary>
    public bool TryPass(ulong ticket)
    {
        foreach ((ulong asked, long sentMs) in _asked)
        {
            if (asked == ticket && !tree.IsHollow && IsNear())
            {
                heartbeats.NoteRoundTrip(sentMs);
                // The first touches are sent only now.
                heartbeats.BeginVouching();
                return true;
            }
        }

        return false;
    }

    /// <summary>This member serves, so it need not ask again.</summary>
    public void Clear() => _asked.Clear();

    // Beside a flood, the group may have run far ahead again since the question.
    private bool IsNear()
    {
        lag.Update();
        return lag.IsNear;
    }
}
