using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// The feature level (<see cref="FeatureLevels"/>). Each member says in every envelope what it knows, and the leader
/// writes entries at the highest level that all members know, and never below the floor.
/// </summary>
internal sealed class FeatureAgreement(ReplicaOptions options, RaftNode raft, CurrentTree tree, PeerLinks links)
{
    private Term _term;

    /// <summary>Everything committed before this term is applied. Only now is the group's agreement known.</summary>
    public void BeginTerm() => _term = raft.Term;

    /// <summary>Stops a member that does not know an entry's level.</summary>
    /// <exception cref="FeatureLevelException">It does not know the level.</exception>
    public void RequireKnown(long index, byte level)
    {
        if (level > options.FeatureLevel)
        {
            throw FeatureLevelException.Above($"Entry {index} of the log", level, options.FeatureLevel);
        }
    }

    /// <summary>The level of the next entry.</summary>
    public byte LevelToPropose()
    {
        byte agreed = Math.Max(tree.Machine.FeatureLevel, FeatureLevels.Floor);
        if (agreed >= options.FeatureLevel || _term != raft.Term)
        {
            return agreed;
        }

        return Math.Max(agreed, Math.Min(LevelOfAll(), options.LevelOfHosts?.Invoke() ?? byte.MaxValue));
    }

    private byte LevelOfAll()
    {
        QuorumConfig group = raft.Configuration;
        return Math.Min(LevelOf(group.Voters), Math.Min(LevelOf(group.Outgoing), LevelOf(group.Learners)));
    }

    private byte LevelOf(ReadOnlySpan<ReplicaId> members)
    {
        byte level = options.FeatureLevel;
        foreach (ReplicaId member in members)
        {
            // A new group waits for no absent member, because that one has no state that could differ.
            byte known = links.FeatureLevelOf(member);
            bool counts = member != options.Id && (known > 0 || tree.Machine.LastTime != 0);
            level = counts ? Math.Min(level, known) : level;
        }

        return level;
    }
}
