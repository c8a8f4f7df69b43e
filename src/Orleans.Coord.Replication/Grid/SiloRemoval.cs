using System.Text;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// Decides whether the namespaces can do without a silo. One that has left the root group never runs its members
/// again. The command line applies this first, and the root group's leader applies it to every change of the members.
/// </summary>
internal static class SiloRemoval
{
    /// <summary>
    /// The namespaces that would lose something: their member on the silo works, or it is away and they have no
    /// majority without it.
    /// </summary>
    public static Space[] Needing(Catalog catalog, GridStatus status, int silo) =>
    [
        .. catalog.Namespaces.Where(space => space.Members.Any(member => member.Silo == silo
            && status.Find(space, member)?.State switch
            {
                MemberCondition.Lost => false,
                MemberCondition.Failed => IsMissed(status, space, member),
                null => status.Find(silo) is not null || IsMissed(status, space, member),
                _ => true,
            })),
    ];

    /// <summary>Whether a change of the root group's members removes a silo that a namespace needs.</summary>
    /// <param name="machine">The default tree.</param>
    /// <param name="next">The members after the change.</param>
    /// <param name="isUp">Whether a silo follows the root group's leader. Its last report may be older.</param>
    public static bool Harms(CoordStateMachine machine, EnsembleConfig next, Func<ReplicaId, bool> isUp)
    {
        EnsembleMember[] leaving = [.. machine.Ensemble.Members.Where(member => next.Find(member.Replica) is null)];
        if (leaving.Length == 0 || Read<Catalog>(machine, GridZnodes.Catalog) is not { } catalog)
        {
            return false;
        }

        // An operator gives up the members of a silo that is down by marking it as drained.
        int[] down = [.. leaving.Where(member => !isUp(member.Replica)).Select(static member => (int)member.Id)];
        SiloReport[] reports = Read<GridStatus>(machine, GridZnodes.Status)?.Silos ?? [];
        var status = new GridStatus([.. reports.Where(silo => !down.Contains(silo.Id))]);
        return leaving.Select(static member => (int)member.Id).Except(down.Intersect(catalog.Drained))
            .Any(silo => Needing(catalog, status, silo).Length > 0);
    }

    private static bool IsMissed(GridStatus status, Space space, SpaceMember member)
    {
        SpaceMember[] voters = [.. space.Members.Where(static other => other.Role == MemberRole.Voter)];
        return member.Role != MemberRole.Joining
            && voters.Count(other => status.Serves(space, other)) <= voters.Length / 2;
    }

    // A znode that cannot be read must not keep an operator from repairing the root group.
    private static T? Read<T>(CoordStateMachine machine, string path)
        where T : class
    {
        try
        {
            return machine.FindReadable(Encoding.UTF8.GetBytes(path)) is { } znode
                ? GridZnodes.Read<T>(znode.Data.Bytes)
                : null;
        }
        catch (GridRefusedException)
        {
            return null;
        }
    }
}
