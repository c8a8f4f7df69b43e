using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>Short questions about the role of a member.</summary>
internal static class RaftRoles
{
    /// <summary>Whether this member leads its group.</summary>
    public static bool Leads(this RaftNode raft) => raft.Role == RaftRole.Leader;
}
