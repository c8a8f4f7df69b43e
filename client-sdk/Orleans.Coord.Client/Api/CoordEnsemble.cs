using System.Globalization;
using System.Text;

namespace Orleans.Coord.Client;

/// <summary>The configured members of an ensemble, as <c>/zookeeper/config</c> lists them.</summary>
/// <param name="Members">The members; empty for a standalone server.</param>
/// <param name="Version">The configuration's version, which <see cref="ICoordClient.ReconfigAsync"/> can require; 0 if
/// it has none.</param>
public sealed record CoordEnsemble(IReadOnlyList<CoordMember> Members, long Version)
{
    /// <summary>
    /// The addresses for clients, for <see cref="ICoordClient.UpdateServers"/>; null if the configuration contains
    /// none.
    /// </summary>
    public string? ConnectionString
    {
        get
        {
            string text = string.Join(',', Members.Select(static member => member.ClientAddress).OfType<string>());
            return text.Length == 0 ? null : text;
        }
    }

    internal static CoordEnsemble Parse(ZnodeData data)
    {
        var members = new List<CoordMember>();
        long version = 0;
        foreach (string line in Encoding.UTF8.GetString(data.Data.Span).Split('\n'))
        {
            string[] parts = line.Trim().Split('=', 2);
            if (parts is ["version", { } number])
            {
                _ = long.TryParse(number, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out version);
            }
            else if (parts is [{ } name, { } text] && name.StartsWith("server.", StringComparison.Ordinal)
                && long.TryParse(name.AsSpan("server.".Length), NumberStyles.None, CultureInfo.InvariantCulture,
                    out long id))
            {
                members.Add(new CoordMember(id, text));
            }
        }

        return new CoordEnsemble(members, version);
    }
}

/// <summary>One member of an ensemble.</summary>
/// <param name="Id">Its id, from 1.</param>
/// <param name="Specification">
/// The member in the format of ZooKeeper's configuration, <c>host:port:electionPort:participant;host:clientPort</c>.
/// </param>
public sealed record CoordMember(long Id, string Specification)
{
    /// <summary>Whether the member is an observer, which serves clients but never votes.</summary>
    public bool IsObserver => Specification.Split(';')[0].EndsWith(":observer", StringComparison.OrdinalIgnoreCase);

    /// <summary>The address for clients, <c>host:port</c>; null if the configuration does not contain it.</summary>
    public string? ClientAddress
    {
        get
        {
            string[] parts = Specification.Split(';');
            if (parts.Length < 2 || parts[1].Length == 0)
            {
                return null;
            }

            // If there is only a port, or a port at a wildcard address, clients connect to the member's host.
            string address = parts[1].Contains(':', StringComparison.Ordinal) ? parts[1] : $":{parts[1]}";
            _ = HostPort.TryParse(address, out string host, out int? port);
            return host is "" or "0.0.0.0" or "::" ? $"{Host}:{port}" : address;
        }
    }

    private string Host
    {
        get
        {
            int end = Specification.StartsWith('[') ? Specification.IndexOf(']', StringComparison.Ordinal) + 1
                : Specification.IndexOf(':', StringComparison.Ordinal);
            return end <= 0 ? Specification : Specification[..end];
        }
    }

    /// <summary>
    /// The member as a line of the configuration. <see cref="ICoordClient.ReconfigAsync"/> accepts such lines.
    /// </summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"server.{Id}={Specification}");
}
