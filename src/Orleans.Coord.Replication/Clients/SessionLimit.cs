using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// Keeps the sessions in the log within <see cref="ReplicaOptions.MaxSessions"/>. A client that connects again and
/// again leaves many sessions behind, and each lives until its time is up. Before they reach the limit, each new
/// session ends an old one. A session that owns ephemerals must not end early.
/// </summary>
internal sealed class SessionLimit(ReplicaCore core, ClientTable table, SessionExpiry expiry)
{
    // The last eighth of the limit is for clients at addresses with few sessions. An Orleans client counts as an
    // address.
    private const int SparePart = 8;

    // Half of that part, divided by the members: clients at one address cannot fill it, even if they connect to all.
    private int MostFromAddress
    {
        get
        {
            QuorumConfig members = core.Raft.Configuration;
            int share = core.Options.MaxSessions / (2 * SparePart) / (members.Voters.Length + members.Learners.Length);
            return Math.Max(1, share);
        }
    }

    /// <summary>Why a client gets no new session; null if it gets one.</summary>
    public string? Refuse(IClientConnection connection)
    {
        // An old session that is to end may come back just in time, and then the count grows. So in the second half of
        // the spare part, only addresses with few sessions may end one.
        int limit = core.Options.MaxSessions;
        int count = core.Machine.Sessions.Count + table.Attaching.Count;
        if (limit == 0 || count < limit - (limit / SparePart)
            || (count <= limit - (limit / (2 * SparePart)) && TryEndLeft())
            || (count <= limit && table.TryCountIn(connection.Origin, MostFromAddress)
                && (TryEndLeft() || count < limit)))
        {
            return null;
        }

        core.Counters.RefusedSessions++;
        return count >= limit
            ? $"there are already {limit} sessions (Coord:MaxSessions)"
            : $"nearly all {limit} sessions are taken (Coord:MaxSessions), and its address has many of them";
    }

    private bool TryEndLeft() => table.TakeLeft() is { } left && expiry.TryEnd(left);
}
