using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// Links the members of a namespace through their <see cref="INamespaceReplicaGrain"/>s. It finds members by their ids
/// alone, so the members may change at any time.
/// </summary>
/// <param name="self">This member.</param>
/// <param name="loggers">Makes the logger <c>Orleans.Coord.Links</c>.</param>
public sealed class GrainPeerTransport(ReplicaId self, ILoggerFactory loggers) : IPeerTransport
{
    private const int MaxBlamed = 256;

    private readonly ILogger _logger = loggers.CreateLogger(LinkLog.Category);
    private readonly PeerLink?[] _links = new PeerLink?[byte.MaxValue + 1];
    private readonly List<PeerLink> _used = [];
    private readonly Dictionary<(ReplicaId Peer, string Reason), bool> _blamed = [];
    private volatile IReadOnlySet<ReplicaId> _refused = new HashSet<ReplicaId>();
    private volatile Func<ReplicaId, PeerLink>? _connect;
    private SiloConnections? _connections;
    private long _drops;

    /// <summary>How often there was no room for messages to or from another member.</summary>
    public long Drops => Volatile.Read(ref _drops);

    /// <summary>The key of a member's grain, or null while its silo is not active.</summary>
    internal Func<ReplicaId, long?> KeyOf { get; init; } = static _ => null;

    /// <summary>The links that carry the heartbeats of all namespaces; null if each link carries its own.</summary>
    internal HeartbeatLinks? Heartbeats { get; init; }

    /// <summary>Starts linking. Anything sent before is dropped.</summary>
    /// <param name="silo">The services of this member's silo, which has joined its cluster.</param>
    /// <param name="data">This member's data.</param>
    /// <param name="local">Is told about members that cannot be reached, and takes what replies carry.</param>
    public void Start(IServiceProvider silo, PeerIdentity data, LocalReplica local)
    {
        var grains = silo.GetRequiredService<IGrainFactory>();
        var silos = silo.GetRequiredService<ReplicaSilos>();
        _connections = silo.GetRequiredService<SiloConnections>();
        _connections.Gone += SiloEnded;
        _connect = peer => new PeerLink(
            (self, data), peer, grains, silos, KeyOf, local, Dropped, _logger)
        {
            Heartbeats = Heartbeats,
        };
    }

    /// <summary>The link to a member; null if nothing was sent to it yet.</summary>
    internal PeerLink? LinkTo(ReplicaId peer) => Volatile.Read(ref _links[peer.Value]);

    /// <summary>Whether the group has removed a member. Nothing is sent to it or taken from it.</summary>
    public bool IsRefused(ReplicaId peer) => _refused.Contains(peer);

    /// <inheritdoc/>
    public void SetPeers(IReadOnlyDictionary<ReplicaId, DnsEndPoint> peers, IReadOnlySet<ReplicaId> refused) =>
        _refused = refused;

    /// <inheritdoc/>
    public void Blame(ReplicaId peer, string reason)
    {
        // There is no connection to close, so an impossible message is ignored and logged once.
        if (_blamed.TryAdd((peer, reason), true))
        {
            LinkLog.Untrue(_logger, peer, reason);
        }

        if (_blamed.Count > MaxBlamed)
        {
            _blamed.Clear();
        }
    }

    /// <inheritdoc/>
    public void Dropped(ReplicaId peer, string reason)
    {
        Interlocked.Increment(ref _drops);
        LinkLog.NoRoom(_logger, peer, reason);
    }

    /// <inheritdoc/>
    public void Send(ReplicaId to, ReadOnlySpan<byte> envelope)
    {
        Invariant.Check(to != self && to != ReplicaId.None && envelope.Length > 0);
        if (_refused.Contains(to))
        {
            return;
        }

        if (_links[to.Value] is not { } link)
        {
            if (_connect is not { } connect)
            {
                return;
            }

            _links[to.Value] = link = connect(to);
            _used.Add(link);
        }

        link.Send(envelope);
    }

    /// <inheritdoc/>
    public void Flush()
    {
        foreach (PeerLink link in _used)
        {
            link.Flush();
        }
    }

    /// <summary>Drops what is queued and sends nothing more. Called only after the replica's last turn.</summary>
    public void Stop()
    {
        _connections?.Gone -= SiloEnded;
        foreach (PeerLink link in _used)
        {
            link.Stop();
        }
    }

    private void SiloEnded(IPEndPoint silo)
    {
        foreach (PeerLink? link in _links)
        {
            link?.SiloEnded(silo);
        }
    }
}
