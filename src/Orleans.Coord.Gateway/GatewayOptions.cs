using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Gateway;

/// <summary>Settings of the client gateway. The defaults suit a server with thousands of clients.</summary>
public sealed record GatewayOptions
{
    /// <summary>Where clients connect. Port 0 takes a free one; see <see cref="GatewayServer.EndPoint"/>.</summary>
    public IPEndPoint EndPoint { get; init; } = new(IPAddress.Any, 2181);

    /// <summary>
    /// Makes the stream of an accepted socket. The stream must own the socket. A host that polls sockets itself sets
    /// this.
    /// </summary>
    public Func<Socket, NetworkStream> OpenStream { get; init; } = static socket => new(socket, ownsSocket: true);

    /// <summary>Also listens on ::1, with the same port. It is not an error if that address is not available.</summary>
    public bool AlsoOnIPv6Loopback { get; init; }

    /// <summary>Where clients without a login may come from, besides 127.0.0.1 and ::1.</summary>
    public IReadOnlyList<IPNetwork> AnonymousNetworks { get; init; } = [];

    /// <summary>TLS for clients; null for none.</summary>
    public ClientTlsOptions? Tls { get; init; }

    /// <summary>Lets the holders of this key log in by TLS, on every port for clients; null for none.</summary>
    internal EnsembleCertificate? Key { get; init; }

    /// <summary>Where the admin server listens; null for none.</summary>
    public IPEndPoint? AdminEndPoint { get; init; }

    /// <summary>The certificate that the admin server shows; null for HTTP without TLS.</summary>
    public ClientTlsOptions? AdminTls { get; init; }

    /// <summary>Whether the admin server requires a token or a login for everything but probes.</summary>
    public bool AdminLogin { get; init; }

    /// <summary>Whether the admin server has the dashboard, at <c>/dashboard</c>.</summary>
    public bool Dashboard { get; init; }

    /// <summary>
    /// The minimum interval between two snapshots that the admin server takes, and between two that it restores
    /// (ZooKeeper's <c>admin.rateLimiterIntervalInMS</c>); zero for no limit.
    /// </summary>
    public TimeSpan AdminSnapshotInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Host names that callers of the admin server may use, besides IP addresses, <c>localhost</c> and this machine's
    /// own name; <c>*</c> for any. Other names are refused, because an attacker's web page could make its own name
    /// point here.
    /// </summary>
    public IReadOnlyList<string> AdminHosts { get; init; } = [];

    /// <summary>How many clients may wait in the kernel to be accepted.</summary>
    public int Backlog { get; init; } = 1024;

    /// <summary>The most connections at a time; 0 for no limit. Further ones are closed at once.</summary>
    public int MaxConnections { get; init; }

    /// <summary>The same for one client address (ZooKeeper's <c>maxClientCnxns</c>); 0 for no limit.</summary>
    public int MaxConnectionsPerAddress { get; init; }

    /// <summary>Frames of this many bytes or more close the connection.</summary>
    public int MaxFrameBytes { get; init; } = CoordLimits.DefaultMaxFrameBytes;

    /// <summary>
    /// While this many bytes of a connection's requests wait to be executed, nothing more is read from it. A single
    /// frame may exceed it.
    /// </summary>
    public int MaxOutstandingBytes { get; init; } = 1024 * 1024;

    /// <summary>The same limit as a number of requests.</summary>
    public int MaxOutstandingRequestsOfConnection { get; init; } = 4096;

    /// <summary>Whether to free the spare buffers of large requests soon. Large writes are slower then.</summary>
    public bool SavesMemory { get; init; }

    /// <summary>Clients that may connect in a second, or all at once after a quiet second; 0 for no limit.</summary>
    public int MaxConnectsPerSecond { get; init; }

    /// <summary>While half of this is unsent to a connection, its requests are not served.</summary>
    public int UnsentBytesToPause { get; init; } = 1024 * 1024;

    /// <summary>How long a client may take to send its first frame.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a closing connection may take to read its last replies and to close its own end.</summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long a closed connection's last bytes, or a word's long answer, may take to send.</summary>
    internal TimeSpan DrainTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The four-letter words that are answered; <c>*</c> means all.</summary>
    public IReadOnlyList<string> FourLetterWords { get; init; } =
        ["ruok", "srvr", "stat", "mntr", "conf", "cons", "envi", "isro", "wchs", "dump"];

    /// <summary>
    /// Whether a client on another machine gets only <c>srvr</c>, unless TLS has proved who it is. Such clients also
    /// reach a gateway that listens on the loopback, or nowhere, when another silo carries them here.
    /// </summary>
    internal bool KeepsWordsLocal { get; init; }
}
