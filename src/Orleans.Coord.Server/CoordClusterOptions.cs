namespace Orleans.Coord.Server;

/// <summary>Options of an Orleans cluster that keeps its membership and its state in its own silos.</summary>
public sealed class CoordClusterOptions
{
    private CoordClusterProviders? _providers;

    // The default that Providers has returned since it was last set.
    private CoordClusterProviders? _shownDefault;

    /// <summary>
    /// The first members, the same on all silos and clients: <c>a.example,b.example,c.example</c>. An entry may name
    /// its port for members, <c>a.example:2888</c>. The order gives the members their ids, so keep it.
    /// </summary>
    public string Members { get; set; } = "";

    /// <summary>The file with the cluster's key, which <c>coord key new FILE</c> creates.</summary>
    public string? KeyFile { get; set; }

    /// <summary>The key itself, instead of <see cref="KeyFile"/>: 32 random bytes in base64.</summary>
    public string? Key { get; set; }

    /// <summary>
    /// The folder of a member's log and snapshots: an absolute path on a disk that lasts. Null for a further silo: it
    /// keeps no data, does not vote, and may come and go at any time. Orleans clients ignore it.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>
    /// Where the others reach this silo, <c>HOST</c> or <c>HOST:PORT</c>. By default a member finds its entry by the
    /// addresses of its machine. Set it if several entries are on one machine.
    /// </summary>
    public string? Address { get; set; }

    /// <summary>
    /// Whether this silo is not among <see cref="Members"/>, and joins them as an observer with a fresh id. It needs a
    /// <see cref="DataDirectory"/>.
    /// </summary>
    public bool Join { get; set; }

    /// <summary>
    /// A member's port for ZooKeeper clients and for the command <c>coord</c>. 0 takes a free one. Null means none.
    /// On a network, <c>Settings["AllowAnonymous"]</c> must say who may use it without a login.
    /// </summary>
    public int? ClientPort { get; set; }

    /// <summary>
    /// Whether the application keeps its own clustering, such as Azure's or ADO.NET's, and with it its ids, endpoints
    /// and timings. Set it on all silos and Orleans clients. The key still protects Orleans' two ports. A dead silo's
    /// locks then move only after their sessions' time-outs.
    /// </summary>
    public bool KeepClustering { get; set; }

    /// <summary>
    /// Which of Orleans' providers the cluster supplies, the same on all silos. By default all, and none with
    /// <see cref="KeepClustering"/>. A provider that the application adds itself wins in any case: before or after this
    /// call, in code or in its configuration. If the tree has states or reminders that the silo would then not use, it
    /// starts only if you leave that provider out here.
    /// </summary>
    public CoordClusterProviders Providers
    {
        get => _providers ?? (_shownDefault = DefaultOfProviders).Value;

        // Configuration.Bind reads each property that the configuration lacks, and writes it back. That is no choice.
        set => (_providers, _shownDefault) = (value == _shownDefault ? null : value, null);
    }

    /// <summary>
    /// Service ids whose states and reminders in the tree are not this application's: a former id whose data it leaves
    /// behind, or another application's. A silo that has no data under its own id does not start beside any others.
    /// </summary>
    public IList<string> OtherServiceIds { get; } = [];

    /// <summary>
    /// All other settings of a member, by the names in <c>docs/reference/settings.md</c>, for instance
    /// <c>["AdminPort"]</c>. They override the properties.
    /// </summary>
    public IDictionary<string, string?> Settings { get; } =
        new Dictionary<string, string?>(SaslUserNames.Comparer);

    /// <inheritdoc cref="CoordServerOptions.Folder"/>
    internal string? Folder => CoordServerOptions.FolderOf(Settings, DataDirectory);

    /// <summary>The providers that the application itself has chosen to do without.</summary>
    internal CoordClusterProviders LeftOut => CoordClusterProviders.All & ~(_providers ?? CoordClusterProviders.All);

    internal Ways Way => KeepClustering ? Ways.KeepClustering : Ways.UseCoordCluster;

    internal bool HasGateway =>
        ClientPort is not null || CoordServerOptions.ValueOf(Settings, nameof(ClientPort)) is not null;

    private CoordClusterProviders DefaultOfProviders =>
        KeepClustering ? CoordClusterProviders.None : CoordClusterProviders.All;

    /// <summary>The same options as checked settings.</summary>
    /// <exception cref="StartupException">A value cannot be used.</exception>
    internal CoordSettings ToSettings()
    {
        if (string.IsNullOrWhiteSpace(Members))
        {
            throw new StartupException(
                "CoordClusterOptions.Members is empty. Write a.example,b.example,c.example. For one silo on a "
                + "developer's machine, call UseCoordCluster() without arguments.");
        }

        CoordSettings settings = SettingsLoader.Bind(
            Settings,
            CoordServerOptions.DefaultsFor(Folder, Settings) with
            {
                Cluster = Members,
                Join = Join,
                ReplaceLostMember = SettingDefaults.InApplication.ReplaceLostMember,
                MemberAddress = Address ?? "",
                EnsembleKeyFile = KeyFile ?? "",
                EnsembleKey = Key ?? "",
                ClientPort = ClientPort ?? 0,
            });
        WaysToRun.Check(Way, settings, HasGateway);
        return settings.Join && Folder is null
            ? throw new StartupException(
                "CoordClusterOptions.Join needs a DataDirectory. A silo without one needs no Join: it is no member.")
            : settings;
    }
}
