using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>A member whose settings name no others.</summary>
internal static class LoneMember
{
    /// <summary>Refuses to run a member alone if its group has others.</summary>
    /// <exception cref="StorageException">There are others. The message names them, and says what to do.</exception>
    public static void Require(QuorumConfig group, ReplicaId id)
    {
        if (!group.IsSoleVoter(id) || !group.Learners.IsEmpty)
        {
            throw new StorageException(
                $"The data directory belongs to member {id} of a group: {Describe(group)}. This member cannot run "
                + "alone, because it would begin a second tree if it lost its disk. Start it with the members of its "
                + "group and their key: --cluster 1=HOST,2=HOST,3=HOST --key FILE, or Coord:Members. Nothing is lost "
                + "or changed.");
        }
    }

    private static string Describe(QuorumConfig group) =>
        "voters " + string.Join(", ", group.Voters.ToArray())
        + (group.Learners.IsEmpty ? "" : ", observers " + string.Join(", ", group.Learners.ToArray()));
}
