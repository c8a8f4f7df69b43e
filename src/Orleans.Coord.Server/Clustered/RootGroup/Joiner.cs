using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Gets a silo without data an id in a running group. If the group lists a member at this silo's address that nobody
/// has met, the silo is that member: it has added itself, or an operator has. If the members have met that one, its
/// data are missing, and the silo or an operator replaces it. If the group lists none, the silo adds itself: as a
/// voter if the members' settings have an entry for it that was never used, and otherwise as an observer.
/// </summary>
/// <param name="ports">Reaches the members.</param>
/// <param name="name">The name of the group.</param>
/// <param name="own">Where this silo will listen for members.</param>
/// <param name="clients">Where it will listen for clients; may be empty.</param>
/// <param name="storage">Its data directory, which is empty.</param>
/// <param name="logger">Learns what the silo waits for.</param>
internal sealed partial class Joiner(
    MemberPorts ports, string name, ClusterEntry own, string clients, ReplicaStorage storage, ILogger logger)
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private string? _told;
    private bool _hasChanged;

    /// <summary>Whether this silo replaces a member whose data are missing, without an operator.</summary>
    public bool Replaces { get; init; }

    /// <summary>Says so if the member that has answered belongs to a group with another name.</summary>
    public static string? OtherCluster(MemberAnswer answer, string name) =>
        answer.Member is { } other && other.Name != name
            ? $"{answer.Asked.Address} is a member of another cluster, '{other.Name}', and this silo is set to "
                + $"'{name}'. Correct the address, or Coord:ClusterId (Coord:EnsembleName on the standalone host)."
            : null;

    /// <summary>What lets a member that lists only itself get other members.</summary>
    public static string HowToGrow(string address) =>
        $"{address} lists only itself, so it would begin a second tree if it lost its disk. Restart it with --cluster "
        + "and a list of all future members, with itself first. Then start this silo with the same list.";

    /// <summary>Waits until the group lists this silo.</summary>
    /// <param name="seeds">Members to ask. Their ids do not matter.</param>
    /// <param name="cancelled">Ends the waiting.</param>
    /// <returns>
    /// This silo's number (see <see cref="Tenures"/>), and the members. Null if a disk with data has been mounted.
    /// </returns>
    /// <exception cref="StartupException">This silo cannot join that group.</exception>
    public async Task<(int Number, IEnumerable<ClusterEntry> Members)?> JoinAsync(
        ClusterEntry[] seeds, CancellationToken cancelled)
    {
        while (Founding.FirstVotersOf(storage) is null)
        {
            MemberAnswer[] answers = await ports.AskAsync(seeds, cancelled);
            RefuseOtherGroups(answers);
            MemberDescription? newest = answers.Select(static one => one.Member)
                .MaxBy(static one => one?.ReadConfig()?.Version);
            if (newest?.ReadConfig() is not { } config)
            {
                Tell(MemberPorts.TroublesOf(answers), Waits);
            }
            else if (await TryJoinAsync(newest, config, cancelled) is { } number)
            {
                Joins(logger, Tenures.IdOf(number).Value, own.Address);
                return (number, EntriesOf(config));
            }

            await Task.Delay(_hasChanged ? TimeSpan.Zero : _pause, cancelled);
            _hasChanged = false;
        }

        return null;
    }

    private static IEnumerable<ClusterEntry> EntriesOf(EnsembleConfig config) =>
        config.Members.Select(static member => new ClusterEntry((int)member.Id, member.Host, member.PeerPort));

    private void RefuseOtherGroups(MemberAnswer[] answers)
    {
        if (answers.All(static one => one.Member is null) && answers.Any(static one => one.HasOtherKey))
        {
            throw MemberPorts.OtherKey(answers.Where(static one => one.HasOtherKey));
        }

        foreach (MemberAnswer answer in answers)
        {
            if (OtherCluster(answer, name) is { } why)
            {
                throw new StartupException(why);
            }

            if (answer.Member is { ListsOnlyItself: true })
            {
                throw new StartupException($"This silo cannot join: {HowToGrow(answer.Asked.Address)}");
            }
        }
    }

    private async Task<int?> TryJoinAsync(MemberDescription newest, EnsembleConfig config, CancellationToken cancelled)
    {
        MemberAnswer[] answers = await ports.AskAsync(EntriesOf(config), cancelled);
        MemberDescription[] members = [.. answers.Select(static one => one.Member).OfType<MemberDescription>()];

        // After a restart, the DNS may still give this pod's address for another one. So only a name replaces a member.
        MemberAnswer[] atPort = Array.FindAll(answers, one => one.Asked.Port == own.Port);
        MemberAnswer? named = Array.Find(
            atPort, one => one.Asked.Host.Equals(own.Host, StringComparison.OrdinalIgnoreCase));
        MemberAnswer? here = named ?? Array.Find(atPort, one => ThisMachine.AreSame(one.Asked.Host, own.Host));

        // A minority may not have met a member that has voted. But half of the voters share one with each majority
        // that this silo's own member was part of. That lets a second voter in.
        HashSet<long> voters = [.. config.Members.Where(static one => !one.IsObserver).Select(static one => one.Id)];
        int needed = (voters.Count + (here is not null && voters.Contains(here.Asked.Id) ? 1 : 2)) / 2;
        if (members.Count(member => voters.Contains(member.Id)) < needed)
        {
            Tell(MemberPorts.TroublesOf(answers.Where(static one => one.Member is null)), Waits);
            return null;
        }

        if (here is { Member: not null })
        {
            throw new StartupException(
                $"Member {here.Asked.Id} already runs at {own.Address}. Give this silo another address or port with "
                + "--address HOST:PORT (Coord:MemberAddress).");
        }

        if (here is not null && newest.NumberOf(here.Asked.Id) is var listed
            && !members.Any(member => member.HasUsed(listed)))
        {
            return listed;
        }

        HashSet<int> used =
        [
            .. members.SelectMany(static member => member.Met.Concat(member.Removed)),
            .. answers.Select(static one => one.Asked.Id),
        ];
        if (here is null && own.Id != 0 && !used.Contains(own.Id))
        {
            await AddAsync(config, own.Id, isObserver: false, lost: null, cancelled);
            return null;
        }

        if ((FreshId(used) ?? newest.NextReturn) is not { } fresh)
        {
            Tell(
                "all 255 ids were used, and they return only from feature level 14 on; see docs/service/members.md",
                Waits);
            return null;
        }

        if (here is null)
        {
            await AddAsync(config, fresh, isObserver: true, lost: null, cancelled);
            return null;
        }

        int lost = here.Asked.Id;
        bool lacksMount = Mounts.Above(storage.Path) < members.Min(static member => member.Mounts);
        if (!Replaces || lacksMount || named is null)
        {
            string forClients = clients.Length > 0 ? clients : "PORT";
            string replace = $"{lost} {own with { Id = fresh }} --clients {forClients}";
            Tell(replace, (log, text) => DataIsMissing(log, lost, text));
        }
        else if (Array.Find(members, member => member.Heard.Contains(lost)) is { } witness)
        {
            Tell($"member {witness.Id} still hears member {lost}, whose address this silo has", Waits);
        }
        else
        {
            EnsembleMember former = config.Find(new ReplicaId((byte)lost))!;
            await AddAsync(config, fresh, former.IsObserver, former, cancelled);
        }

        return null;
    }

    // Ids grow. Only at the end of their range does this take one that was left out.
    private static int? FreshId(HashSet<int> used) =>
        Enumerable.Range(1, byte.MaxValue).Except(used).OrderBy(id => id < used.Max()).Cast<int?>().FirstOrDefault();

    // The change is conditional, so two silos never get one id. The next round shows whether it has happened.
    private async Task AddAsync(
        EnsembleConfig config, int number, bool isObserver, EnsembleMember? lost, CancellationToken cancelled)
    {
        int id = Tenures.IdOf(number).Value;
        EnsembleMember self = EnsembleMember.ParseShort(
            $"{own with { Id = id }}{(clients.Length > 0 ? ";" : "")}{clients}")!;
        IEnumerable<EnsembleMember> next = config.Members.Where(member => member != lost)
            .Append(self with { Id = number, IsObserver = isObserver });
        var options = new CoordClientOptions();
        ports.Configure(options, EntriesOf(config).Select(static entry => entry.Address));
        await using var client = new CoordClient(options);
        try
        {
            // Only a whole list may name a member without a port for clients.
            await client.ReplaceConfigAsync(next.Select(static member => $"{member}"), config.Version, cancelled);
            _hasChanged = true;
            if (lost is not null)
            {
                Replaced(logger, lost.Id, id);
            }
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NewConfigNoQuorum && lost is not null)
        {
            Tell(
                $"too few voters follow the leader, or a namespace has no majority without member {lost.Id}; if that "
                + "lasts, see `coord status`, and `coord member replace --force`", Waits);
        }
        catch (CoordException e) when (e.Code != CoordErrorCode.BadVersion)
        {
            Tell(e.Message.TrimEnd('.'), Waits);
        }
        catch (CoordException)
        {
            // Another change was faster.
        }
    }

    private void Tell(string text, Action<ILogger, string> log)
    {
        if (_told != text)
        {
            log(logger, _told = text);
        }
    }

    [LoggerMessage(522, LogLevel.Information, "This silo joins its cluster as member {Id}, at {Address}")]
    private static partial void Joins(ILogger logger, int id, string address);

    [LoggerMessage(
        523, LogLevel.Warning,
        "This silo has no data, and cannot join its cluster yet ({Reasons}). It keeps trying. Check that a majority of "
        + "the members runs, and the network to them")]
    private static partial void Waits(ILogger logger, string reasons);

    [LoggerMessage(
        524, LogLevel.Error,
        "The data directory is empty, but the cluster knows member {Id} at this address with data. If its disk is not "
        + "mounted, mount it, and this silo goes on. If the disk was wiped or lost, this silo needs a new id, and "
        + "waits until you run: coord member replace {Arguments} --key FILE")]
    private static partial void DataIsMissing(ILogger logger, int id, string arguments);

    [LoggerMessage(
        535, LogLevel.Warning,
        "The data directory is empty, but the cluster knew member {Lost} at this address with data. This silo has "
        + "replaced it as member {Id}, and gets its data from the others. The old disk is refused from now "
        + "on. Check that this directory is on a disk that lasts")]
    private static partial void Replaced(ILogger logger, long lost, int id);
}
