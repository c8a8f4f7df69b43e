using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Keeps the sessions in the log within <see cref="ReplicaOptions.MaxSessions"/>. A client that connects again and
/// again leaves many sessions behind, and each lives until its time is up. Before they reach the limit, each new
/// session ends an old one. A session that owns ephemerals must not end early.
/// </summary>
internal sealed class SessionLimit(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaCounters counters,
    PeerDisks disks, ClientTable table, SessionExpiry expiry)
{
    // The last eighth of the limit is for clients at addresses with few sessions. An Orleans client counts as an
    // address.
    private const int SparePart = 8;

    // A step is an amount of log that connects take on a full disk. After the free steps, each doubles the period.
    private const int LeastStepBytes = 64 << 10;
    private const int StepsInRoomForDeletes = 16;
    private const int FreeSteps = 4;
    private const int MostDoublings = 16;
    private const long FirstPeriodMs = 1000;
    private const int MostOrigins = 100;

    // Who has connected in this period.
    private readonly Dictionary<object, (int New, int Returns)> _origins = [];
    private readonly HashSet<long> _returned = new(IdComparer.Instance);
    private long _periodBeganMs;

    // Half of the spare part, divided by the members. So one address cannot fill it, even if it connects to all.
    private int MostFromAddress
    {
        get
        {
            QuorumConfig members = raft.Configuration;
            int share = options.MaxSessions / (2 * SparePart) / (members.Voters.Length + members.Learners.Length);
            return Math.Max(1, share);
        }
    }

    /// <summary>Why a client gets no new session; null if it gets one.</summary>
    public string? Refuse(IClientConnection connection)
    {
        // An old session that is to end may come back just in time, and then the count grows. So in the second half of
        // the spare part, only addresses with few sessions may end one.
        int limit = options.MaxSessions;
        int count = tree.Machine.Sessions.Count + table.Attaching.Count;
        if (limit == 0 || count < limit - (limit / SparePart) || HoldsKey(connection)
            || (count <= limit - (limit / (2 * SparePart)) && TryEndLeft())
            || (count <= limit && table.TryCountIn(connection.Origin, MostFromAddress)
                && (TryEndLeft() || count < limit)))
        {
            return null;
        }

        counters.RefusedSessions++;
        return count >= limit
            ? $"there are already {limit} sessions (Coord:MaxSessions)"
            : $"nearly all {limit} sessions are taken (Coord:MaxSessions), and its address has many of them";
    }

    /// <summary>
    /// Why the log has no room for a connect; null if it has. See <see cref="CoordLimits.MaxFullDiskConnects"/>.
    /// </summary>
    /// <param name="connection">The client.</param>
    /// <param name="known">The session that it returns to; null for a new or unknown one.</param>
    public string? RefuseEntry(IClientConnection connection, Tree.Session? known)
    {
        long stepBytes = Math.Max(LeastStepBytes, options.LowDiskLogBytes / StepsInRoomForDeletes);
        int doublings = (int)Math.Min((disks.SessionBytes / stepBytes) - FreeSteps, MostDoublings);
        if (doublings < 0 || clock.Now.MonotonicMs - _periodBeganMs >= FirstPeriodMs << doublings)
        {
            _periodBeganMs = clock.Now.MonotonicMs;
            _origins.Clear();
            _returned.Clear();
        }

        if (doublings < 0 || HoldsKey(connection) || TryCount(connection.Origin, known))
        {
            return null;
        }

        counters.RefusedSessions++;
        return "the disk is nearly full, and clients connect too often (MaxFullDiskConnects); free space on it";
    }

    // The silos need sessions for their membership and for the grid's catalog, however many the clients have.
    private static bool HoldsKey(IClientConnection connection) =>
        connection.TransportIdentities.Contains(("super", ""));

    private bool TryCount(object origin, Tree.Session? known)
    {
        bool fits = _origins.TryGetValue(origin, out (int New, int Returns) own) || _origins.Count < MostOrigins;
        if (!fits || (known is null ? ++own.New : ++own.Returns) > CoordLimits.MaxFullDiskConnects
            || (known is not null && !_returned.Add(known.Id)))
        {
            return false;
        }

        _origins[origin] = own;
        return true;
    }

    private bool TryEndLeft() => table.TakeLeft() is { } left && expiry.TryEnd(left);
}
