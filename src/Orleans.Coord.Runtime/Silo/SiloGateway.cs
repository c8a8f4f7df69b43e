using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Admin;
using Orleans.Coord.Runtime.Dashboard;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>Makes a silo's gateway from its settings: what clients, operators and monitors connect to.</summary>
internal static class SiloGateway
{
    /// <summary>The gateway, which does not listen yet.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="environment">What the silo is part of.</param>
    /// <param name="links">The replica's links, for their counters; null if it has none.</param>
    /// <param name="replica">The silo's replica.</param>
    /// <param name="snapshots">Takes and restores snapshots; null for a server that cannot.</param>
    /// <param name="folder">The silo's own folder; null if it has none.</param>
    public static GatewayServer Create(
        CoordSettings settings, SiloEnvironment environment, IMemberLinks? links, ReplicaHost replica,
        SnapshotAdmin? snapshots, string? folder)
    {
        return new GatewayServer(
            OptionsOf(settings, ListenAddress.Parse(settings)) with
            {
                OpenStream = replica.Sockets.Open,
                Key = environment.Key,
            },
            replica.Pump, replica.Loggers, new ReplicaReport(replica, settings, environment, links), snapshots,
            AdminAuthority.Of(settings, folder, () => replica), SiloDashboard.Of(new ReplicaTreeReader(replica.Pump)))
        {
            Namespaces = () => replica.Namespaces,
        };
    }

    /// <summary>A gateway that passes its connections on to a replica elsewhere. It does not listen yet.</summary>
    public static GatewayServer CreateCarrier(
        CoordSettings settings, ICoordFrontend carrier, IMovingReplica replica, IAdminAuthority authority,
        SiloEnvironment environment, ILoggerFactory loggers) => new(
        OptionsOf(settings, ListenAddress.Parse(settings)) with { Key = environment.Key }, carrier, loggers, replica,
        authority: authority);

    /// <summary>Waits until a gateway has opened a port.</summary>
    /// <exception cref="StartupException">The port is not available.</exception>
    public static async Task BindAsync(Task binding)
    {
        try
        {
            await binding;
        }
        catch (BindException e)
        {
            throw new StartupException(e.Message, e);
        }
    }

    private static GatewayOptions OptionsOf(CoordSettings settings, IPEndPoint listenOn) => new()
    {
        EndPoint = listenOn,
        AnonymousNetworks = AnonymousClients.NetworksOf(settings),
        MaxConnections = settings.UsableConnections,
        AdminHosts = Authentication.Split(settings.AdminHosts),
        Dashboard = settings.Dashboard,
        AdminSnapshotInterval = TimeSpan.FromMilliseconds(settings.AdminSnapshotIntervalMs),
        AdminEndPoint = settings.AdminPort == 0 ? null : new IPEndPoint(listenOn.Address, settings.AdminPort),
        AdminTls = ClientTls.OfAdmin(settings, listenOn.Address),
        AdminLogin = settings.AdminLogin,
        Tls = ClientTls.OptionsOf(settings.ClientTls, listenOn.Address),
        AlsoOnIPv6Loopback = settings.ClientAddress == "localhost",
        MaxFrameBytes = settings.MaxFrameBytes,
        SavesMemory = settings.Memory.IsSmall,
        MaxConnectsPerSecond = settings.MaxConnectsPerSecond,
        MaxConnectionsPerAddress = PerAddress(settings),
        FourLetterWords = FourLetterWordsOf(settings, listenOn),
        KeepsWordsLocal = settings.FourLetterWords.Length == 0,
    };

    /// <summary>One address never gets all connections, even if there are few descriptors.</summary>
    public static int PerAddress(CoordSettings settings) => settings.MaxClientConnections == 0
        ? 0
        : Math.Min(settings.MaxClientConnections, Math.Max(1, (int)(settings.UsableConnections * 3L / 4)));

    // Strangers learn only as much as from ZooKeeper. A client with a certificate is not a stranger.
    private static IReadOnlyList<string> FourLetterWordsOf(CoordSettings settings, IPEndPoint listenOn) =>
        settings.FourLetterWords == "none" ? []
        : settings.FourLetterWords.Length > 0 ? Authentication.Split(settings.FourLetterWords)
        : IPAddress.IsLoopback(listenOn.Address) || settings.ClientTls is { Only: true, ClientAuth: "need" }
            ? new GatewayOptions().FourLetterWords
        : ["srvr"];
}
