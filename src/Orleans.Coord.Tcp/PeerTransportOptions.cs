using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace Orleans.Coord.Tcp;

/// <summary>Settings of a member's links to the others. The defaults suit a local network.</summary>
public sealed record PeerTransportOptions
{
    /// <summary>Who this member is.</summary>
    public required ReplicaId Self { get; init; }

    /// <summary>
    /// The ensemble's name: up to 64 letters, digits, dots, dashes and underscores. This member refuses members of
    /// other ensembles.
    /// </summary>
    public required string Cluster { get; init; }

    /// <summary>This member's incarnation, drawn when its data directory was made. Never 0.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>How often this member's data directory was opened, including this time. 0 if unknown.</summary>
    public long Generation { get; init; }

    /// <summary>Returns the newest entry that this member has on disk. The transport's threads call it.</summary>
    public Func<long> LastIndex { get; init; } = () => 0;

    /// <summary>Whether this member's log names no other voter. Any thread may call it.</summary>
    public Func<bool> IsOnlyVoter { get; init; } = static () => false;

    /// <summary>
    /// The voters that this member's ensemble began with. Empty for a member that joined later. If either side runs for
    /// the first time, a member that began with other voters is refused.
    /// </summary>
    public IReadOnlyList<ReplicaId> Founders { get; init; } = [];

    /// <summary>
    /// The mark of the imported or restored tree that this member began with; 0 if it began empty. Two of the
    /// <see cref="Founders"/> that began with different trees never link.
    /// </summary>
    public ulong FirstTree { get; init; }

    /// <summary>Whether this member's data directory was empty when it started this time.</summary>
    public bool IsFirstRun { get; init; }

    /// <summary>Where the other members connect. Port 0 takes a free one.</summary>
    public required IPEndPoint Listen { get; init; }

    /// <summary>
    /// Makes the stream of an accepted socket. The stream must own the socket. A host that polls sockets itself sets
    /// this.
    /// </summary>
    public Func<Socket, NetworkStream> OpenStream { get; init; } = static socket => new(socket, ownsSocket: true);

    /// <summary>Goes on reading a busy link on another thread. A host that must not need the pool sets this.</summary>
    public Action<IThreadPoolWorkItem> Defer { get; init; } = ToPool;

    /// <summary>
    /// The other members' addresses at the start, until <see cref="TcpPeerTransport.SetPeers"/> gives others. Each
    /// attempt to connect looks the names up again.
    /// </summary>
    public required IReadOnlyDictionary<ReplicaId, DnsEndPoint> Peers { get; init; }

    /// <summary>
    /// Whether to link a member that is not among the peers, at the address that it names: it may have been added while
    /// this member was away. Members refused by <see cref="TcpPeerTransport.SetPeers"/> are never linked.
    /// </summary>
    public bool AdmitGuests { get; init; }

    /// <summary>Whether the operator has declared that only members can reach the port.</summary>
    public bool TrustNetwork { get; init; }

    /// <summary>Mutual TLS; null for none.</summary>
    public PeerCertificates? Tls { get; init; }

    /// <summary>
    /// The ensemble's key, from which members derive their TLS certificate; null for none. Without a key and
    /// <see cref="Tls"/>, anybody who reaches the port can pose as a member.
    /// </summary>
    public EnsembleKey? Key { get; init; }

    /// <summary>The size of the largest envelope, in bytes. A larger one closes its link.</summary>
    public int MaxEnvelopeBytes { get; init; } = CoordLimits.MaxLinkFrameBytes;

    /// <summary>
    /// While more bytes than this wait for a member, new envelopes for it are dropped. One envelope may always wait.
    /// </summary>
    public int MaxQueueBytes { get; init; } = CoordLimits.MaxLinkQueueBytes;

    /// <summary>
    /// The most connections that have not identified themselves yet. A further one closes the oldest connection of the
    /// address that has most of them, so nobody can keep the members out.
    /// </summary>
    public int MaxStrangers { get; init; } = CoordLimits.MaxStrangers;

    /// <summary>How often an idle link carries a heartbeat, in each direction.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long a link may stay silent before it is closed. Counted in heartbeats that this member was able to send, so
    /// its own pauses do not count against the others.
    /// </summary>
    public TimeSpan SilenceTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The time limit for connecting to one address, including TLS and greeting.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Offered each accepted connection that has passed TLS. It returns null to leave it to the links, or else a task
    /// that serves it. The token is cancelled when the transport stops.
    /// </summary>
    internal Func<SslStream, IPEndPoint, CancellationToken, Task?>? ServeKeyHolder { get; init; }

    /// <summary>Whether this member's tree has no znode of any client. It may wait for a moment.</summary>
    internal Func<bool> IsUnused { get; init; } = static () => false;

    /// <summary>Whether this member has written the empty tree of a new group, and waits to be elected.</summary>
    internal Func<bool> HasOnlyEmptyTree { get; init; } = static () => false;

    /// <summary>Finds a host's addresses. Tests replace it.</summary>
    internal Func<string, Task<IPAddress[]>> Resolve { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>The first wait before connecting again. Each failure doubles it.</summary>
    public TimeSpan MinReconnectDelay { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The longest wait before connecting again.</summary>
    public TimeSpan MaxReconnectDelay { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a transport that stops waits until its last envelopes are taken.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The most members that are linked before they are known here. Further ones are refused.</summary>
    public int MaxGuests { get; init; } = CoordLimits.MaxGuests;

    /// <summary>After this time, a guest that cannot be reached and has not connected again is forgotten.</summary>
    public TimeSpan GuestTimeout { get; init; } = TimeSpan.FromSeconds(60);

    internal int SilentTicks => Math.Max(2, (int)Math.Ceiling(SilenceTimeout / HeartbeatInterval));

    internal static void ToPool(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, false);

    internal void Validate()
    {
        Require(Self != ReplicaId.None, "a member's id is 1 to 255");
        Require(Hello.IsClusterName(Cluster), $"'{Cluster}' cannot be an ensemble's name: use 1 to 64 of A-Za-z0-9._-");
        Require(Incarnation != 0, "the incarnation must not be 0");
        Require(Tls is null || Key is null, "TLS and an ensemble key are set; one of them is enough");
        Require(!Peers.ContainsKey(Self) && !Peers.ContainsKey(ReplicaId.None), "the peers are the other members only");
        Require(MaxEnvelopeBytes is > 0 and <= 1 << 30, "an envelope's limit is 1 byte to 1 GiB");
        Require(MaxQueueBytes is > 0 and <= 1 << 30, "a queue's limit is 1 byte to 1 GiB");
        Require(HeartbeatInterval > TimeSpan.Zero, "the interval of heartbeats must be above 0");
        Require(HandshakeTimeout > TimeSpan.Zero, "the time to connect must be above 0");
        Require(
            MinReconnectDelay > TimeSpan.Zero && MaxReconnectDelay >= MinReconnectDelay,
            "the waits before connecting again must be above 0, the longest no shorter than the first");
    }

    private static void Require(bool condition, string sentence)
    {
        if (!condition)
        {
            throw new ArgumentException($"Cannot link the members: {sentence}.");
        }
    }
}
