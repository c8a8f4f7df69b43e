using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Finds in <c>Coord:Cluster</c>, which is the same on all machines, what belongs to this one: its addresses, its id,
/// and the members that it dials. A data directory remembers its id. A silo without data asks the other members first.
/// It takes part in the <see cref="Founding"/> only if those that answer agree on the list, are empty, and have never
/// met a member with its id. Otherwise it joins them.
/// </summary>
internal sealed partial class ClusterBootstrap
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(2);

    private readonly ClusterList _list;
    private readonly MemberPorts? _ports;

    // Its id is 0 if the list only says where to join.
    private readonly ClusterEntry _own;
    private bool _founds;

    /// <summary>Finds this machine in the list.</summary>
    /// <param name="given">Checked settings with a cluster.</param>
    /// <param name="hasClientAddress">Whether the operator has chosen where to listen for clients.</param>
    /// <exception cref="StartupException">It cannot tell which entry this is, or there is no key.</exception>
    public ClusterBootstrap(CoordSettings given, bool hasClientAddress)
    {
        _list = ClusterList.Of(given);
        // Members may have no key. Such silos cannot ask each other, so only their links check how they began.
        _ports = _list.Own is null || given.ReplaceLostMember || PeerSecurity.IsChosen(given)
            ? MemberPorts.Of(given)
            : null;
        if (_list.Own is { } named)
        {
            (_own, Settings) = (named, given);
            return;
        }

        bool joins = given.Join || (given.JoinIfUnlisted && EntriesOfThisMachine(given, _list).Length == 0);
        _own = joins ? JoinerOf(given, _list) : FindOwn(given, _list);
        CoordSettings placed = WithEndpoints(given, _own.Host, Others, _own.Port == ClusterList.DefaultPort);
        bool hasOneAddress = (given.MemberAddress.Length > 0 || PeerSecurity.IsLoopback(placed.SiloAddress))
            && !ListenAddress.IsWildcard(ListenAddress.ForSilos(placed));
        Settings = placed with
        {
            Join = joins,
            ClientAddress = hasClientAddress ? given.ClientAddress
                : hasOneAddress ? placed.SiloAddress
                : SettingDefaults.OnNetwork.ClientAddress,
        };
    }

    /// <summary>The settings with this machine's addresses and ports.</summary>
    public CoordSettings Settings { get; }

    /// <summary>Orleans' providers in the tree. They use this silo's own replica as long as it serves.</summary>
    public RootGroupClustering Clustering => field ??= new(
        Ports,
        [_own with { Host = PeerSecurity.IsLoopback(_own.Host) ? _own.Host : "127.0.0.1" }, .. Others],
        prefersFirst: true);

    /// <summary>Whether this silo would found a group without asking anybody, if it had no data.</summary>
    public bool ListsOnlyItself => !Settings.Join && _list.Entries.Count == 1;

    /// <summary>Whether a new silo gets its id from the group. Otherwise it waits until an operator adds it.</summary>
    public bool AsksForId => _list.Own is null;

    /// <summary>Whether a founder with an empty directory gives up its id if <see cref="IsTakenAsync"/>.</summary>
    public bool MayStopFounding => Settings.ReplaceLostMember || AsksForId;

    private MemberPorts Ports => _ports!;

    private IEnumerable<ClusterEntry> Others => _list.Entries.Where(entry => entry.Id != _own.Id);

    private int[] Ids => [.. _list.Entries.Select(static entry => entry.Id).Order()];

    /// <summary>The settings with the address and the ports of Orleans, where the operator has chosen none.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="ownHost">This machine's name among the members; null if it has none.</param>
    /// <param name="others">The other members.</param>
    /// <param name="usesDefaultPorts">Whether this seems to be the only silo of its machine.</param>
    public static CoordSettings WithEndpoints(
        CoordSettings settings, string? ownHost, IEnumerable<ClusterEntry> others, bool usesDefaultPorts)
    {
        IPAddress address = settings.SiloAddress == new CoordSettings().SiloAddress
            ? ThisMachine.AddressFor(ownHost, others.Select(static other => other.Host))
            : IPAddress.Parse(settings.SiloAddress);
        IPAddress listening = ListenAddress.ForSilos(settings, address);
        return settings with
        {
            SiloAddress = address.ToString(),
            SiloPort = Choose(settings.SiloPort, SettingDefaults.OnNetwork.SiloPort),
            GrainClientPort = Choose(settings.GrainClientPort, SettingDefaults.OnNetwork.GrainClientPort),
        };

        int Choose(int chosen, int usual) => chosen != 0 ? chosen
            : usesDefaultPorts && !IPAddress.IsLoopback(address) && FreePorts.IsFree(usual, listening) ? usual
            : 0;
    }

    /// <summary>
    /// This silo's id, whether it comes after the founders, and the members that it dials. A joiner waits here until it
    /// has an id.
    /// </summary>
    /// <param name="name">The name of the group.</param>
    /// <param name="storage">Where its data are.</param>
    /// <param name="logger">Learns what the silo waits for.</param>
    /// <param name="cancelled">Ends the waiting.</param>
    /// <exception cref="StartupException">This silo does not belong to the cluster. The message says why.</exception>
    /// <exception cref="Replication.StorageException">The data directory cannot be read.</exception>
    public async Task<(int Id, bool Joins, Members Members)> SettleAsync(
        string name, ReplicaStorage storage, ILogger logger, CancellationToken cancelled)
    {
        if (Founding.FirstVotersOf(storage) is { } founders)
        {
            return Resume(storage, founders);
        }

        if (_ports is null || (Settings.Join && !AsksForId))
        {
            return (_own.Id, Settings.Join, MembersOf(_own.Id, Others));
        }

        _founds = !Settings.Join && await MayFoundAsync(name, cancelled);
        if (_founds)
        {
            return (_own.Id, false, MembersOf(_own.Id, Others));
        }

        // The others know a member by a real address, even if it lists itself as 0.0.0.0.
        ClusterEntry own = IPAddress.TryParse(_own.Host, out IPAddress? any) && ListenAddress.IsWildcard(any)
            ? _own with { Host = ThisMachine.AddressFor(null, Others.Select(static one => one.Host)).ToString() }
            : _own;
        var joiner = new Joiner(Ports, name, own, ClientsText, storage, logger)
        {
            Replaces = Settings.ReplaceLostMember && !ThisMachine.MayBeAnother(_own.Host, ChosenAddress(Settings).Host),
        };
        if (await joiner.JoinAsync([.. Others], cancelled) is not var (number, members))
        {
            return await SettleAsync(name, storage, logger, cancelled);
        }

        DirectoryOwner.SetTenure(storage.Path, storage.Disk, Tenures.Of(number));
        int id = Tenures.IdOf(number).Value;
        return (id, true, MembersOf(id, members));
    }

    /// <summary>
    /// Compares the list with that of each founder, once it runs. Two founders that start at the same moment have not
    /// heard each other in <see cref="SettleAsync"/>.
    /// </summary>
    public async Task CompareListsAsync(string name, ILogger logger, CancellationToken cancelled)
    {
        for (ClusterEntry[] left = _founds ? [.. Others] : []; left.Length > 0;)
        {
            await Task.Delay(_pause, cancelled);
            MemberAnswer[] answers = await Ports.AskAsync(left, cancelled);
            foreach (string difference in answers.Select(answer => DifferenceOf(answer, name)).OfType<string>())
            {
                Differs(logger, difference);
            }

            left = [.. answers.Where(static answer => answer.Member is null).Select(static answer => answer.Asked)];
        }
    }

    /// <summary>
    /// Whether the group has begun without this empty founder. A silo that has lost its disk takes itself for a founder
    /// if no member with data answers at its start. So does a new silo, if the single founder that it should join does
    /// not answer.
    /// </summary>
    public async Task<bool> IsTakenAsync(string name, ulong incarnation, CancellationToken cancelled) =>
        (await Ports.AskAsync(Others, cancelled)).Any(one => one.Member is { } other && other.Name == name
            && (Settings.ReplaceLostMember ? HasBegunWithout(other, incarnation) : Grows(other)));

    // Empty without a fixed port for clients.
    private string ClientsText
    {
        get
        {
            // Curator follows this address. A silo that is alone is often behind a container's published port.
            if (_list.Own is not null || Settings.IsLone)
            {
                return _own.Clients;
            }

            IPAddress listening = ListenAddress.Parse(Settings).Address;
            bool isOwnHost = ListenAddress.IsWildcard(listening) || Settings.SiloAddress == listening.ToString()
                || (!IPAddress.IsLoopback(listening) && ListenAddress.IsWildcard(ListenAddress.ForSilos(Settings)));
            return Settings.ClientPort == 0 ? ""
                : HostPort.Format(isOwnHost ? _own.Host : listening.ToString(), Settings.ClientPort);
        }
    }

    private static ClusterEntry JoinerOf(CoordSettings settings, ClusterList list)
    {
        (string? host, int? port) = ChosenAddress(settings);
        host ??= ThisMachine.AddressFor(null, list.Entries.Select(static entry => entry.Host)).ToString();
        return new ClusterEntry(0, host, port ?? ClusterList.PortOf(settings));
    }

    private static ClusterEntry[] EntriesOfThisMachine(CoordSettings settings, ClusterList list)
    {
        (string? host, int? port) = ChosenAddress(settings);
        ClusterEntry[] possible = [.. list.Entries.Where(entry => entry.Port == (port ?? entry.Port))];
        // A name is surer than its addresses. After a restart, the DNS may still give a pod's address to another one.
        return Array.FindAll(possible, entry => entry.Host == host) is { Length: > 0 } named ? named
            : Array.FindAll(
                possible, entry => host is null ? ThisMachine.Is(entry.Host) : ThisMachine.AreSame(host, entry.Host));
    }

    private static ClusterEntry FindOwn(CoordSettings settings, ClusterList list)
    {
        ClusterEntry[] own = EntriesOfThisMachine(settings, list);
        if (own is [var only])
        {
            return only;
        }

        const string Choose = "Name this silo's entry with --address (Coord:MemberAddress)";
        string machine = settings.MemberAddress.Length == 0
            ? $"this machine ({Dns.GetHostName()}, {string.Join<IPAddress>(", ", ThisMachine.Addresses)})"
            : $"the address {settings.MemberAddress}";
        throw new StartupException(own.Length == 0
            ? $"This silo cannot tell which member it is: no entry of {settings.Cluster} fits {machine}. {Choose}. To "
                + $"add a machine to a running cluster, use --join {list.Entries[0].Address} instead of --cluster."
            : $"This silo cannot tell which member it is: {string.Join(" and ", own.Select(one => one.Address))} fit "
                + $"{machine}. {Choose}, for instance --address {own[0].Address}.");
    }

    /// <summary>The parts of <c>Coord:MemberAddress</c> that are given.</summary>
    /// <exception cref="StartupException">It cannot be read.</exception>
    public static (string? Host, int? Port) ChosenAddress(CoordSettings settings) =>
        settings.MemberAddress.Length == 0 ? (null, null)
        : ClusterList.TryParseAddress(settings.MemberAddress.Trim(), out string host, out int? port) ? (host, port)
        : throw new StartupException(
            $"Setting Coord:MemberAddress is '{settings.MemberAddress}'; it must be HOST or HOST:PORT, where the other "
            + "members reach this one.");

    private (int Id, bool Joins, Members Members) Resume(ReplicaStorage storage, IReadOnlyList<ReplicaId> founders)
    {
        bool isFounder = founders.Count > 0;
        if (_list.Own is not null && (isFounder || Settings.Join))
        {
            // Opening the directory checks that it is this member's.
            return (_own.Id, Settings.Join, MembersOf(_own.Id, Others));
        }

        // Imported and restored data have no owner yet.
        int id = DirectoryOwner.Find(storage.Path, storage.Disk)?.Member.Value ?? _own.Id;
        if (id == 0)
        {
            throw new StartupException(
                $"{storage.Path} holds the first data of a new cluster, so this silo cannot join another one. Start "
                + "it with --cluster, or give it an empty directory.");
        }

        if (isFounder && !Settings.Join && id != _own.Id && _list.Entries.Count > 1)
        {
            throw new StartupException(
                $"The data in {storage.Path} belong to member {id}, but this machine is member {_own.Id} in the list "
                + $"{_list}. Give it its own directory, or keep the order that the cluster began with. An entry can "
                + $"also name its id: {id}={_own.Host}.");
        }

        // The log knows the members that a joiner has met, and their addresses. Once ids have returned, those in the
        // list may belong to other machines.
        bool trustsList = !Settings.Join && DirectoryOwner.TenureOf(storage.Path, storage.Disk) == 0;

        // Members that joined a single founder may have got other ids than their places in a list that was made later.
        bool isMisplaced = id != _own.Id && Ids.Contains(id);
        bool hasGrown = founders.Count == 1 && _list.Entries.Count > 1;
        return (
            id, !isFounder || Settings.Join, MembersOf(id, trustsList && !isMisplaced && !hasGrown ? Others : []));
    }

    private async Task<bool> MayFoundAsync(string name, CancellationToken cancelled)
    {
        MemberAnswer[] answers = await Ports.AskAsync(Others, cancelled);
        if (answers.Where(static one => one.HasOtherKey).ToArray() is var strangers
            && 2 * strangers.Length > _list.Entries.Count)
        {
            // If they are fewer, they may be the ones with the wrong key. The links report that.
            throw MemberPorts.OtherKey(strangers);
        }

        if (answers.Select(answer => DifferenceOf(answer, name)).OfType<string>().FirstOrDefault() is { } why)
        {
            throw new StartupException(why);
        }

        return answers.All(one => one.Member is not { } other || (other.IsEmpty && !other.HasUsed(_own.Id)));
    }

    private bool HasBegunWithout(MemberDescription other, ulong incarnation) => other.HasRetired(_own.Id)
        || (!other.IsEmpty && (_own.Id == Ids[0] || HasOtherFounders(other)))
        || other.Incarnations.GetValueOrDefault(_own.Id, incarnation) != incarnation;

    // A member with data has been restarted with this silo's list, so that its group can grow.
    private bool Grows(MemberDescription other) =>
        !other.IsEmpty && HasOtherFounders(other) && other.List == _list.ToString();

    private bool HasOtherFounders(MemberDescription other) =>
        other.Founders.Length > 0 && !other.Founders.Order().SequenceEqual(Ids);

    private string? DifferenceOf(MemberAnswer answer, string name)
    {
        if (answer.Member is not { } other)
        {
            return null;
        }

        string address = answer.Asked.Address;
        string advice = other.ListsOnlyItself
            ? Joiner.HowToGrow(address)
            : !AsksForId
            ? "Use the same Coord:Members on all first members. To add this silo to a cluster that runs, set "
                + "Coord:Join=true, and run `coord member add`."
            : "Use the same list, in the same order, on all first members. To add this machine to a cluster that "
                + $"runs, use --join {address} instead.";
        // A member with data and the same list has been restarted with it, so that its group can grow.
        bool grows = AsksForId && other.List.Length > 0 && !other.IsEmpty;
        return Joiner.OtherCluster(answer, name)
            ?? (_list.Own is null && other.List.Length > 0 && other.List != _list.ToString()
                ? $"The list of members differs: {address} has {other.List}, but this silo has {_list}. {advice}"
                : HasOtherFounders(other) && !grows
                ? $"The data of {address} began with the members {string.Join(',', other.Founders)}, so this silo "
                    + $"cannot found a cluster of {string.Join(',', Ids)} with it. {advice}"
                : null);
    }

    private Members MembersOf(int id, IEnumerable<ClusterEntry> others) => new(
        others.Where(other => other.Id != id).Select(static other => other.ToMember(other.Clients))
            .Append((_own with { Id = id }).ToMember(ClientsText)));

    [LoggerMessage(
        521, LogLevel.Error, "Two members do not agree on their cluster. Stop the one that is wrong. {Difference}")]
    private static partial void Differs(ILogger logger, string difference);
}
