using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>The callers that have the rights of an administrator at this member.</summary>
internal sealed class Administrators(ReplicaOptions options, CurrentTree tree, ReplicaStatus status)
{
    /// <summary>See <see cref="CoordStateMachine.IsAdministrator"/>.</summary>
    /// <remarks>A member that does not serve may be behind, so its root may name former administrators.</remarks>
    public bool Include(CallerIdentities who) =>
        tree.Machine.IsAdministrator(who, options.Authentication.RootAdmins && status.CanServe);
}
