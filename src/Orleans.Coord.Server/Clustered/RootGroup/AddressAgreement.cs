using System.Net;
using System.Text.Json;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Brings the addresses in <c>/zookeeper/config</c> up to date with the members' settings, because new members and
/// clients such as Curator dial them. Each member tells the others which addresses its settings have. The leader
/// records an address once all members that name one agree. So one outdated setting changes nothing, and neither do
/// members that reach each other through proxies or NAT. Only the replica's turns use it.
/// </summary>
/// <param name="self">This member.</param>
/// <param name="listed">The members in its settings. An entry with a wildcard address says nothing.</param>
/// <param name="ownAddress">Finds this machine's address, for a wildcard that no other member can correct.</param>
internal sealed class AddressAgreement(ReplicaId self, IEnumerable<EnsembleMember> listed, Func<string> ownAddress)
{
    // Notes come once a second.
    private const int NoteLifeMs = 3000;

    // A member that has moved may not be able to learn the newest configuration before its address is corrected.
    private const long AnyVersion = -1;

    private readonly Dictionary<long, View> _own = listed.Where(static member => !IsWildcard(member.Host)).ToDictionary(
        static member => member.Id,
        static member => new View(member.Host, member.PeerPort, ClientsAt(member.Clients, member.Host, member.Host)));

    private readonly Dictionary<ReplicaId, (Note Note, long AtMs)> _heard = [];

    // The configuration at the last look; null until this member has served.
    private EnsembleConfig? _seen;

    /// <summary>Looks at the configuration, and returns this member's note for the others.</summary>
    /// <param name="config">The newest configuration that this member has applied.</param>
    /// <param name="serves">Whether it has caught up. Changes that it replays are older than its settings.</param>
    public byte[] Look(EnsembleConfig config, bool serves)
    {
        // A change at run time is newer than the settings.
        foreach (EnsembleMember now in config.Members)
        {
            if (_seen?.Find(now.Replica) is { } before && _own.TryGetValue(now.Id, out View? view))
            {
                bool hasMoved = (before.Host, before.PeerPort) != (now.Host, now.PeerPort);
                view = hasMoved ? view with { Host = now.Host, Port = now.PeerPort } : view;
                _own[now.Id] = before.Clients != now.Clients ? view with { Clients = now.Clients } : view;
            }
        }

        _seen = serves || _seen is not null ? config : null;
        return JsonSerializer.SerializeToUtf8Bytes(new Note(_seen?.Version ?? AnyVersion, _own));
    }

    /// <summary>Takes another member's note. Returns false if it cannot be read.</summary>
    public bool Take(ReplicaId member, ReadOnlySpan<byte> bytes, long nowMs)
    {
        try
        {
            if (JsonSerializer.Deserialize<Note>(bytes) is { Views: not null } note
                && note.Views.Values.All(static view => view is { Host: not null, Clients: not null }))
            {
                _heard[member] = (note, nowMs);
                return true;
            }
        }
        catch (JsonException)
        {
            // The link reports it.
        }

        return false;
    }

    /// <summary>The list of members that the leader should record; null if the present one stays.</summary>
    /// <param name="config">The configuration of the last <see cref="Look"/>.</param>
    /// <param name="isLinkedTo">Whether another member runs. Its word is awaited.</param>
    /// <param name="nowMs">The clock of <see cref="Take"/>.</param>
    public string? NextList(EnsembleConfig config, Func<ReplicaId, bool> isLinkedTo, long nowMs)
    {
        Dictionary<ReplicaId, Dictionary<long, View>> views = new() { [self] = _own };
        foreach (ReplicaId id in config.Members.Select(static member => member.Replica).Where(id => id != self))
        {
            if (_heard.TryGetValue(id, out (Note Note, long AtMs) heard) && nowMs - heard.AtMs < NoteLifeMs
                && (heard.Note.Version == config.Version || heard.Note.Version == AnyVersion))
            {
                views[id] = heard.Note.Views;
            }
            else if (isLinkedTo(id))
            {
                return null;
            }
        }

        EnsembleMember[] next = [.. config.Members.Select(member => views.ContainsKey(member.Replica)
                || IsWildcard(member.Host)
            ? Agreed(member, [.. views.Values.Select(all => all.GetValueOrDefault(member.Id)).OfType<View>()])
            : member)];
        return next.SequenceEqual(config.Members) ? null : string.Join(',', (object[])next);
    }

    private static bool IsWildcard(string host) =>
        IPAddress.TryParse(host, out IPAddress? address) && ListenAddress.IsWildcard(address);

    // Addresses for clients move with their member, unless they name another host.
    private static string ClientsAt(string clients, string oldHost, string newHost) => string.Join(
        ';', clients.Split(';').Select(address =>
            HostPort.TryParse(address, out string host, out int? port) && (host == oldHost || IsWildcard(host))
            && port is { } kept
                ? HostPort.Format(newHost, kept)
                : address));

    private EnsembleMember Agreed(EnsembleMember member, View[] views)
    {
        (string Host, ushort Port)[] addresses = [.. views.Select(static view => (view.Host, view.Port)).Distinct()];
        if (addresses.Length == 0 && member.Replica == self && IsWildcard(member.Host))
        {
            addresses = [(ownAddress(), member.PeerPort)];
        }

        // A wildcard leads nowhere. So any address is better, even if the members name it differently.
        if ((IsWildcard(member.Host) ? addresses.Take(1).ToArray() : addresses) is not [var (host, port)])
        {
            return member;
        }

        string[] named = [.. views.Select(static view => view.Clients).Where(static one => one.Length > 0).Distinct()];
        return member with
        {
            Host = host,
            PeerPort = port,
            // The text must have two different ports, although nothing listens on the second.
            ElectionPort = port == member.ElectionPort ? member.PeerPort : member.ElectionPort,
            Clients = named is [var clients] ? clients
                : host == member.Host ? member.Clients
                : ClientsAt(member.Clients, member.Host, host),
        };
    }

    // Clients is empty if the settings do not say.
    private sealed record View(string Host, ushort Port, string Clients);

    private sealed record Note(long Version, Dictionary<long, View> Views);
}
