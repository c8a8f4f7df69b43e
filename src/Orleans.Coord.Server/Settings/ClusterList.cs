using System.Globalization;
using System.Net;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server;

/// <summary>One entry of <c>Coord:Cluster</c>: a member's id, and where it listens for the other members.</summary>
internal sealed record ClusterEntry(int Id, string Host, int Port)
{
    /// <summary><c>host:port</c>, with an IPv6 address in brackets.</summary>
    public string Address => Format(Host, Port);

    /// <summary>The entry as <c>Coord:Members</c> has it.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Id}={Address}");

    /// <summary>The entry as a member of the group.</summary>
    /// <param name="clients">Where it listens for clients; may be empty.</param>
    public EnsembleMember ToMember(string clients) =>
        EnsembleMember.ParseShort(clients.Length == 0 ? $"{this}" : $"{this};{clients}")
        ?? throw new StartupException($"Setting Coord:Cluster has '{Address}', which is not a member's address.");

    public static string Format(string host, int port) => string.Create(
        CultureInfo.InvariantCulture, $"{(host.Contains(':', StringComparison.Ordinal) ? $"[{host}]" : host)}:{port}");
}

/// <summary>
/// Setting <c>Coord:Cluster</c>: <c>a.example,b.example:2889,5=c.example</c>. An entry without an id has the one after
/// its predecessor's, and the first has 1.
/// </summary>
internal sealed class ClusterList
{
    /// <summary>The port for members, unless an entry or <c>Coord:LinkPort</c> names another.</summary>
    public const int DefaultPort = 2888;

    private ClusterList(List<ClusterEntry> entries) => Entries = entries;

    /// <summary>The entries in the order of the list. There is at least one.</summary>
    public IReadOnlyList<ClusterEntry> Entries { get; }

    /// <exception cref="StartupException">The list cannot be read.</exception>
    public static ClusterList Of(CoordSettings settings)
    {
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
        (host, port) = (text, null);
        int colon = text.LastIndexOf(':');
        if (colon > 0 && (text[colon - 1] == ']' || text.IndexOf(':', StringComparison.Ordinal) == colon))
        {
            if (!ushort.TryParse(
                text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort own)
                || own == 0)
            {
                return false;
            }

            (host, port) = (text[..colon], own);
        }

        // Host names are written in lower case.
        host = host.Trim('[', ']').ToLowerInvariant();
        return IPAddress.TryParse(host, out IPAddress? address)
            ? !ListenAddress.IsWildcard(address)
            : host.Length > 0 && host.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
    }

    /// <summary>The same text for all lists that mean the same.</summary>
    public override string ToString() => string.Join(',', Entries.OrderBy(static entry => entry.Id));
}
