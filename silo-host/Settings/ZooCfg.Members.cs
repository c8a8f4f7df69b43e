using System.Globalization;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost;

/// <content>The lines <c>server.N</c>, the dynamic file that may hold them, and <c>myid</c>.</content>
internal sealed partial class ZooCfg
{
    // The ids of the first voters; empty for a silo that runs alone.
    private long[] _voters = [];
    private bool _sharesMachine;

    private static bool IsServer(string key) => key.StartsWith("server.", StringComparison.Ordinal);

    private void TranslateMembers(string? dataDir, long? myid)
    {
        if (Take("dynamicConfigFile") is { } dynamic)
        {
            Read(Find(dynamic.Value) ?? throw dynamic.Invalid("a file that exists, there or beside this one"));
            Take("version");
        }

        (JavaProperty Line, EnsembleMember Member)[] servers =
            [.. TakeAll(IsServer).Select(line => (line, ParseServer(line))).OrderBy(static one => one.Item2.Id)];
        if (servers.Length == 0)
        {
            return;
        }

        long id = myid ?? (servers.Length == 1 ? servers[0].Member.Id : ReadMyid(dataDir));
        if (Array.Find(servers, server => server.Member.Id == id) is not ({ } ownLine, { } own))
        {
            throw new InputException(_file, 0, $"myid is {id}, but there is no line server.{id}.");
        }

        TakeClientPorts(ownLine, own);
        Take("peerType");
        if (servers.Length == 1)
        {
            Note(ownLine, "is the only server, so the silo runs alone. It can grow later: docs/service/members.md.");
            return;
        }

        Dictionary<long, long> ids = Renumber(servers);
        EnsembleMember[] voters = [.. servers.Select(static one => one.Member).Where(static one => !one.IsObserver)];
        _voters = [.. voters.Select(voter => ids[voter.Id])];
        _sharesMachine = servers.Any(other => other.Member != own
            && (other.Member.Host == own.Host || PeerSecurity.IsLoopback(other.Member.Host)));
        // A cluster's list is the same on all machines, so it cannot have an address that means "this one".
        JavaProperty? unnamed = servers.FirstOrDefault(
            static server => !ClusterList.TryParseAddress(AddressOf(server.Member), out _, out _)).Line;
        if (unnamed is null)
        {
            _settings["Cluster"] = string.Join(',', voters.Select(voter => $"{ids[voter.Id]}={AddressOf(voter)}"));
            _settings["MemberAddress"] = AddressOf(own);
            NoteClusterPorts(own);
        }
        else
        {
            _settings["ReplicaId"] = ids[id];
            _settings["Members"] = string.Join(',', voters.Union([own]).Select(one => ShortForm(one, ids[one.Id])));
            Note(
                unnamed,
                "does not say where the others reach it. So the result has Members, without grains and namespaces, and "
                + "all servers need that kind. To get Cluster, write its name there, and translate the file again.");
        }

        foreach ((JavaProperty line, EnsembleMember member) in servers)
        {
            NoteServer(line, member, ids[member.Id], hasCluster: unnamed is null);
        }

        if (own.IsObserver)
        {
            _settings["Join"] = true;
        }

        _settings["EnsembleKeyFile"] = "ensemble.key";
        Note(
            null,
            "Members must prove who they are. Run `coord key new ensemble.key` once, copy the file to every member, "
            + "and give its path in EnsembleKeyFile. PeerTls may take its place.");
    }

    private void NoteClusterPorts(EnsembleMember own)
    {
        if (!PeerSecurity.IsLoopback(own.Host))
        {
            // A silo takes the usual ports only if it seems to be the only one of its machine.
            Note(
                null,
                $"The members need port {own.PeerPort} as before, no port for elections, and two ports for Orleans. "
                + (own.PeerPort == ClusterList.DefaultPort
                    ? "Open 11111 and 30000 between the machines."
                    : "Behind a firewall, choose those with SiloPort and GrainClientPort."));
        }
    }

    private static string AddressOf(EnsembleMember member) => HostPort.Format(member.Host, member.PeerPort);

    // A zoo.cfg that was copied from its server names files that are not there. They may have been copied with it.
    private string? Find(string path)
    {
        string folder = Path.GetDirectoryName(_file) ?? "";
        string[] places = [path, Path.Combine(folder, path), Path.Combine(folder, Path.GetFileName(path))];
        return Array.Find(places, File.Exists);
    }

    private long ReadMyid(string? dataDir)
    {
        string wanted = Path.Combine(dataDir ?? "", "myid");
        string file = Find(wanted) ?? throw new InputException(
            _file, 0, $"it has several servers, and {wanted} does not exist. Say with --myid N which one this is.");
        return long.TryParse(InputText.ReadAll(file), CultureInfo.InvariantCulture, out long id)
            ? id
            : throw new InputException(file, 0, "it must contain only the server's number. Or give it with --myid N.");
    }

    private EnsembleMember ParseServer(JavaProperty line)
    {
        string[] parts = line.Value.Split(';', StringSplitOptions.TrimEntries);
        string[] addresses = parts[0].Split('|', StringSplitOptions.TrimEntries);
        if (addresses.Length > 1)
        {
            Note(line, "has several addresses. A member has one, so only the first is used.");
        }

        parts[0] = addresses[0];
        return EnsembleMember.TryParse($"{line.Key}={string.Join(';', parts)}", out EnsembleMember? member)
            ? member with { IsObserver = addresses.Any(static one => one.EndsWith(":observer", true, null)) }
            : throw line.Invalid("HOST:PORT:PORT[:observer][;[ADDRESS:]CLIENTPORT], after server.NUMBER");
    }

    // In a dynamic file, the server's own line has what clientPort and secureClientPort say elsewhere.
    private void TakeClientPorts(JavaProperty line, EnsembleMember own)
    {
        foreach ((string address, string key) in own.Clients.Split(';').Zip(["clientPort", "secureClientPort"]))
        {
            if (HostPort.TryParse(address, out string host, out int? port))
            {
                _lines.TryAdd(key, line with { Key = key, Value = $"{port}" });
                _lines.TryAdd(key + "Address", line with { Value = host });
            }
        }
    }

    // Our ids are 1 to 255. Every server has the same lines, so each gives the others the same new ids.
    private static Dictionary<long, long> Renumber((JavaProperty Line, EnsembleMember Member)[] servers)
    {
        var free = new Queue<long>(Enumerable.Range(1, byte.MaxValue).Select(static id => (long)id)
            .Except(servers.Select(static server => server.Member.Id)));
        Dictionary<long, long> ids = [];
        foreach ((JavaProperty line, EnsembleMember member) in servers)
        {
            long id = member.Id;
            if ((id is < 1 or > byte.MaxValue && !free.TryDequeue(out id)) || !ids.TryAdd(member.Id, id))
            {
                throw line.Invalid("one of at most 255 servers, each with a number of its own");
            }
        }

        return ids;
    }

    private static string ShortForm(EnsembleMember member, long id)
    {
        string clients = member.Clients.Split(';')[0];
        // Clients such as Curator connect to this address, so it must be a real one.
        clients = clients.StartsWith("0.0.0.0:", StringComparison.Ordinal) ? clients["0.0.0.0:".Length..] : clients;
        return $"{id}={AddressOf(member)}" + (clients.Length == 0 ? "" : ";" + clients);
    }

    private void NoteServer(JavaProperty line, EnsembleMember member, long id, bool hasCluster)
    {
        if (member.IsObserver)
        {
            Note(
                line,
                "is an observer, and the list has only the first voters. Start it with an empty folder once they run"
                + (hasCluster ? ". It then joins by itself, with the next free id."
                    : $", and add it: coord member add '{ShortForm(member, id)}' --observer --key ensemble.key"));
        }

        if (id != member.Id && !(member.IsObserver && hasCluster))
        {
            Note(line, $"has become member {id}, because ids are 1 to 255.");
        }
    }
}
