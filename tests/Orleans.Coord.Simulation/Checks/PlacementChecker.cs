using Orleans.Coord.Consensus;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Simulation;

/// <summary>Says whether placement has settled. It looks at the members themselves, not at their reports.</summary>
internal static class PlacementChecker
{
    /// <summary>What is still not as it should be; null if all is.</summary>
    public static string? WhyUnsettled(SimGrid grid)
    {
        Catalog catalog = grid.Catalogs.Newest;
        SimSpace[] spaces = [.. grid.Spaces.Where(space => !space.IsDeleted)];
        return grid.Operator.Request is not null || spaces.Length < grid.Options.Names ? "the operator still waits"
            : catalog.IsRebalancing ? "the rebalance goes on"
            : spaces.Select(space => WhyUnsettled(space, catalog)).FirstOrDefault(why => why is not null)
                ?? FindLeftover(grid) ?? FindCrowdedLeader(spaces);
    }

    private static string? WhyUnsettled(SimSpace space, Catalog catalog)
    {
        Space listed = space.Listed;
        return space.IsDoomed ? $"{space} has lost its data"
            : listed.IsMoving || listed.Members.Length != listed.Size ? $"{space} still moves"
            : listed.Members.DistinctBy(member => member.Silo).Count() < listed.Size ? $"{space} has two on one silo"
            : listed.Members.Any(member => catalog.Drained.Contains(member.Silo)) ? $"{space} is on a drained silo"
            : listed.Members.Any(member => space[member.Id].Process is not { Replica.CanServe: true })
                ? $"a member of {space} does not serve"
            : !space.World.Model.Ensemble.Ids.Select(space.World.Model.Ensemble.NumberOf).Order()
                    .SequenceEqual(listed.Members.Select(member => member.Id))
                || !listed.Members.All(member => space.World.Model.Ensemble.IsVoter(member.Replica.Value))
                || !space.World.IsSettled ? $"the voters of {space} are not those of the catalog"
            : LeaderOf(space) is null ? $"{space} has no leader"
            : null;
    }

    private static string? FindLeftover(SimGrid grid) => grid.Silos.Where(silo => !silo.IsDead)
        .SelectMany(silo => silo.Members)
        .Where(member => member.HasFolder
            && (member.Space.IsDeleted || member.Space.Listed.Find(member.Number) is null))
        .Select(member => $"silo {member.Machine} keeps the data of member {member.Id} of {member.Space}")
        .FirstOrDefault();

    private static string? FindCrowdedLeader(SimSpace[] spaces)
    {
        int Leaders(int silo) => spaces.Count(space => LeaderOf(space)!.Silo == silo);

        return spaces
            .Where(space => space.Listed.Members.Any(one => Leaders(one.Silo) + 2 <= Leaders(LeaderOf(space)!.Silo)))
            .Select(space => $"the leader of {space} stays on a silo with too many leaders")
            .FirstOrDefault();
    }

    private static SpaceMember? LeaderOf(SimSpace space) =>
        Array.Find(space.Listed.Members, member => space[member.Id].Process?.Replica.Raft.Role == RaftRole.Leader);
}
