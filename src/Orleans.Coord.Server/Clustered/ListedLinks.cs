using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Runtime.Sockets;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Tcp;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// The root group's links. <c>Coord:Cluster</c> lists the first members with their addresses, and later changes come
/// from the group's log.
/// </summary>
internal sealed class ListedLinks(SiloDescription description, Members members, ILoggerFactory loggers)
    : IMemberLinks, IAsyncDisposable
{
    // The root, /zookeeper, and its children config and quota.
    private const int EmptyTreeZnodes = 4;

    private readonly CoordSettings _settings = description.Settings;
    private readonly CancellationTokenSource _stop = new();
    private TcpPeerTransport? _links;
    private Task _agreeing = Task.CompletedTask;

    public IReadOnlyList<ReplicaId> Voters => _settings.Join ? [] : [.. members.ById.Keys];

    public IEnumerable<Figure> Figures => _links is null ? [] : ReplicaFigures.OfLinks(_links.Counters);

    public bool? IsLinkedTo(ReplicaId member) => _links?.IsLinkedTo(member);

    public bool Hears(ReplicaId member) => _links?.Hears(member) == true;

    public ReplicaOptions Complete(ReplicaOptions options) => options with
    {
        HasGrid = description.CarriesNamespaces,
        FirstMembers = options.Voters.Count == 0 ? null : members.TextOf(options.Voters),
        Peers = members.Others(_settings.Replica),
        StaysAlone = description.Bootstrap is { ListsOnlyItself: true },
    };

    public IPeerTransport Open(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        DnsEndPoint own = members.AddressOf(_settings.Replica);
        IPAddress address = PeerSecurity.IsLoopback(own.Host)
            ? IPAddress.TryParse(own.Host, out IPAddress? given) ? given : IPAddress.Loopback
            : Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
        var keyHolders = new KeyHolders(_settings, description.Name, replica, memory) { Hears = Hears };
        var busyLinks = new StandbyThread("coord links", parks: true);
        replica.Pump.StartsWithVote = _settings.ReplaceLostMember;
        return _links = new TcpPeerTransport(
            new PeerTransportOptions
            {
                Self = _settings.Replica,
                Cluster = description.Name,
                Incarnation = memory.IncarnationOf(replica.Directory),
                Generation = replica.Directory.Generation,
                LastIndex = () => replica.Directory.Log.LastIndex.Value,
                IsOnlyVoter = replica.Pump.IsOnlyVoter,
                Founders = beginning.Founders,
                FirstTree = beginning.FirstTree,
                IsFirstRun = beginning.IsFirstRun,
                Listen = new IPEndPoint(address, own.Port),
                OpenStream = replica.Sockets.Open,
                Defer = resume => Resumption.Move(resume, busyLinks.Post),
                Peers = members.Others(_settings.Replica),
                IsUnused = () => IsUnused(replica),
                HasOnlyEmptyTree = () => Founding.HasOnlyEmptyTree(replica.Directory),
                ServeKeyHolder = keyHolders.TryServe,
                AdmitGuests = true,
                TrustNetwork = _settings.TrustNetwork,
                Tls = description.Security.Tls,
                Key = description.Security.Key,
            },
            memory,
            loggers);
    }

    /// <exception cref="StartupException">The port for members is not available.</exception>
    public void Start(ReplicaHost replica)
    {
        try
        {
            _links!.Start(replica.Pump);
            _agreeing = KeepAddressesAsync(replica, _links);
        }
        catch (BindException e)
        {
            throw new StartupException(e.Message, e);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _agreeing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_links?.DisposeAsync() ?? default);
    }

    // Waits for a turn. A replica that does not answer counts as used, which changes nothing.
    private static bool IsUnused(ReplicaHost host)
    {
        Task<bool> answer = host.Pump.AskAsync(
            static replica => replica.Machine.ZnodeCount <= EmptyTreeZnodes);
        return Task.WaitAny([answer], TimeSpan.FromSeconds(1)) == 0 && answer.IsCompletedSuccessfully && answer.Result;
    }

    // Ends when the silo stops, or its replica fails.
    private async Task KeepAddressesAsync(ReplicaHost host, TcpPeerTransport links)
    {
        // A silo that has joined a cluster has the others' addresses from the group, not from its operator.
        IEnumerable<EnsembleMember> listed = members.ById.Values.Where(
            member => !(_settings.HasCluster && _settings.Join) || member.Replica == _settings.Replica);
        var agreement = new AddressAgreement(
            _settings.Replica, listed,
            static () => (ThisMachine.Addresses.FirstOrDefault() ?? IPAddress.Loopback).ToString());
        host.PeerSettings.TakeAddresses = (member, note) => agreement.Take(member, note, Environment.TickCount64);
        while (true)
        {
            await Task.Delay(Beat.Until(TimeSpan.FromSeconds(1)), _stop.Token);
            await host.AskAsync(replica =>
            {
                EnsembleConfig config = replica.Machine.Ensemble;
                MemberNotes.SendAddresses(replica, agreement.Look(config, replica.CanServe));
                return replica.CanServe && replica.Raft.Role == RaftRole.Leader
                    && agreement.NextList(config, links.IsLinkedTo, Environment.TickCount64) is { } list
                    && replica.ChangeMembers(new ReconfigRequest(null, null, list, config.Version));
            }).WaitAsync(_stop.Token);
        }
    }
}
