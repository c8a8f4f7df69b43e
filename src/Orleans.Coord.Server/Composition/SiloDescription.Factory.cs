using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Composition;

// The one place that tells the modes apart.
internal sealed partial record SiloDescription
{
    // Whether other silos may join this one's Orleans cluster, or it theirs.
    private bool MayHaveCompany => Owner == OrleansOwner.Application || Settings.IsGrouped || Settings.HasCluster
        || Database is not null || !string.IsNullOrWhiteSpace(Settings.ClusterDirectory);

    /// <summary>Describes the silo that some settings ask for.</summary>
    /// <param name="given">Checked settings.</param>
    /// <param name="environment">What the silo is part of; null for a program of its own.</param>
    /// <param name="storage">Where the data are; null for the place that the settings name.</param>
    /// <param name="database">The database that the settings name.</param>
    /// <exception cref="StartupException">The settings do not fit together, or a key cannot be used.</exception>
    public static SiloDescription Of(
        CoordSettings given, SiloEnvironment? environment = null, ReplicaStorage? storage = null,
        IClusterDatabase? database = null)
    {
        environment ??= new();
        OrleansOwner owner = Hosts.Choose(given) == Hosts.Standalone ? OrleansOwner.None
            : environment.IsEmbedded ? OrleansOwner.Application
            : OrleansOwner.Silo;
        ClusterBootstrap? bootstrap = given.HasCluster ? new(given, environment.HasClientAddress) : null;
        CoordSettings settings = bootstrap?.Settings ?? given;
        Members? members = Members.Parse(settings);
        var description = new SiloDescription
        {
            Settings = owner == OrleansOwner.Application ? ForApplication(settings, environment) : settings,
            Environment = environment,
            Owner = owner,
            Name = owner == OrleansOwner.None || Setting.Named(nameof(given.EnsembleName)).IsChanged(given)
                ? settings.EnsembleName
                : SiloLinks.NameOf(settings.ClusterId),
            Security = SecurityOf(settings, owner, members),
            Storage = settings.IsInGrainStorage ? null
                : storage ?? new ReplicaStorage(new NativeDisk(), Path.GetFullPath(settings.DataDirectory)),
            Bootstrap = bootstrap,
            Members = members,
            Database = database,
        };
        return description.WithPorts() with { Unused = [.. description.FindUnused(given)] };
    }

    /// <summary>Makes the parts of a silo whose id is settled: its links, and its Orleans if it has one.</summary>
    /// <param name="application">The application's Orleans; null if there is none.</param>
    /// <param name="loggers">For both.</param>
    /// <param name="cancelled">Ends the waiting for a database or for other silos.</param>
    public (MemberLinks Links, SiloOrleans? Orleans) NewParts(
        SiloOrleans? application, ILoggerFactory loggers, CancellationToken cancelled)
    {
        OwnOrleans? own = Owner == OrleansOwner.Silo ? new(this, loggers, cancelled) : null;
        MemberLinks links = Members is not null ? new ListedLinks(this, Members, loggers)
            : Storage is null ? new StoredReplicas(this, own!, loggers)
            : Owner != OrleansOwner.None && MayHaveCompany ? new VoterLinks(this, loggers)
            : new MemberLinks();
        return (links, own ?? application);
    }

    private static CoordSettings ForApplication(CoordSettings settings, SiloEnvironment environment) => settings with
    {
        // The silo's name contains this port, so the port must be known before anything listens.
        LinkPort = settings.IsGrouped && settings.LinkPort == 0 ? FreePorts.Find() : settings.LinkPort,
        // The heap is the application's. Namespaces get only what it has given to us.
        NamespaceMemoryBytes = settings is { NamespaceMemoryBytes: 0, MemoryBytes: 0 } ? 1
            : settings.NamespaceMemoryBytes,
        ClientAddress = environment.HasGateway ? settings.ClientAddress : "localhost",
    };

    private static PeerSecurity SecurityOf(CoordSettings settings, OrleansOwner owner, Members? members) =>
        members is not null ? PeerSecurity.OfMembers(settings, members.AddressOf(settings.Replica))
        : owner == OrleansOwner.Silo ? PeerSecurity.OfSilos(settings, "the ports for other silos")
        : settings.IsGrouped || settings.HasCluster ? PeerSecurity.OfSilos(settings, "the port for the other replicas")
        : new PeerSecurity(null, null, null);

    private SiloDescription WithPorts()
    {
        if (Owner != OrleansOwner.Silo)
        {
            return this with { Warning = Security.Warning };
        }

        // Only the Orleans clients of Coord:Cluster have the key. Elsewhere it cannot protect their port.
        bool isOnLoopback = PeerSecurity.IsLoopback(Settings.SiloAddress);
        bool isUnprotected = Security.Key is not null && !isOnLoopback && !Settings.HasCluster;
        string aboutClients = Settings.TrustNetwork
            ? "There is no authentication on the port for Orleans clients, because Coord:TrustNetwork is set. The "
                + "ensemble's key protects only the ports for other silos. To protect all ports, set Coord:PeerTls, "
                + "and remove the key."
            : "Orleans clients can connect only at 127.0.0.1, because the ensemble's key does not protect their "
                + "port. To admit others, set Coord:PeerTls instead of the key. ZooKeeper clients are not affected.";
        return this with
        {
            GrainClientAddress =
                isUnprotected && !Settings.TrustNetwork ? IPAddress.Loopback : ListenAddress.ForSilos(Settings),
            Warning = !MayHaveCompany && isOnLoopback ? null
                : isUnprotected ? $"{aboutClients} {Security.Warning}".TrimEnd()
                : Security.Warning,
        };
    }

    // A setting that names a group is refused where it has no effect, because the silo would serve alone beside that
    // group. These do no such harm, and released programs have them.
    private IEnumerable<(string Name, string Reason)> FindUnused(CoordSettings given)
    {
        bool hasLinks = given.IsGrouped || given.HasCluster || Members is not null;
        const string NoLinks = "This silo has no other members: neither Cluster, Members nor Voters is set.";
        (bool Applies, string Reason, string[] Names)[] rules =
        [
            (
                !hasLinks && Owner != OrleansOwner.Silo, NoLinks,
                ["EnsembleKey", "EnsembleKeyFile", "PeerTls", "TrustNetwork", "SiloAddress"]),
            (!hasLinks, NoLinks, ["LinkPort", "RemoveObserversAfterMs"]),
            (Database is not null, "The silos find each other in Coord:Database.", ["ClusterDirectory"]),
            (
                Storage is null, "With Storage=GrainStorage, a silo has no namespaces and no port for replicas.",
                ["Zone", "NamespaceMemoryBytes", "NamespacePortOffset", "HealAfterMs", "LinkPort"]),
            (
                Environment.IsEmbedded, "Only the program coord exports. Configure OpenTelemetry in the application.",
                ["OtlpEndpoint"]),
            (
                !Environment.HasGateway, "This silo has no ClientPort.",
                ["ClientAddress", "ClientTls", "FourLetterWords", "MaxConnectsPerSecond"]),
        ];
        return (from rule in rules
                where rule.Applies
                from setting in Setting.All
                where rule.Names.Contains(setting.Path.Split(':')[0]) && setting.IsChanged(given)
                select (setting.Path, rule.Reason)).DistinctBy(static unused => unused.Path);
    }
}
