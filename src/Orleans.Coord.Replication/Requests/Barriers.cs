using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// Clients' questions about whether the leader still leads. The request behind a question waits for the answer.
/// </summary>
internal sealed class Barriers(RaftNode raft, RaftWork raftWork, ReplicaTime clock)
{
    private readonly Dictionary<ulong, ClientSession> _waiting = [];

    /// <summary>How many wait.</summary>
    public int Count => _waiting.Count;

    /// <summary>
    /// Asks the leader. Returns false if no leader is known. A repeated question keeps its ticket, so a late answer
    /// still counts.
    /// </summary>
    public bool TryAsk(ClientSession session, ulong ticket)
    {
        if (!raft.ReadIndex(ticket))
        {
            return false;
        }

        raftWork.IsPending = true;
        _waiting[ticket] = session;
        return true;
    }

    /// <summary>A question was answered. Returns the session that asked it, if its client is still there.</summary>
    public ClientSession? Pass(ulong ticket)
    {
        if (!_waiting.Remove(ticket, out ClientSession? session) || session.State == SessionState.Dead)
        {
            return null;
        }

        session.Pending.Pass(ticket);
        session.Barriers--;
        session.ProgressMs = clock.Now.MonotonicMs;
        return session;
    }

    /// <summary>Forgets all questions, because they are asked again.</summary>
    public void Clear() => _waiting.Clear();
}
