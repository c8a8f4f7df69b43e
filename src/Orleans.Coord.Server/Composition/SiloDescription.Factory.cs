using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Owner;
using Orleans.Coord.Tcp;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Composition;

// What follows from each way to run.
internal sealed partial record SiloDescription
{
    /// <summary>Describes the silo that some settings ask for.</summary>
    /// <param name="given">Checked settings.</param>
    /// <param name="environment">What the silo is part of; null for a program of its own.</param>
    /// <param name="storage">Where the data are; null for the place that the settings name.</param>
    /// <param name="database">The database that the settings name.</param>
    /// <param name="way">How the silo was started; by default as the program <c>coord</c>.</param>
    /// <exception cref="StartupException">The settings do not fit together, or a key cannot be used.</exception>
    public static SiloDescription Of(
        CoordSettings given, SiloEnvironment? environment = null, ReplicaStorage? storage = null,
        IClusterDatabase? database = null, Ways way = Ways.None)
    {
        environment ??= new();
        way = way == Ways.None ? WaysToRun.OfProgram(given) : way;
        WaysToRun.Check(way, given, environment.HasGateway);
        if (storage is null && way != Ways.AddCoord)
        {
            StoreMark.RequireSamePlace(given);
        }

        CoordSettings listed = way == Ways.Program && !given.HasList ? ClusterList.OfOne(given) : given;
        ClusterBootstrap? bootstrap =
            listed.HasList ? new(listed, environment.HasClientAddress || listed.IsLone) : null;
        CoordSettings settings = bootstrap?.Settings ?? listed;
        PeerSecurity security = SecurityOf(settings, way);
        var description = new SiloDescription
        {
            Way = way,
            Settings = way.IsIn(Ways.UseCoordCluster | Ways.KeepClustering)
                ? ForApplication(settings, environment)
                : settings,
            Environment = environment with { Key = security.KeyCertificate },
            Name = way.IsIn(Ways.NoOrleans) || Setting.Named(nameof(given.EnsembleName)).IsChanged(given)
                ? settings.EnsembleName
                : NameOf(settings.ClusterId),
            Security = security,
            Warning = security.Warning,
            Storage = way.IsIn(Ways.Store) ? null
                : storage ?? new ReplicaStorage(new NativeDisk(), Path.GetFullPath(settings.DataDirectory)),
            GrainStorage = way == Ways.ProgramWithStore ? IClusterDatabase.ProviderName : null,
            Bootstrap = bootstrap,
            Database = database,
            GrainClientAddress = ListenAddress.ForSilos(settings),
        };
        AnonymousClients.RequireChoice(description.Settings, environment.IsEmbedded);
        if (description.Storage is { Disk: NativeDisk })
        {
            LastingFolder.Require(description.Settings, environment.IsEmbedded);
        }

        return way == Ways.ProgramWithStore ? description.WithPortForKeylessClients() : description;
    }

    /// <summary>The same silo of <c>AddCoord</c>, with an Orleans of its own and no port for Orleans clients.</summary>
    /// <param name="database">Has the log and the table of silos.</param>
    /// <param name="cluster">The id of the cluster, and of its service.</param>
    /// <param name="address">Where the other silos reach this one.</param>
    /// <param name="port">Their port; 0 for <paramref name="usualPort"/>, or any free one if that is taken.</param>
    /// <param name="usualPort">0 for none.</param>
    public SiloDescription AsGuest(
        IClusterDatabase database, string cluster, IPAddress address, int port, int usualPort) => this with
        {
            Database = database,
            UsualSiloPort = usualPort,
            Settings = Settings with { ClusterId = cluster, SiloAddress = address.ToString(), SiloPort = port },
        };

    /// <summary>Makes the parts of a silo whose id is settled: the place of its log, and its Orleans.</summary>
    /// <param name="application">The application's Orleans; null if there is none.</param>
    /// <param name="loggers">For both.</param>
    /// <param name="cancelled">Ends the waiting for a database or for other silos.</param>
    public (ILogPlace Log, SiloOrleans? Orleans) NewParts(
        SiloOrleans? application, ILoggerFactory loggers, CancellationToken cancelled)
    {
        SiloOrleans? orleans = HasOwnOrleans ? new OwnOrleans(this, loggers, cancelled) : application;
        return (Storage is null ? new StoreLog(this, orleans!, loggers) : new DiskLog(this, orleans, loggers), orleans);
    }

    // A group's name has fewer characters and less room than Orleans allows for a cluster's.
    private static string NameOf(string cluster) =>
        Hello.IsClusterName(cluster)
            ? cluster
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(cluster)));

    private static CoordSettings ForApplication(CoordSettings settings, SiloEnvironment environment) => settings with
    {
        // The heap is the application's. Namespaces get only what it has given to us.
        NamespaceMemoryBytes = settings is { NamespaceMemoryBytes: 0, MemoryBytes: 0 } ? 1
            : settings.NamespaceMemoryBytes,
        ClientAddress = environment.HasGateway ? settings.ClientAddress : "localhost",
    };

    // A server without links has no port to protect. Its key only lets the key's holder log in.
    private static PeerSecurity SecurityOf(CoordSettings settings, Ways way) =>
        settings.HasMembers ? PeerSecurity.OfMembers(settings, ClusterList.Of(settings).Own!)
        : way == Ways.ProgramWithStore || PeerSecurity.IsChosen(settings)
            ? PeerSecurity.OfSilos(settings, "the ports for other silos")
        : new PeerSecurity(null, null, null);

    // These Orleans clients find the silos in the database, and do not have the key. So it cannot protect their port.
    private SiloDescription WithPortForKeylessClients()
    {
        if (Security.Key is null || PeerSecurity.IsLoopback(Settings.SiloAddress))
        {
            return this;
        }

        string aboutClients = Settings.TrustNetwork
            ? "There is no authentication on the port for Orleans clients, because Coord:TrustNetwork is set. The "
                + "ensemble's key protects only the ports for other silos. To protect all ports, set Coord:PeerTls, "
                + "and remove the key."
            : "Orleans clients can connect only at 127.0.0.1, because the ensemble's key does not protect their "
                + "port. To admit others, set Coord:PeerTls instead of the key. ZooKeeper clients are not affected.";
        return this with
        {
            GrainClientAddress = Settings.TrustNetwork ? GrainClientAddress : IPAddress.Loopback,
            Warning = $"{aboutClients} {Security.Warning}".TrimEnd(),
        };
    }
}
