using System.Net;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server;

/// <summary>Setting <c>Coord:Members</c>: the members of an ensemble, and where each listens for the others.</summary>
/// <param name="ById">Each member by its id.</param>
internal sealed record Members(IReadOnlyDictionary<ReplicaId, EnsembleMember> ById)
{
    /// <summary>Members with different ids.</summary>
    public Members(IEnumerable<EnsembleMember> members)
        : this(new SortedDictionary<ReplicaId, EnsembleMember>(members.ToDictionary(static member => member.Replica)))
    {
    }

    /// <summary>
    /// Reads <c>1=host:2888,2=host:2888,3=host:2888</c>. Each may be followed by <c>;host:2181</c> or <c>;2181</c>.
    /// Null if the setting is empty, which means one silo alone.
    /// </summary>
    /// <exception cref="StartupException">It cannot be read, or does not name this silo.</exception>
    public static Members? Parse(CoordSettings settings)
    {
        if (string.IsNullOrWhiteSpace(settings.Members))
        {
            return null;
        }

        var members = new SortedDictionary<ReplicaId, EnsembleMember>();
        foreach (string part in settings.Members.Split(
            [',', '\r', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (EnsembleMember.ParseShort(part) is not { } member || !members.TryAdd(member.Replica, member))
            {
                throw new StartupException(
                    $"Setting Coord:Members has '{part}'. Each member must be ID=HOST:PORT or "
                    + "ID=HOST:PORT;CLIENTS, with an id from 1 to 255. CLIENTS is the port for clients, or a host "
                    + "and port.");
            }
        }

        return members.ContainsKey(settings.Replica)
            ? new Members(members)
            : throw new StartupException(
                $"Setting Coord:ReplicaId is {settings.ReplicaId}, "
                + $"but Coord:Members has no such member: {settings.Members}.");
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
