using System.Net;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>
/// A host for each member, in a network namespace of its own, on one bridge where this program sits too. Cuts are
/// routes that swallow packets, and touch only the links between members.
/// </summary>
/// <remarks>Needs network and mount namespaces of our own: <c>chaos.py</c> starts us in them.</remarks>
internal sealed class NamespaceNetwork : Network
{
    /// <summary>The port of the default tree's links.</summary>
    public const int PeerPort = 2888;

    /// <summary>The port on which Orleans' silos call each other.</summary>
    public const int SiloPort = 11111;

    private const int ClientPort = 2181;
    private readonly Lock _gate = new();
    private readonly HashSet<int> _filtering = [];
    private readonly HashSet<(int From, int To)> _cuts = [];
    private readonly int _hosts;

    /// <summary>Builds the hosts 1 to <paramref name="hosts"/>.</summary>
    /// <exception cref="LabException">The namespaces are not permitted here.</exception>
    public NamespaceNetwork(int hosts)
    {
        _hosts = hosts;
        Shell.Run("ip link set lo up");
        Shell.Run("mount -t tmpfs tmpfs /run");
        Shell.Run("ip link add bridge type bridge");
        Shell.Run($"ip addr add {Address(254)}/24 dev bridge");
        Shell.Run("ip link set bridge up");
        for (int host = 1; host <= hosts; host++)
        {
            Shell.Run($"ip netns add {Name(host)}");
            Shell.Run($"ip link add cable{host} type veth peer name eth0 netns {Name(host)}");
            Shell.Run($"ip link set cable{host} master bridge up");
            Shell.Run($"ip -n {Name(host)} addr add {Address(host)}/24 dev eth0");
            Shell.Run($"ip -n {Name(host)} link set eth0 up");
            Shell.Run($"ip -n {Name(host)} link set lo up");
        }
    }

    /// <summary>The name of a host's network namespace.</summary>
    public static string Name(int host) => $"host{host}";

    public override (string Host, int Port) ClientAddress(int member) => (Address(member), ClientPort);

    public override IReadOnlyList<string> Launcher(int member) => ["ip", "netns", "exec", Name(member), "dotnet"];

    public override (string ClientHost, string Members) Settings(int member) =>
        ("*", List(_hosts, id => $"{Address(id)}:{PeerPort}"));

    public override void Cut(int from, int to)
    {
        lock (_gate)
        {
            if (from != to && _cuts.Add((from, to)))
            {
                Shell.Run($"ip -n {Name(from)} route add blackhole {Address(to)}/32");
            }
        }
    }

    public override void Heal()
    {
        foreach ((int from, int to) in _cuts)
        {
            Shell.Run($"ip -n {Name(from)} route del blackhole {Address(to)}/32");
        }

        _cuts.Clear();
    }

    /// <summary>Lets the first hosts connect to none of each other's ports, except that for clients.</summary>
    public static void ClosePorts(int silos)
    {
        for (int host = 1; host <= silos; host++)
        {
            Shell.Run(
            [
                "ip", "netns", "exec", Name(host), "nft",
                "add table ip closed; add chain ip closed in { type filter hook input priority 0; }; "
                    + $"add rule ip closed in iif eth0 ip saddr {Address(1)}-{Address(silos)} tcp flags == syn "
                    + $"tcp dport != {ClientPort} drop",
            ]);
        }
    }

    /// <summary>The established connections that other silos have opened to a port.</summary>
    public IReadOnlyList<Connection> ConnectionsTo(int port) =>
    [
        .. from server in Enumerable.Range(1, _hosts)
           from line in Shell.Run($"ip netns exec {Name(server)} ss -Htn state established sport = :{port}")
               .Split('\n', StringSplitOptions.RemoveEmptyEntries)
           let peer = IPEndPoint.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[3])
           let client = (int)peer.Address.GetAddressBytes()[^1]
           where client != server && client <= _hosts && !IPAddress.IsLoopback(peer.Address.MapToIPv4())
           orderby server, client
           select new Connection(client, peer.Port, server, port),
    ];

    /// <summary>
    /// Loses one connection, as a firewall does that has forgotten it. New connections pass. <see cref="Heal"/> does
    /// not bring it back.
    /// </summary>
    /// <param name="connection">The connection.</param>
    /// <param name="resets">Whether its packets are answered with a reset. If not, they vanish.</param>
    public void Lose(Connection connection, bool resets)
    {
        Filter(connection.Server, connection.ServerPort, connection.Client, connection.ClientPort);
        Filter(connection.Client, connection.ClientPort, connection.Server, connection.ServerPort);

        void Filter(int host, int port, int peer, int peerPort)
        {
            lock (_gate)
            {
                _filtering.Add(host);
                Shell.Run(
                [
                    "ip", "netns", "exec", Name(host), "nft",
                    "add table ip lost; add chain ip lost in { type filter hook input priority 0; }; "
                        + $"add rule ip lost in ip saddr {Address(peer)} tcp sport {peerPort} tcp dport {port} "
                        + (resets ? "reject with tcp reset" : "drop"),
                ]);
            }
        }
    }

    /// <summary>Frees the ports of the lost connections, once the silos have shown that they do without them.</summary>
    public void ForgetLosses()
    {
        foreach (int host in _filtering)
        {
            Shell.Run($"ip netns exec {Name(host)} nft delete table ip lost");
        }

        _filtering.Clear();
    }

    private static string Address(int host) => $"10.77.0.{host}";
}

/// <summary>A TCP connection between the hosts of two silos.</summary>
internal sealed record Connection(int Client, int ClientPort, int Server, int ServerPort)
{
    public bool Touches(int silo) => Client == silo || Server == silo;

    public override string ToString() => $"from {Client}:{ClientPort} to {Server}:{ServerPort}";
}
