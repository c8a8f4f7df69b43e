using Orleans.Coord.Gateway;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Runtime.Grid;

/// <summary>A silo's members of namespaces, for its admin port and its readiness.</summary>
internal interface IOwnMembers : INamespaceAdmin
{
    /// <summary>The reports on this silo's members of a namespace.</summary>
    IReadOnlyList<MemberStatus> ReportsOn(Space space);
}
