using System.Globalization;
using System.Net;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime;

/// <summary>One entry of <c>Coord:Cluster</c>: a member's id, and where it listens for the other members.</summary>
internal sealed record ClusterEntry(int Id, string Host, int Port)
{
    /// <summary>Where it listens for clients, if <c>Coord:Members</c> says so; otherwise empty.</summary>
    public string Clients { get; init; } = "";

    /// <summary><c>host:port</c>, with an IPv6 address in brackets.</summary>
    public string Address => HostPort.Format(Host, Port);

    /// <summary>The entry as <c>Coord:Members</c> has it.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Id}={Address}");

    /// <summary>The entry as a member of the group.</summary>
    /// <param name="clients">Where it listens for clients; may be empty.</param>
    public EnsembleMember ToMember(string clients) =>
        EnsembleMember.ParseShort(clients.Length == 0 ? $"{this}" : $"{this};{clients}")
        ?? throw new StartupException($"Setting Coord:Cluster has '{Address}', which is not a member's address.");
}

/// <summary>
/// Setting <c>Coord:Cluster</c>: <c>a.example,b.example:2889,5=c.example</c>. An entry without an id has the one after
/// its predecessor's, and the first has 1. <c>Coord:Members</c> with <c>Coord:ReplicaId</c> spells the same list as
/// <c>zoo.cfg</c> and <c>myid</c> do, and is translated here.
/// </summary>
internal sealed class ClusterList
{
    /// <summary>The port for members, unless an entry or <c>Coord:LinkPort</c> names another.</summary>
    public const int DefaultPort = 2888;

    private ClusterList(List<ClusterEntry> entries) => Entries = entries;

    /// <summary>The entries in the order of the list. There is at least one.</summary>
    public IReadOnlyList<ClusterEntry> Entries { get; }

    /// <summary>The entry that <c>Coord:ReplicaId</c> names; null if the silo finds its own by its address.</summary>
    public ClusterEntry? Own { get; private init; }

    /// <summary>The settings of a silo that was given no members: a list of one, and a key of its own.</summary>
    /// <exception cref="StartupException">The key cannot be written.</exception>
    public static CoordSettings OfOne(CoordSettings settings)
    {
        var own = new ClusterEntry(
            settings.ReplicaId, settings.SiloAddress,
            settings.LinkPort == 0 ? FreePorts.Prefer(DefaultPort) : settings.LinkPort);
        return settings with
        {
            IsLone = true,
            Cluster = own.ToString(),
            MemberAddress = own.Address,
            EnsembleKeyFile =
                PeerSecurity.IsChosen(settings) ? settings.EnsembleKeyFile : OwnKey.In(settings.DataDirectory),
        };
    }

    /// <exception cref="StartupException">The list cannot be read.</exception>
    public static ClusterList Of(CoordSettings settings)
    {
        if (!settings.HasCluster)
        {
            return OfMembers(settings);
        }

        List<ClusterEntry> entries = [];
        foreach (string part in settings.Cluster.Split(
            [',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries))
        {
            string[] pair = part.Split('=', 2);
            int id = pair.Length == 1 ? (entries.Count == 0 ? 1 : entries[^1].Id + 1)
                : int.TryParse(pair[0], NumberStyles.None, CultureInfo.InvariantCulture, out int given) ? given : 0;
            if (id is < 1 or > byte.MaxValue || !TryParseAddress(pair[^1], out string host, out int? port))
            {
                throw new StartupException(
                    $"Setting Coord:Cluster has '{part}'. Each entry must be HOST or HOST:PORT, with the port for "
                    + "members. To name its id, from 1 to 255, write ID=HOST.");
            }

            var entry = new ClusterEntry(id, host, port ?? PortOf(settings));
            if (entries.Find(one => one.Id == id || one.Address == entry.Address) is { } twin)
            {
                throw new StartupException(
                    $"Setting Coord:Cluster has {twin} and {entry}, but each member needs an id and an address of its "
                    + "own. On one machine, give each its own port: localhost:2888,localhost:2889,localhost:2890.");
            }

            entries.Add(entry);
        }

        return entries.Count > 0
            ? new ClusterList(entries)
            : throw new StartupException("Setting Coord:Cluster names no member. Write a.example,b.example,c.example.");
    }

    /// <summary>The port for members of an address that names none.</summary>
    public static int PortOf(CoordSettings settings) => settings.LinkPort == 0 ? DefaultPort : settings.LinkPort;

    /// <summary>Reads <c>host</c>, <c>host:port</c>, an IPv6 address, or one in brackets with a port.</summary>
    public static bool TryParseAddress(string text, out string host, out int? port)
    {
        if (!HostPort.TryParse(text, out host, out port))
        {
            return false;
        }

        // Host names are written in lower case.
        host = host.ToLowerInvariant();
        return IPAddress.TryParse(host, out IPAddress? address)
            ? !ListenAddress.IsWildcard(address)
            : host.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
    }

    /// <summary>The same text for all lists that mean the same.</summary>
    public override string ToString() => string.Join(',', Entries.OrderBy(static entry => entry.Id));

    // 1=host:2888,2=host:2888;2181,3=host:2888;host:2181
    private static ClusterList OfMembers(CoordSettings settings)
    {
        List<ClusterEntry> entries = [];
        foreach (string part in settings.Members.Split(
            [',', '\r', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (EnsembleMember.ParseShort(part) is not { } member || entries.Exists(one => one.Id == member.Id))
            {
                throw new StartupException(
                    $"Setting Coord:Members has '{part}'. Each member must be ID=HOST:PORT or "
                    + "ID=HOST:PORT;CLIENTS, with an id from 1 to 255. CLIENTS is the port for clients, or a host "
                    + "and port.");
            }

            entries.Add(new((int)member.Id, member.Host, member.PeerPort) { Clients = member.Clients });
        }

        return new ClusterList(entries)
        {
            Own = entries.Find(one => one.Id == settings.ReplicaId) ?? throw new StartupException(
                $"Setting Coord:ReplicaId is {settings.ReplicaId}, "
                + $"but Coord:Members has no such member: {settings.Members}."),
        };
    }
}
