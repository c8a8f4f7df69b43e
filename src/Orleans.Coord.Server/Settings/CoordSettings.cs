using System.Globalization;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server;

/// <summary>
/// The settings of section <c>Coord</c>. <see cref="SettingsLoader"/> reads them, and <c>docs/SETTINGS.md</c> lists
/// them.
/// </summary>
internal sealed class CoordSettings
{
    private const long UsualSnapshotLogBytes = 64L << 20;
    private const long LeastMemoryBytes = 2 * TreeMemory.BufferBytes;

    [Setting("The port for clients. 0 means any free port", Min = 0, Max = 65535, ZooKeeper = "clientPort")]
    public int ClientPort { get; set; } = 2181;

    [Setting(
        "The folder for the log, the snapshots and `silo.pid`. Only one silo can use it at a time",
        ZooKeeper = "dataDir")]
    public string DataDirectory { get; set; } = "data";

    [Setting(
        "The address to listen on for clients: `localhost`, `*` for all addresses, or one IP address",
        ZooKeeper = "clientPortAddress")]
    public string ClientAddress { get; set; } = "localhost";

    [Setting(
        "What connects the silos. By default `standalone` if `Members` is set, else `orleans`",
        OneOf = ["", Hosts.Orleans, Hosts.Standalone])]
    public string Host { get; set; } = "";

    [Setting("The id of this silo in its ensemble", Min = 1, Max = 255, ZooKeeper = "myid")]
    public int ReplicaId { get; set; } = 1;

    [Setting(
        "The ids of the group's first voters, `1,2,3`. A silo with another id joins as an observer. By default this "
        + "silo is alone",
        Host = Hosts.Orleans)]
    public string Voters { get; set; } = "";

    [Setting(
        "The name of the Orleans cluster. Silos and clients with another name cannot connect",
        Host = Hosts.Orleans)]
    public string ClusterId { get; set; } = "coord";

    [Setting(
        "The folder through which the silos of one machine find each other. By default `cluster` in the data folder",
        Host = Hosts.Orleans)]
    public string ClusterDirectory { get; set; } = "";

    [Setting(
        "The connection string of the PostgreSQL database through which silos on several machines find each other. "
        + "Prepare it with `./coord init-db`",
        Host = Hosts.Orleans)]
    public string Database { get; set; } = "";

    [Setting(
        "Where replicas are stored: `Disk` for the data directories, `GrainStorage` for the database in `Database`",
        OneOf = ["Disk", "GrainStorage"], Host = Hosts.Orleans)]
    public string Storage { get; set; } = "Disk";

    [Setting("The IP address at which other silos and Orleans clients reach this silo", Host = Hosts.Orleans)]
    public string SiloAddress { get; set; } = "127.0.0.1";

    [Setting("The port for other silos. 0 means any free port", Min = 0, Max = 65535, Host = Hosts.Orleans)]
    public int SiloPort { get; set; }

    [Setting(
        "The port on which this silo's replica listens for other replicas. 0 means any free port",
        Min = 0, Max = 65535, Host = Hosts.Orleans)]
    public int LinkPort { get; set; }

    [Setting("The port for Orleans clients. 0 means any free port", Min = 0, Max = 65535, Host = Hosts.Orleans)]
    public int GrainClientPort { get; set; }

    [Setting(
        "The group removes an observer when its silo has been absent for this long. The observer's id cannot be used "
        + "again. 0 means never; any other value must be at least 60000",
        Min = 0, Max = int.MaxValue, Unit = "ms", Host = Hosts.Orleans)]
    public int RemoveObserversAfterMs { get; set; }

    [Setting(
        "The first voters of an ensemble, with their addresses for each other: `1=host:2888,2=host:2888,3=host:2888`. "
        + "You can add an address for clients to each: `1=host:2888;host:2181`",
        ZooKeeper = "server.N", Host = Hosts.Standalone)]
    public string Members { get; set; } = "";

    [Setting(
        "A silo with an empty data directory waits until it is added to a running ensemble",
        Host = Hosts.Standalone)]
    public bool Join { get; set; }

    [Setting("The name of the ensemble. Members of other ensembles are refused", Host = Hosts.Standalone)]
    public string EnsembleName { get; set; } = "coord";

    [Setting(
        "The file with the key that members use to authenticate each other. It must be the same on all members. "
        + "`./coord key new FILE` creates one. Not needed with `PeerTls`")]
    public string EnsembleKeyFile { get; set; } = "";

    [Setting(
        "The key itself, instead of a file. Set it in the environment (`Coord__EnsembleKey`), never on a command line")]
    public string EnsembleKey { get; set; } = "";

    [Setting(
        "Trusts everybody who can reach the ports for members. Without this setting, a silo that has neither a key "
        + "nor TLS listens for members only on the loopback")]
    public bool TrustNetwork { get; set; }

    [Setting("After its start, the silo program prepares its code for elections and large writes")]
    public bool WarmUp { get; set; } = true;

    [Setting("Allows changes of the members while the ensemble runs", ZooKeeper = "reconfigEnabled")]
    public bool ReconfigEnabled { get; set; }

    /// <summary>TLS between members.</summary>
    public PeerTlsSettings PeerTls { get; set; } = new();

    [Setting(
        "The unit for session time-outs. Clients can get 2 to 20 ticks",
        Min = 10, Max = 3600000, Unit = "ms", ZooKeeper = "tickTime")]
    public int TickTimeMs { get; set; } = 2000;

    [Setting(
        "A follower that hears nothing from the leader for this long, or up to twice as long, stands for election. "
        + "Time in which its process did not run does not count. Must be the same on all members",
        Min = 150, Max = 60000, Unit = "ms")]
    public int ElectionTimeoutMs { get; set; } = 400;

    [Setting(
        "How often an idle leader sends heartbeats. At most a third of `ElectionTimeoutMs`. Must be the same on all "
        + "members",
        Min = 50, Max = 20000, Unit = "ms")]
    public int HeartbeatIntervalMs { get; set; } = 100;

    [Setting(
        "The shortest session time-out. 0 means 2 ticks",
        Min = 0, Max = int.MaxValue, Unit = "ms", ZooKeeper = "minSessionTimeout")]
    public int MinSessionTimeoutMs { get; set; }

    [Setting(
        "The longest session time-out. 0 means 20 ticks",
        Min = 0, Max = int.MaxValue, Unit = "ms", ZooKeeper = "maxSessionTimeout")]
    public int MaxSessionTimeoutMs { get; set; }

    [Setting(
        "When a silo has had no leader for one tick, it serves reads from its own tree to clients that accept this, "
        + "for instance `coord`",
        ZooKeeper = "readonlymode.enabled")]
    public bool ReadOnlyMode { get; set; } = true;

    [Setting("New sessions exist only on this silo until they write", ZooKeeper = "localSessionsEnabled")]
    public bool LocalSessions { get; set; }

    [Setting("Local sessions may create ephemeral znodes", ZooKeeper = "localSessionsUpgradingEnabled")]
    public bool LocalSessionsUpgrading { get; set; }

    [Setting(
        "The super user, as `user:base64(sha1(user:password))`",
        ZooKeeper = "DigestAuthenticationProvider.superDigest")]
    public string? SuperDigest { get; set; }

    [Setting(
        "Users to whom the root's access control list gives all permissions by name are administrators, like the "
        + "super user. Protect the root first: whoever may change its list can add a name")]
    public bool RootAdmins { get; set; }

    /// <summary>TLS for clients.</summary>
    public ClientTlsSettings ClientTls { get; set; } = new();

    [Setting(
        "The port of the admin server (HTTP), on the address for clients: `/commands`, `/metrics`, `/livez`, "
        + "`/readyz`. 0 means none",
        Min = 0, Max = 65535, ZooKeeper = "admin.serverPort")]
    public int AdminPort { get; set; }

    [Setting(
        "The admin server uses TLS (HTTPS), with the certificate in `ClientTls:Certificate`. `ClientTls:Only` turns "
        + "this on too")]
    public bool AdminTls { get; set; }

    [Setting(
        "The admin server requires a token or the super user's login for every request, except for probes. The file "
        + "`admin-token.read` beside the token contains a read-only token for Prometheus")]
    public bool AdminLogin { get; set; }

    [Setting("The admin server has a dashboard for browsers at `/dashboard`. It requires the admin token")]
    public bool Dashboard { get; set; }

    [Setting(
        "Host names that callers of the admin server may use, separated by commas. IP addresses, `localhost` and this "
        + "machine's name always work. `*` allows any name")]
    public string AdminHosts { get; set; } = "";

    [Setting(
        "The file with the token for changes through the admin server (`Authorization: Bearer TOKEN`). By default the "
        + "silo creates `admin-token` in the data folder")]
    public string AdminTokenFile { get; set; } = "";

    [Setting(
        "The admin server takes at most one snapshot, and restores at most one, in this time. 0 means no limit",
        Min = 0, Max = int.MaxValue, Unit = "ms", ZooKeeper = "admin.rateLimiterIntervalInMS")]
    public int AdminSnapshotIntervalMs { get; set; } = 300_000;

    [Setting(
        "The file of the audit log, which records who changed what, and which requests were refused for lack of "
        + "permission. A relative path is below the data folder. At 64 MiB the silo starts a new file, and keeps four "
        + "older ones. By default there is no audit log",
        ZooKeeper = "audit.enable")]
    public string AuditLog { get; set; } = "";

    [Setting(
        "Requests that take longer are logged, with the steps that took the time. 0 means none",
        Min = 0, Max = int.MaxValue, Unit = "ms")]
    public int SlowRequestMs { get; set; } = 1000;

    [Setting(
        "Where `./coord up` sends metrics, log and traces with OpenTelemetry's protocol, `http://collector:4317`. "
        + "Port 4317 means gRPC, any other port HTTP. By default they are not sent")]
    public string OtlpEndpoint { get; set; } = "";

    /// <summary>SASL DIGEST-MD5.</summary>
    public SaslSettings Sasl { get; set; } = new();

    [Setting(
        "Clients must authenticate with one of these schemes before they are served, `sasl,x509`. With `digest`, any "
        + "password passes",
        ZooKeeper = "enforce.auth.schemes")]
    public string RequireAuth { get; set; } = "";

    [Setting(
        "Your own authentication providers, `path/of/library.dll:Full.Type.Name`, separated by commas. Must be the "
        + "same on all members",
        ZooKeeper = "authProvider.N")]
    public string AuthProviders { get; set; } = "";

    [Setting("Allows znodes with a time to live", ZooKeeper = "extendedTypesEnabled")]
    public bool ExtendedTypes { get; set; }

    [Setting("Refuses writes beyond a hard quota", ZooKeeper = "enforceQuota")]
    public bool EnforceQuota { get; set; }

    [Setting(
        "How often the leader deletes empty containers and expired TTL znodes",
        Min = 10, Max = int.MaxValue, Unit = "ms", ZooKeeper = "znode.container.checkIntervalMs")]
    public int ContainerCheckMs { get; set; } = 60_000;

    [Setting(
        "Requests must be smaller than this. A larger one closes the connection",
        Min = 1024, Max = CoordLimits.LargestMaxFrameBytes, Unit = "bytes", ZooKeeper = "jute.maxbuffer")]
    [Limit(LimitTopic.Requests, "bytes", "The connection is closed")]
    public int MaxFrameBytes { get; set; } = CoordLimits.DefaultMaxFrameBytes;

    [Setting(
        "The largest reply. A read with a larger result gets `BADARGUMENTS`",
        Min = 1024, Max = 1 << 28, Unit = "bytes")]
    [Limit(LimitTopic.Requests, "bytes", "`BADARGUMENTS`")]
    public int MaxReplyBytes { get; set; } = 64 << 20;

    [Setting(
        "Client connections. 0 means as many as the limit on open files allows, less a reserve. A higher value has no "
        + "effect. At the limit, a new connection replaces one that has not sent anything yet. The last 1/64 is for "
        + "addresses with fewer than 16 connections",
        Min = 0, Max = int.MaxValue, ZooKeeper = "maxCnxns")]
    [Limit(LimitTopic.Clients, "", "The connection is closed at once")]
    public int MaxConnections { get; set; } = 20_000;

    [Setting(
        "Connections from one address, and at most three quarters of all. 0 means no limit",
        Min = 0, Max = int.MaxValue, ZooKeeper = "maxClientCnxns")]
    [Limit(LimitTopic.Clients, "", "The connection is closed at once")]
    public int MaxClientConnections { get; set; } = 10_000;

    [Setting(
        "Sessions of the whole group. From seven eighths of this limit on, a new session ends an old one that has lost "
        + "its connection and owns no ephemerals. If there is none, clients at an address with a sixteenth of the "
        + "limit or more get no new sessions. If a member has more local sessions than this, each ends with its "
        + "connection. 0 means no limit",
        Min = 0, Max = int.MaxValue)]
    [Limit(LimitTopic.Clients, "", "The connection is closed. A local session gets `THROTTLEDOP` for its writes")]
    public int MaxSessions { get; set; } = 120_000;

    [Setting(
        "Watches of all clients of this silo. Further ones get `THROTTLEDOP`. If a client sets its old watches again "
        + "after a reconnect, it is disconnected instead. The last eighth is for sessions with few watches: at most "
        + "1/32 of the number that is left. Clients at one address can have 31/32 of the limit",
        Min = 1, Max = 100_000_000)]
    [Limit(LimitTopic.Clients, "", "`THROTTLEDOP`, or the connection is closed")]
    public int MaxWatches { get; set; } = 1_200_000;

    [Setting("Watches of one session. Beyond this, the same happens as for `MaxWatches`", Min = 1, Max = 100_000_000)]
    [Limit(LimitTopic.Clients, "", "`THROTTLEDOP`, or the connection is closed")]
    public int MaxSessionWatches { get; set; } = 200_000;

    [Setting(
        "Memory for all watches: 250 bytes for each, plus its path. Further watchers of a path take 100 bytes, plus "
        + "the path's bytes after the first 256. Beyond this limit, the same happens as for `MaxWatches`",
        Min = 1, Max = 1L << 40, Unit = "bytes")]
    [Limit(LimitTopic.Clients, "bytes", "`THROTTLEDOP`, or the connection is closed")]
    public long MaxWatchBytes { get; set; } = 512L << 20;

    [Setting(
        "Replies and events that the clients of this silo have not read yet, in total. Above half of this limit, the "
        + "silo does not serve clients that do not read. Above the limit, it disconnects those that have left much "
        + "unread for long. From a quarter of the limit on, equal large replies may share memory. Answers to grain "
        + "calls may take as much again. 0 means no limit",
        Min = 0, Max = 1L << 40, Unit = "bytes")]
    [Limit(LimitTopic.Clients, "bytes", "Connections that have left much unread for long are closed")]
    public long MaxUnsentBytes { get; set; } = 512L << 20;

    [Setting(
        "Requests of all clients that wait to be executed. Beyond this limit, the silo reads more slowly. 0 means no "
        + "limit on their number",
        Min = 0, Max = int.MaxValue, ZooKeeper = "globalOutstandingLimit")]
    [Limit(LimitTopic.Clients, "", "Connections with 16 or more of them are not read until some are answered")]
    public int MaxOutstandingRequests { get; set; } = 65_536;

    [Setting(
        "Requests above this size count as large, for `MaxLargeRequestsBytes`. 0 means that none does",
        Min = 0, Max = int.MaxValue, Unit = "bytes", ZooKeeper = "largeRequestThreshold")]
    public int LargeRequestBytes { get; set; } = 256 << 10;

    [Setting(
        "The total size of all large requests in progress. Requests that wait for room or for their client may take "
        + "as much again. Small requests in progress may take twice as much. Above a quarter or "
        + "MaxReadAheadBytes, they are read more slowly. At least twice MaxFrameBytes",
        Min = 1, Unit = "bytes", ZooKeeper = "largeRequestMaxBytes")]
    [Limit(
        LimitTopic.Requests, "bytes",
        "Requests above an equal share wait for their turn. If too many wait, or their senders are slow, the "
        + "connection that has held the most for the longest is closed")]
    public long MaxLargeRequestsBytes { get; set; } = 256 << 20;

    [Setting("New connections per second. 0 means no limit", Min = 0, Max = 1000000, ZooKeeper = "connectionMaxTokens")]
    [Limit(LimitTopic.Clients, "", "The connection is closed. A quarter more may come from other addresses")]
    public int MaxConnectsPerSecond { get; set; }

    [Setting(
        "The four-letter words to answer, separated by commas. `*` means all, `none` means none. By default, a silo "
        + "answers ten of them if it listens only on this machine, or if all clients must show a certificate. Any "
        + "other silo answers only `srvr`, like ZooKeeper",
        ZooKeeper = "4lw.commands.whitelist")]
    public string FourLetterWords { get; set; } = "";

    [Setting(
        "The size of a log file. The silo keeps all of them open, so raise it for a tree of several gigabytes",
        Min = 1 << 20, Max = 1L << 34, Unit = "bytes")]
    public long SegmentBytes { get; set; } = 16L << 20;

    [Setting(
        "The silo takes a snapshot when the log has grown by this much, or by two thirds of the last snapshot if "
        + "that is more. Without writes, half of this is enough after 5 s, and an eighth after 35 s. A short write "
        + "that takes long counts as more. The silo lowers a larger value to 1/32 of the disk space that is "
        + "free at the start, but not below 64 MiB",
        Min = 1 << 16, Max = 1L << 40, Unit = "bytes", ZooKeeper = "snapSizeLimitInKb")]
    public long SnapshotLogBytes { get; set; } = UsualSnapshotLogBytes;

    [Setting(
        "Minimum free disk space, on top of the room for the next snapshot. Below it, the silo refuses writes, except "
        + "deletes, until there is space again (`mntr`: `zk_coord_disk_low`)",
        Min = 0, Max = 1L << 40, Unit = "bytes")]
    [Limit(LimitTopic.Disk, "bytes", "`SYSTEMERROR` for writes until there is room; for deletes only in a flood")]
    public long DiskReserveBytes { get; set; } = 64L << 20;

    [Setting(
        "The memory that the silo plans with. The default of `MaxTreeBytes` follows it, and below 6 GiB [other "
        + "limits](LIMITS.md#silos-with-little-memory) do too. 0 means all that .NET may use: three quarters of a "
        + "container's limit, or the machine's memory. A higher value has no effect. Set it if the silo shares that "
        + "memory with other programs",
        Min = 0, Max = 1L << 44, Unit = "bytes")]
    public long MemoryBytes { get; set; }

    [Setting(
        "Memory for the tree: all paths, data and access control lists, and 200 bytes for each znode, or 400 if it "
        + "has children. Above it, the silo refuses writes, except deletes (`mntr`: `zk_coord_tree_full`). 0 means "
        + "0.4 × (`MemoryBytes` − 64 MiB), which leaves room for clients, snapshots and garbage. "
        + "Members with more memory refuse writes too, once the tree is too large for a majority. "
        + "The tree never gets more than 192 GiB",
        Min = 0, Max = 1L << 40, Unit = "bytes")]
    [Limit(LimitTopic.Disk, "bytes", "`SYSTEMERROR` for writes, except deletes, until there is room")]
    public long MaxTreeBytes { get; set; }

    [Setting(
        "The highest feature level that this silo supports; see `docs/UPGRADING.md`. 0 means the newest that it knows",
        Min = 0, Max = FeatureLevels.Newest)]
    public int FeatureLevel { get; set; }

    [Setting(
        "The silo starts even if the last batch of the log is damaged. This batch may have been acknowledged. Short "
        + "form: `--accept-tail-loss`. Set it for one start only")]
    public bool AcceptTailLoss { get; set; }

    /// <summary>Backups on schedule.</summary>
    public BackupSettings Backup { get; set; } = new();

    /// <summary>Throws if a value cannot be used.</summary>
    /// <exception cref="StartupException">Names the setting, the value and what is allowed.</exception>
    public void Validate()
    {
        foreach (Setting setting in Setting.All)
        {
            object? value = setting.In(this);
            if (setting.Declared.Refuse(value) is { } allowed)
            {
                Require(false, setting.Path, Convert.ToString(value, CultureInfo.InvariantCulture), allowed);
            }
        }

        Require(
            System.Net.IPAddress.TryParse(SiloAddress, out _), nameof(SiloAddress), SiloAddress,
            "an IP address of this machine");
        Require(
            !IsInGrainStorage || Database.Length > 0, nameof(Storage), Storage,
            "Disk unless Coord:Database names the PostgreSQL database that keeps the replicas");
        Require(!string.IsNullOrWhiteSpace(ClusterId), nameof(ClusterId), ClusterId, "a name");
        Require(
            VoterIds.Distinct().Count() == VoterIds.Count && VoterIds.All(id => id.Value > 0), nameof(Voters), Voters,
            "different ids from 1 to 255, separated by commas");
        Require(
            RemoveObserversAfterMs is 0 or >= 60_000, nameof(RemoveObserversAfterMs),
            RemoveObserversAfterMs.ToString(), "0, or at least 60000: a silo that is only restarted comes back");
        Require(
            HeartbeatIntervalMs <= ElectionTimeoutMs / 3, nameof(HeartbeatIntervalMs),
            HeartbeatIntervalMs.ToString(CultureInfo.InvariantCulture),
            $"at most a third of ElectionTimeoutMs, which is {ElectionTimeoutMs}");
        Require(
            LocalSessions || !LocalSessionsUpgrading, nameof(LocalSessionsUpgrading), "true",
            "false unless LocalSessions is true");
        Require(
            !Dashboard || AdminPort > 0, nameof(Dashboard), "true",
            "false unless AdminPort is set: the admin server shows it");
        Require(
            !string.IsNullOrWhiteSpace(DataDirectory), nameof(DataDirectory), DataDirectory, "the path of a folder");
        Require(
            string.IsNullOrEmpty(SuperDigest) || SuperDigest.Contains(':', StringComparison.Ordinal),
            nameof(SuperDigest), "(hidden)", "user:base64(sha1(user:password)), as for ZooKeeper's superDigest");
        Require(
            ClientTls.Certificate.Length > 0 == (ClientTls.IsOn || AdminTls),
            "ClientTls:Certificate", ClientTls.Certificate,
            "the file of the server's certificate if ClientTls:Port, ClientTls:OnClientPort, ClientTls:Only or "
            + "AdminTls is set, and else empty");
        Require(
            string.IsNullOrEmpty(Sasl.SuperUser) || Sasl.Users.ContainsKey(Sasl.SuperUser),
            "Sasl:SuperUser", Sasl.SuperUser, "the name of a user in Sasl:Users");
        foreach ((string user, string password) in Sasl.Users)
        {
            Require(password.Length > 0, $"Sasl:Users:{user}", "", "a password that is not empty");
        }

        Require(
            !Join || !string.IsNullOrWhiteSpace(Members), nameof(Join), "true",
            "false unless Members names this silo and the members of the ensemble that it is to join");
        Require(
            EnsembleName.Length is > 0 and <= 64
            && EnsembleName.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-'),
            nameof(EnsembleName), EnsembleName, "1 to 64 of the characters A-Za-z0-9._-");
        Require(
            Backup.To.Length == 0 || !IsInGrainStorage, "Backup:To", Backup.To,
            "empty with Storage=GrainStorage: back the database up instead");
        Require(MaxTimeout >= 200, nameof(MaxSessionTimeoutMs), $"{MaxTimeout}", "0, or at least 200 milliseconds");
        Require(
            MinTimeout <= MaxTimeout, nameof(MinSessionTimeoutMs), MinTimeout.ToString(),
            $"at most MaxSessionTimeoutMs, which is {MaxTimeout}");
        ValidateSizes();
    }

    private void ValidateSizes()
    {
        Require(
            MemoryBytes is 0 or >= LeastMemoryBytes, nameof(MemoryBytes), MemoryBytes.ToString(),
            $"0, or at least {LeastMemoryBytes} bytes");
        Require(
            MaxReplyBytes >= MaxFrameBytes, nameof(MaxReplyBytes), MaxReplyBytes.ToString(),
            $"at least MaxFrameBytes, which is {MaxFrameBytes}: what was written must be readable");
        Require(
            MaxLargeRequestsBytes >= 2L * MaxFrameBytes, nameof(MaxLargeRequestsBytes), $"{MaxLargeRequestsBytes}",
            $"at least twice MaxFrameBytes, which is {MaxFrameBytes}: the largest request must have room");
        Require(
            MaxFrameBytes < SegmentBytes || !IsInGrainStorage, nameof(MaxFrameBytes), MaxFrameBytes.ToString(),
            $"less than SegmentBytes, which is {SegmentBytes}, with Storage=GrainStorage");
    }

    internal ReplicaId Replica => new((byte)ReplicaId);

    internal MemoryScale Memory =>
        new(Math.Min(MemoryBytes > 0 ? MemoryBytes : long.MaxValue, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes));

    internal long UsableTreeBytes => TreeMemory.LimitFor(MaxTreeBytes, Memory);

    // Only a snapshot makes the log shorter. If the log filled the disk first, no snapshot would ever fit.
    // While a member catches up, the log may grow to eight times this.
    internal long SnapshotLogBytesFor(long freeBytes) =>
        Math.Min(SnapshotLogBytes, Math.Max(UsualSnapshotLogBytes, freeBytes / 32));

    internal int UsableConnections => Gateway.DescriptorLimits.MaxConnections(MaxConnections);

    // Text that is not a number reads as 0, which is not an id.
    internal IReadOnlyList<ReplicaId> VoterIds => string.IsNullOrWhiteSpace(Voters)
        ? [Replica]
        : [.. Voters.Split(',').Select(id => new ReplicaId(byte.TryParse(id, out byte value) ? value : (byte)0))];

    // Whether the Orleans host links this silo's replica to others.
    internal bool IsGrouped => !string.IsNullOrWhiteSpace(Voters);

    internal bool IsInGrainStorage => Storage.Equals("GrainStorage", StringComparison.OrdinalIgnoreCase);

    internal TimeSpan? LongestAbsence =>
        RemoveObserversAfterMs == 0 ? null : TimeSpan.FromMilliseconds(RemoveObserversAfterMs);

    internal string ClusterFolder => Path.GetFullPath(
        string.IsNullOrWhiteSpace(ClusterDirectory) ? Path.Combine(DataDirectory, "cluster") : ClusterDirectory);

    internal int MinTimeout => MinSessionTimeoutMs == 0 ? checked(2 * TickTimeMs) : MinSessionTimeoutMs;

    internal int MaxTimeout => MaxSessionTimeoutMs == 0 ? checked(20 * TickTimeMs) : MaxSessionTimeoutMs;

    private static void Require(bool holds, string name, string? value, string allowed)
    {
        if (!holds)
        {
            throw new StartupException($"Setting Coord:{name} is '{value}'; it must be {allowed}.");
        }
    }
}

/// <summary>The settings of section <c>Coord:ClientTls</c>: TLS for clients.</summary>
internal sealed class ClientTlsSettings
{
    [Setting("A separate port for TLS clients. 0 means none", Min = 0, Max = 65535, ZooKeeper = "secureClientPort")]
    public int Port { get; set; }

    [Setting("`ClientPort` also accepts TLS clients", ZooKeeper = "client.portUnification")]
    public bool OnClientPort { get; set; }

    [Setting("`ClientPort` accepts only TLS clients")]
    public bool Only { get; set; }

    internal bool IsOn => Port > 0 || OnClientPort || Only;

    [Setting(
        "The file with the server's certificate and its chain: PEM, .p12 or .pfx. The silo reads it again when it "
        + "changes",
        ZooKeeper = "ssl.keyStore.location")]
    public string Certificate { get; set; } = "";

    [Setting("The PEM file with the private key. By default it is in the certificate's file")]
    public string Key { get; set; } = "";

    [Setting("The password of the private key", ZooKeeper = "ssl.keyStore.password")]
    public string Password { get; set; } = "";

    [Setting(
        "The PEM file with the authorities whose client certificates are trusted",
        ZooKeeper = "ssl.trustStore.location")]
    public string Authorities { get; set; } = "";

    [Setting(
        "Whether clients must show a certificate (`need`), may show one (`want`), or are not asked (`none`). Its "
        + "subject is the client's identity in the scheme `x509`",
        OneOf = ["none", "want", "need"], ZooKeeper = "ssl.clientAuth")]
    public string ClientAuth { get; set; } = "need";

    [Setting(
        "The silo checks client certificates with the CRL or OCSP address that they contain. It refuses a certificate "
        + "that was revoked or cannot be checked",
        ZooKeeper = "ssl.crl")]
    public bool CheckRevocation { get; set; }

    [Setting(
        "The subject of the certificate that makes its owner the super user",
        ZooKeeper = "X509AuthenticationProvider.superUser")]
    public string SuperUser { get; set; } = "";
}

/// <summary>The settings of section <c>Coord:Sasl</c>: SASL DIGEST-MD5.</summary>
internal sealed class SaslSettings
{
    [Setting("The password of the SASL DIGEST-MD5 user NAME. Without any user, SASL is off")]
    public Dictionary<string, string> Users { get; } = [];

    [Setting("The SASL user who is the super user", ZooKeeper = "superUser")]
    public string SuperUser { get; set; } = "";
}

/// <summary>The settings of section <c>Coord:PeerTls</c>: PEM files for TLS between members; empty for none.</summary>
internal sealed class PeerTlsSettings
{
    [Setting("This silo's certificate for other members, a PEM file")]
    public string CertificateFile { get; set; } = "";

    [Setting("The private key of the certificate, a PEM file. By default it is in the certificate's file")]
    public string KeyFile { get; set; } = "";

    [Setting("The PEM file with the authorities that issue the members' certificates")]
    public string CaFile { get; set; } = "";
}
