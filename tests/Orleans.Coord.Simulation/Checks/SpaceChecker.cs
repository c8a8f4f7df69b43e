using Orleans.Coord.Consensus;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>
/// What must hold for a namespace at all times: it has one tree, no id is used twice, and no member's data are deleted
/// before the group has committed its removal.
/// </summary>
internal sealed class SpaceChecker(SimSpace space)
{
    public const string OneTree = "one tree";
    private const string Ids = "ids";
    private const string Deletion = "deletion";

    private readonly Dictionary<int, string> _firstData = [];
    private readonly List<int> _deleted = [];
    private long _commit;

    // The newest configuration that any member knows to be committed; null while the founders have committed nothing.
    private QuorumConfig? _committed;

    /// <summary>The catalog has a new version, which the namespace has not followed yet.</summary>
    /// <param name="next">The namespace in it; null if it has none.</param>
    /// <param name="isDeleted">Whether it lists the namespace as deleted.</param>
    public void OnCatalog(Space? next, bool isDeleted)
    {
        foreach (SpaceMember member in next?.Members.Where(member => space.HasHad(member.Id)) ?? [])
        {
            SimViolationException.Unless(
                space.Listed.Find(member.Id)?.Silo == member.Silo, Ids,
                $"{space} gives the id {member.Id} to a second member, on silo {member.Silo}");
        }

        SimViolationException.Unless(
            next is null ? isDeleted : !isDeleted && !space.IsDeleted, OneTree,
            $"{space} has left the catalog without being deleted, or has come back");
    }

    /// <summary>A member with other data has forgotten its votes. A founder could even begin a second tree.</summary>
    public void OnStarted(int member, string incarnation)
    {
        _firstData.TryAdd(member, incarnation);
        SimViolationException.Unless(
            _firstData[member] == incarnation, OneTree, $"member {member} of {space} runs with a second set of data");
    }

    /// <summary>A silo deletes a member's data.</summary>
    public void OnDeleted(int member)
    {
        _deleted.Add(member);
        CheckDeleted();
    }

    public void AfterTurn(SimProcess process)
    {
        RaftNode raft = process.Replica.Raft;
        if (raft.Log.Commit.Value > _commit)
        {
            (_commit, _committed) = (raft.Log.Commit.Value, raft.ConfigurationAt(raft.Log.Commit));
            SimViolationException.Unless(
                _committed.Voters.Length >= space.Listed.Size, Deletion, $"{space} has shrunk to {_committed}");
            CheckDeleted();
        }
    }

    // This also runs later, because a leader with an old catalog must not add a member whose data are gone.
    private void CheckDeleted()
    {
        foreach (int id in _deleted)
        {
            (ReplicaId replica, ModelEnsemble listed) = (Tenures.IdOf(id), space.World.Model.Ensemble);
            bool belongs = (listed.Has(replica.Value) && listed.NumberOf(replica.Value) == id)
                || (_committed is null ? id <= space.Listed.Size
                    : _committed.Contains(replica) && _committed.TenureOf(replica) == Tenures.Of(id));
            SimViolationException.Unless(
                space.IsDeleted || !belongs, Deletion,
                $"the data of member {id} of {space} are deleted, but its removal is not committed");
        }
    }
}
