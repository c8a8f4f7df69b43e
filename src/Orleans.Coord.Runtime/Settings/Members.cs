using System.Net;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime;

/// <summary>The members that a silo dials at its start, and where each listens for the others.</summary>
/// <param name="ById">Each member by its id.</param>
internal sealed record Members(IReadOnlyDictionary<ReplicaId, EnsembleMember> ById)
{
    /// <summary>Members with different ids.</summary>
    public Members(IEnumerable<EnsembleMember> members)
        : this(new SortedDictionary<ReplicaId, EnsembleMember>(members.ToDictionary(static member => member.Replica)))
    {
    }

    /// <summary>The members as <c>Coord:Members</c> has them.</summary>
    public override string ToString() => string.Join(',', ById.Values.Select(static member =>
        new ClusterEntry(member.Replica.Value, member.Host, member.PeerPort)
        + (member.Clients.Length > 0 ? ";" + member.Clients : "")));

    /// <summary>Where a member listens for the others.</summary>
    public DnsEndPoint AddressOf(ReplicaId id) => new(ById[id].Host, ById[id].PeerPort);

    /// <summary>The addresses of all members but one.</summary>
    public Dictionary<ReplicaId, DnsEndPoint> Others(ReplicaId self) =>
        ById.Keys.Where(id => id != self).ToDictionary(id => id, AddressOf);

    /// <summary>Some of the members in ZooKeeper's form, for <c>/zookeeper/config</c>.</summary>
    public string TextOf(IEnumerable<ReplicaId> ids) =>
        string.Join(',', ids.Where(ById.ContainsKey).Select(id => ById[id]));
}
