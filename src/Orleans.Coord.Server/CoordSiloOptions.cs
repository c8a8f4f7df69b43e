using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server;

/// <summary>Options of a silo whose log is in one of the application's grain storage providers.</summary>
public sealed class CoordSiloOptions
{
    /// <summary>
    /// The name of the grain storage provider that keeps the log. It must be set. Whichever silo owns the log serves
    /// the others, so the silos need no disk, id or further port, and may come and go. See
    /// <c>docs/orleans/grain-storage.md</c>.
    /// </summary>
    public string? GrainStorage { get; set; }

    /// <summary>
    /// For development: whether that provider may be Orleans' memory storage, which loses the tree when a silo stops.
    /// </summary>
    public bool InMemory { get; set; }

    /// <summary>
    /// The port for ZooKeeper clients. 0 takes a free one. Null means none: the tree is there for grains only.
    /// </summary>
    public int? ClientPort { get; set; }

    /// <summary>Where to listen for clients: <c>localhost</c>, <c>*</c> for every address, or one IP address.</summary>
    public string ClientAddress { get; set; } = "localhost";

    /// <summary>Session time-outs are negotiated into 2 to 20 ticks.</summary>
    public TimeSpan TickTime { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// All other settings, by the names in <c>docs/reference/settings.md</c>, for instance <c>["MaxTreeBytes"]</c>.
    /// They override the properties. A setting that has no effect in such a silo is refused.
    /// </summary>
    public IDictionary<string, string?> Settings { get; } =
        new Dictionary<string, string?>(SaslUserNames.Comparer);

    /// <summary>The silo that these options ask for.</summary>
    /// <exception cref="StartupException">A value cannot be used.</exception>
    internal SiloDescription Describe()
    {
        if (string.IsNullOrWhiteSpace(GrainStorage))
        {
            throw new StartupException(
                "AddCoord keeps the log in a grain storage, but CoordSiloOptions.GrainStorage is empty. Set it to a "
                + "provider's name. If your silos have data directories, call UseCoordCluster with KeepClustering "
                + "instead: it opens those directories. See docs/start/ways.md.");
        }

        CoordSettings settings = SettingsLoader.Bind(
            [.. Settings, new("Storage", "GrainStorage")],
            SettingDefaults.InStore with
            {
                ClientPort = ClientPort ?? 0,
                ClientAddress = ClientAddress,
                TickTimeMs = CoordServerOptions.MsOf(TickTime),
                TemporaryData = InMemory,
            });
        var environment = new SiloEnvironment
        {
            IsEmbedded = true,
            HasGateway = ClientPort is not null || CoordServerOptions.ValueOf(Settings, "ClientPort") is not null,
        };
        return SiloDescription.Of(settings, environment, way: Ways.AddCoord) with { GrainStorage = GrainStorage };
    }
}
