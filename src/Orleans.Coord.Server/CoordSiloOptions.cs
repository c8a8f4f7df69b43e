using Orleans.Coord.Server.Composition;
using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server;

/// <summary>Options of the replica in an application's own Orleans silo.</summary>
public sealed class CoordSiloOptions
{
    /// <summary>
    /// The folder of the log and the snapshots. One silo owns it at a time. Null keeps everything in memory. If such a
    /// silo restarts, its group refuses it, because it has lost what it had promised.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>
    /// The name of one of the silo's grain storage providers. The log is then kept there, and whichever silo owns it
    /// serves the others. So the silos need no disk, id or further port, and may come and go. This also adds a
    /// <see cref="Client.CoordDataSource"/>, and leaves the silo's name and Orleans' timings alone. See
    /// <c>docs/GRAIN-STORAGE.md</c>.
    /// </summary>
    public string? GrainStorage { get; set; }

    /// <summary>This silo's id in the group, from 1 to 255. The silo's name is made from it.</summary>
    public int ReplicaId { get; set; } = 1;

    /// <summary>
    /// The ids of the group's first voters, the same on all silos. Empty for a silo whose replica is alone. A silo with
    /// another id joins as an observer by itself.
    /// </summary>
    public IList<int> Voters { get; } = [];

    /// <summary>
    /// The port for ZooKeeper clients. 0 takes a free one. Null means none: the tree is there for grains only.
    /// </summary>
    public int? ClientPort { get; set; }

    /// <summary>Where to listen for clients: <c>localhost</c>, <c>*</c> for every address, or one IP address.</summary>
    public string ClientAddress { get; set; } = "localhost";

    /// <summary>The IP address on which this replica listens for those of other silos.</summary>
    public string LinkAddress { get; set; } = "127.0.0.1";

    /// <summary>The port on which this replica listens for those of other silos; 0 takes a free one.</summary>
    public int LinkPort { get; set; }

    /// <summary>Session time-outs are negotiated into 2 to 20 ticks.</summary>
    public TimeSpan TickTime { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Whether Orleans declares a silo dead after about eight seconds of silence, as in the silo program. Timings
    /// that the application has set stay in any case. False keeps Orleans' defaults for the others too.
    /// </summary>
    public bool UseMembershipTimings { get; set; } = true;

    /// <summary>
    /// All other settings, by the names in <c>docs/SETTINGS.md</c>, for instance <c>["PeerTls:CertificateFile"]</c>.
    /// They override the properties. Settings for how Orleans' silos find each other belong to the application, and are
    /// refused.
    /// </summary>
    public IDictionary<string, string?> Settings { get; } =
        new Dictionary<string, string?>(SaslUserNames.Comparer);

    /// <inheritdoc cref="CoordServerOptions.Folder"/>
    internal string? Folder => CoordServerOptions.FolderOf(Settings, DataDirectory);

    internal bool HasGateway =>
        ClientPort is not null || CoordServerOptions.ValueOf(Settings, "ClientPort") is not null;

    /// <summary>The silo that these options ask for.</summary>
    /// <exception cref="StartupException">A value cannot be used.</exception>
    internal SiloDescription Describe()
    {
        RefuseSettingsWithoutEffect(Settings, HasGateway);
        if (CoordServerOptions.ValueOf(Settings, "Cluster") is not null)
        {
            throw new StartupException("Setting Cluster has no effect with AddCoord. Call UseCoordCluster instead.");
        }

        if (Folder is null
            && Array.Find(["Zone", "NamespaceMemoryBytes", "NamespacePortOffset", "HealAfterMs"], Settings.ContainsKey)
                is { } ofGrid)
        {
            throw new StartupException(
                $"Setting {ofGrid} is for namespaces, and a silo without a DataDirectory carries none.");
        }

        CoordSettings settings = SettingsLoader.Bind(
        [
            new("Host", Hosts.Orleans),
            new("ClientPort", CoordServerOptions.Text(ClientPort ?? 0)),
            new("ClientAddress", ClientAddress),
            new("ReplicaId", CoordServerOptions.Text(ReplicaId)),
            new("Voters", string.Join(',', Voters)),
            new("SiloAddress", LinkAddress),
            new("LinkPort", CoordServerOptions.Text(LinkPort)),
            new("TickTimeMs", CoordServerOptions.Text(TickTime.TotalMilliseconds)),
            .. CoordServerOptions.SizesOf(Folder, Settings),
            .. Settings,
        ]);
        if (!settings.IsGrouped && PeerSecurity.IsChosen(settings))
        {
            throw new StartupException(
                "PeerTls and the ensemble's key protect the links between replicas, and this replica has no Voters. "
                + "To protect Orleans' own ports, call UseTls on the silo.");
        }

        return SiloDescription.Of(
            settings, new SiloEnvironment { IsEmbedded = true, HasGateway = HasGateway },
            Folder is null ? CoordServerOptions.InMemory(new MemoryDisk()) : null);
    }

    /// <exception cref="StartupException">A setting would do nothing in an application's silo.</exception>
    internal static void RefuseSettingsWithoutEffect(IDictionary<string, string?> settings, bool hasGateway)
    {
        string[] refused = [.. settings.Keys.Intersect(
            ["Host", "ClusterId", "ClusterDirectory", "Database", "Storage", "SiloPort", "GrainClientPort"],
            StringComparer.OrdinalIgnoreCase)];
        if (refused.Length > 0)
        {
            throw new StartupException(
                $"Setting {refused[0]} belongs to the silo program. An application configures this in Orleans itself.");
        }

        if (!hasGateway && Array.Find(["AdminPort", "ClientTls:Port"], IsOpen) is { } port)
        {
            throw new StartupException($"Setting {port} has no effect without ClientPort. Set both, or neither.");
        }

        bool IsOpen(string name) => CoordServerOptions.ValueOf(settings, name) is not (null or "0");
    }
}
