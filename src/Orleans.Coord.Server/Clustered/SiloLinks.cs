using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Links this silo's replica to those of the other silos over sockets of their own. Orleans' membership says which
/// silos exist and where their replicas listen. The log says who is a member of the group. A restarted replica tells
/// the others its address when it greets them, sooner than the membership does. A replica that neither the membership
/// nor the log names is a guest, unless it is a first voter of a new group. Until the membership is known, the
/// addresses of the last run stand in for it.
/// </summary>
internal sealed partial class SiloLinks : IPeerTransport, IAsyncDisposable
{
    // How long the silos of a cluster may take to meet, once the membership names the first of them.
    private const int DiscoveryMs = 60_000;

    private static readonly TimeSpan _checkPeriod = TimeSpan.FromSeconds(5);

    private readonly CoordSettings _settings;
    private readonly TcpPeerTransport _sockets;
    private readonly PeerMemory _memory;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, LinkAddress> _addresses = [];
    private IEnumerable<ReplicaId> _members;

    // Never changed, only replaced: the sockets read it while they hold a lock of their own.
    private volatile HashSet<ReplicaId> _known;
    private IReadOnlySet<ReplicaId> _refused = new HashSet<ReplicaId>();
    private Task _watch = Task.CompletedTask;
    private long _discoveryEndMs = long.MaxValue;

    private SiloLinks(
        CoordSettings settings, PeerSecurity security, ReplicaHost replica, PeerMemory memory, Beginning beginning,
        ILoggerFactory loggers)
    {
        _settings = settings;
        _memory = memory;
        _logger = loggers.CreateLogger("Orleans.Coord.Links");
        // The first voters count as members until the log lists the members. They must not be guests, because a guest
        // loses its links when Orleans' membership names it. A follower would then lose its leader.
        _members = _known = [.. beginning.Founders];
        _sockets = new TcpPeerTransport(
            new PeerTransportOptions
            {
                Self = settings.Replica,
                Cluster = NameOf(settings.ClusterId),
                Incarnation = memory.IncarnationOf(replica.Directory),
                Generation = replica.Directory.Generation,
                LastIndex = () => replica.Directory.Log.LastIndex.Value,
                IsOnlyVoter = replica.Pump.IsOnlyVoter,
                Founders = beginning.Founders,
                ExpectedFounders = settings.VoterIds,
                FirstTree = beginning.FirstTree,
                IsFirstRun = beginning.IsFirstRun,
                IsDiscovering = () => Environment.TickCount64 < Volatile.Read(ref _discoveryEndMs),
                Tls = security.Tls,
                Key = security.Key,
                Listen = OwnAddress(),
                OpenStream = replica.Sockets.Open,
                Peers = new Dictionary<ReplicaId, DnsEndPoint>(),
                Introduced = Introduced,
                IsKnown = id => _known.Contains(id),
                ServeKeyHolder = new KeyHolders(settings, NameOf(settings.ClusterId), replica, memory).TryServe,
                AdmitGuests = true,
                TrustNetwork = settings.TrustNetwork,
            },
            memory,
            loggers);
    }

    /// <summary>The port where the others find this replica.</summary>
    public int Port => _sockets.EndPoint.Port;

    /// <summary>What the links have counted.</summary>
    public PeerCounters Counters => _sockets.Counters;

    public bool IsTrusted => _sockets.IsTrusted;

    public bool IsGuest(ReplicaId sender) => _sockets.IsGuest(sender);

    /// <summary>Whether an envelope for a member could be sent right now.</summary>
    public bool IsLinkedTo(ReplicaId member) => _sockets.IsLinkedTo(member);

    /// <summary>Starts to listen. <see cref="Follow"/> connects to the other silos.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="security">How the members authenticate each other.</param>
    /// <param name="replica">The replica, which receives the messages.</param>
    /// <param name="memory">What this member remembers about the others' data.</param>
    /// <param name="beginning">How this member's data began.</param>
    /// <param name="loggers">For the links.</param>
    /// <exception cref="StartupException">The port is not available.</exception>
    public static SiloLinks Listen(
        CoordSettings settings, PeerSecurity security, ReplicaHost replica, PeerMemory memory, Beginning beginning,
        ILoggerFactory loggers)
    {
        var links = new SiloLinks(settings, security, replica, memory, beginning, loggers);
        try
        {
            // An early greeting must wait, or it would replace the remembered addresses.
            lock (links._gate)
            {
                links._sockets.Start(replica.Pump);
                links.Announced(memory.Addresses);
            }
        }
        catch (PeerBindException e)
        {
            throw new StartupException(e.Message, e);
        }

        links._watch = links.CheckAddressesAsync();
        return links;
    }

    /// <summary>
    /// Starts to connect to the members that the cluster's membership names. Call it again when the silo joins the
    /// cluster in another attempt.
    /// </summary>
    public void Follow(ReplicaSilos silos) => _watch = Task.WhenAll(_watch, WatchAsync(silos));

    public void Blame(ReplicaId peer, string reason) => _sockets.Blame(peer, reason);

    /// <inheritdoc/>
    public void Dropped(ReplicaId peer, string reason) => _sockets.Dropped(peer, reason);

    public void Send(ReplicaId to, ReadOnlySpan<byte> envelope) => _sockets.Send(to, envelope);

    public void Flush() => _sockets.Flush();

    public void SetPeers(IReadOnlyDictionary<ReplicaId, DnsEndPoint> peers, IReadOnlySet<ReplicaId> refused)
    {
        lock (_gate)
        {
            (_members, _refused) = (peers.Keys, refused);
            Link();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watch;
        await _sockets.DisposeAsync();
        _stop.Dispose();
    }

    private async Task WatchAsync(ReplicaSilos silos)
    {
        var told = new HashSet<ReplicaId>();
        try
        {
            await foreach (IReadOnlyDictionary<ReplicaId, IPEndPoint> links in silos.LinksAsync(_stop.Token))
            {
                if (links.Count > 0 && _discoveryEndMs == long.MaxValue)
                {
                    Volatile.Write(ref _discoveryEndMs, Environment.TickCount64 + DiscoveryMs);
                }

                Announced(links);
                foreach (ReplicaId member in silos.ActiveMembers.Except(links.Keys).Where(told.Add))
                {
                    Unlinkable(_logger, member);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The silo stops.
        }
    }

    private void Announced(IReadOnlyDictionary<ReplicaId, IPEndPoint> links)
    {
        lock (_gate)
        {
            foreach ((ReplicaId id, IPEndPoint link) in links.Where(link => link.Key != _settings.Replica))
            {
                var address = new DnsEndPoint(link.Address.ToString(), link.Port);
                _addresses.TryAdd(id, new LinkAddress(address));
                // A guest with this id may be somebody else, so its link must not keep its address in use.
                _addresses[id].Announce(address, IsLinkedTo(id) && !IsGuest(id));
            }

            Link();
        }
    }

    private void Introduced(ReplicaId id, DnsEndPoint address)
    {
        lock (_gate)
        {
            if (_addresses.TryAdd(id, new LinkAddress(address)) || _addresses[id].Greet(address))
            {
                Link();
            }
        }
    }

    private async Task CheckAddressesAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            await Task.Delay(_checkPeriod, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                bool hasChanged = false;
                foreach ((ReplicaId id, LinkAddress address) in _addresses)
                {
                    hasChanged |= address.Check(IsLinkedTo(id));
                }

                if (hasChanged)
                {
                    Link();
                }
            }
        }
    }

    private void Link()
    {
        IEnumerable<ReplicaId> announced = _addresses.Keys.Where(id => _addresses[id].IsAnnounced);
        HashSet<ReplicaId> known = _known = [.. _members.Concat(announced).Except(_refused)];
        _sockets.SetPeers(
            known.Where(_addresses.ContainsKey).ToDictionary(static id => id, id => _addresses[id].Current), _refused);

        // After a restart, the log may name a member only later. So only a removal makes this forget one.
        var addresses = new Dictionary<ReplicaId, IPEndPoint> { [_settings.Replica] = _sockets.EndPoint };
        foreach (ReplicaId id in _members.Union(_memory.Addresses.Keys).Except(_refused))
        {
            if (_addresses.GetValueOrDefault(id)?.Current is { } link
                && IPAddress.TryParse(link.Host, out IPAddress? host))
            {
                addresses.TryAdd(id, new IPEndPoint(host, link.Port));
            }
        }

        _memory.NoteAddresses(addresses);
    }

    // Prefers the port of the last run, because the others remember that one.
    private IPEndPoint OwnAddress() =>
        _settings.LinkPort == 0 && _memory.Addresses.TryGetValue(_settings.Replica, out IPEndPoint? last)
        && FreePorts.IsFree(last.Port, last.Address)
            ? last
            : new IPEndPoint(ListenAddress.ForSilos(_settings), _settings.LinkPort);

    /// <summary>The name of a cluster's group. The cluster's own may be too long, or have other characters.</summary>
    public static string NameOf(string cluster) =>
        cluster.Length <= 64 && cluster.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? cluster
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(cluster)));

    [LoggerMessage(
        383, LogLevel.Warning,
        "This silo cannot connect to member {Member}, whose silo runs an older version without a port for replicas, "
        + "or lacks Coord:Voters. In the first case, stop all silos, then start all of them with this version. Their "
        + "data is kept. In the second, it serves a tree of its own. If that tree has your data, make that silo the "
        + "only first voter. Otherwise give it a new directory, and set the voters")]
    private static partial void Unlinkable(ILogger logger, ReplicaId member);
}
