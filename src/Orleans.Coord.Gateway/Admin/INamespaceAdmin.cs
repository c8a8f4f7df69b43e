using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Gateway;

/// <summary>What the ports and the reports of the default tree need from a silo that can carry namespaces.</summary>
internal interface INamespaceAdmin
{
    /// <summary>The silo's id.</summary>
    int Silo { get; }

    /// <summary>The metrics of all namespaces. Any thread may ask.</summary>
    IEnumerable<Figure> Figures();

    /// <summary>The reports on this silo's members of a namespace.</summary>
    IReadOnlyList<MemberStatus> ReportsOn(Space space);

    /// <summary>The gateway of the silo's member of a namespace, even without a quorum; null if none runs.</summary>
    GatewayServer? FindMember(string name);

    /// <summary>Answers a client that asks for a namespace. If it may have it, the target serves it.</summary>
    (Jute.NamespaceAnswer Answer, IConnectionCarrier? Target) Choose(Jute.NamespaceRequest request);

    /// <summary>Makes the data of a new namespace's founder from a snapshot. The catalog does not change.</summary>
    /// <param name="name">The namespace.</param>
    /// <param name="snapshot">The snapshot's file.</param>
    /// <param name="aboveZxid">The highest zxid that clients are known to have seen elsewhere.</param>
    /// <param name="memoryBytes">The memory of each member, into which the tree must fit.</param>
    /// <param name="cancelled">Cancelled when the caller has gone.</param>
    /// <exception cref="GridRefusedException">Nothing was made.</exception>
    Task<Seed> SeedAsync(
        string name, Stream snapshot, long aboveZxid, long memoryBytes, CancellationToken cancelled);
}
