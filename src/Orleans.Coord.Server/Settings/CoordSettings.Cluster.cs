namespace Orleans.Coord.Server;

// How silos find and trust each other.
internal sealed partial record CoordSettings
{
    [Setting(
        "What connects the silos. By default `standalone` if `Members` is set, else `orleans`",
        OneOf = ["", Hosts.Orleans, Hosts.Standalone])]
    public string Host { get; init; } = "";

    [Setting(
        "The first members of a cluster that needs no database, the same on all machines: `a.example,b.example,"
        + "c.example`. An entry may be `HOST:PORT`, with the port for members (by default 2888). Their order gives "
        + "them their ids, unless an entry is `ID=HOST`. Needs a key or `PeerTls`. Short form: `--cluster`")]
    public string Cluster { get; init; } = "";

    [Setting(
        "With `Cluster`: where the other members reach this silo, `HOST` or `HOST:PORT`. By default the silo finds its "
        + "entry by the addresses of its machine. Short form: `--address`")]
    public string MemberAddress { get; init; } = "";

    [Setting(
        "With `Cluster`: a silo that is not in the list joins as an observer, instead of reporting a mistake. For pods "
        + "that all have the same settings")]
    public bool JoinIfUnlisted { get; init; }

    [Setting(
        "With `Cluster`: a silo that starts with an empty directory under a member's name replaces that member, "
        + "instead of waiting for `coord member replace`. `UseCoordCluster` and the Helm chart turn it on")]
    public bool ReplaceLostMember { get; init; }

    [Setting("The id of this silo in its ensemble", Min = 1, Max = 255, ZooKeeper = "myid")]
    public int ReplicaId { get; init; } = 1;

    [Setting(
        "The ids of the group's first voters, `1,2,3`. A silo with another id joins as an observer. By default this "
        + "silo is alone",
        Host = Hosts.Orleans)]
    public string Voters { get; init; } = "";

    [Setting(
        "The name of the Orleans cluster. Silos and clients with another name cannot connect",
        Host = Hosts.Orleans)]
    public string ClusterId { get; init; } = "coord";

    [Setting(
        "The folder through which the silos of one machine find each other. By default `cluster` in the data folder",
        Host = Hosts.Orleans)]
    public string ClusterDirectory { get; init; } = "";

    [Setting(
        "The connection string of the PostgreSQL database through which silos on several machines find each other. "
        + "Prepare it with `./coord init-db`",
        Host = Hosts.Orleans)]
    public string Database { get; init; } = "";

    [Setting(
        "Where replicas are stored: `Disk` for the data directories, `GrainStorage` for the database in `Database`",
        OneOf = ["Disk", "GrainStorage"], Host = Hosts.Orleans)]
    public string Storage { get; init; } = "Disk";

    [Setting(
        "The IP address at which other silos and Orleans clients reach this silo. With `Cluster`, it is by default "
        + "that of the silo's entry. If the machine does not have it, a silo with a key or `PeerTls` listens on all "
        + "addresses",
        Host = Hosts.Orleans)]
    public string SiloAddress { get; init; } = "127.0.0.1";

    [Setting("The port for other silos. 0 means any free port", Min = 0, Max = 65535, Host = Hosts.Orleans)]
    public int SiloPort { get; init; }

    [Setting(
        "The port on which this silo's replica listens for other replicas. 0 means any free port",
        Min = 0, Max = 65535, Host = Hosts.Orleans)]
    public int LinkPort { get; init; }

    [Setting("The port for Orleans clients. 0 means any free port", Min = 0, Max = 65535, Host = Hosts.Orleans)]
    public int GrainClientPort { get; init; }

    [Setting(
        "The group removes an observer when its silo has been absent for this long. The observer's id cannot be used "
        + "again. 0 means never; any other value must be at least 60000",
        Min = 0, Max = int.MaxValue, Unit = "ms", Host = Hosts.Orleans)]
    public int RemoveObserversAfterMs { get; init; }

    [Setting(
        "The first voters of an ensemble, with their addresses for each other: `1=host:2888,2=host:2888,3=host:2888`. "
        + "You can add an address for clients to each: `1=host:2888;host:2181`",
        ZooKeeper = "server.N", Host = Hosts.Standalone)]
    public string Members { get; init; } = "";

    [Setting(
        "A silo with an empty data directory joins a running group instead of founding one. With `Cluster`, it asks "
        + "those members for a fresh id, and becomes an observer (short form: `--join`). With `Members`, it waits "
        + "until it is added")]
    public bool Join { get; init; }

    [Setting("The name of the ensemble. Members of other ensembles are refused", Host = Hosts.Standalone)]
    public string EnsembleName { get; init; } = "coord";

    [Setting(
        "The file with the key that members use to authenticate each other. It must be the same on all members. "
        + "`./coord key new FILE` creates one. Not needed with `PeerTls`")]
    public string EnsembleKeyFile { get; init; } = "";

    [Setting(
        "The key itself, instead of a file. Set it in the environment (`Coord__EnsembleKey`), never on a command line")]
    public string EnsembleKey { get; init; } = "";

    [Setting(
        "Trusts everybody who can reach the ports for members. Without this setting, a silo that has neither a key "
        + "nor TLS listens for members only on the loopback")]
    public bool TrustNetwork { get; init; }

    [Setting("Allows changes of the members while the ensemble runs", ZooKeeper = "reconfigEnabled")]
    public bool ReconfigEnabled { get; init; }

    /// <summary>TLS between members.</summary>
    public PeerTlsSettings PeerTls { get; init; } = new();

    // Text that is not a number reads as 0, which is not an id.
    internal IReadOnlyList<ReplicaId> VoterIds => string.IsNullOrWhiteSpace(Voters)
        ? [Replica]
        : [.. InputList.Split(Voters).DefaultIfEmpty()
            .Select(id => new ReplicaId(byte.TryParse(id, out byte value) ? value : (byte)0))];

    // Whether the Orleans host links this silo's replica to others.
    internal bool IsGrouped => !string.IsNullOrWhiteSpace(Voters);

    // Whether the members find each other by Cluster. ClusterBootstrap then derives ReplicaId, Members and Join.
    internal bool HasCluster => !string.IsNullOrWhiteSpace(Cluster);

    internal bool IsInGrainStorage => Storage.Equals("GrainStorage", StringComparison.OrdinalIgnoreCase);

    internal TimeSpan? LongestAbsence =>
        RemoveObserversAfterMs == 0 ? null : TimeSpan.FromMilliseconds(RemoveObserversAfterMs);

    internal string ClusterFolder => Path.GetFullPath(
        string.IsNullOrWhiteSpace(ClusterDirectory) ? Path.Combine(DataDirectory, "cluster") : ClusterDirectory);

    private void ValidateCluster()
    {
        Require(
            System.Net.IPAddress.TryParse(SiloAddress, out _), nameof(SiloAddress), SiloAddress, "an IP address");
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
            !Join || !string.IsNullOrWhiteSpace(Members) || HasCluster || IsGrouped, nameof(Join), "true",
            "false unless Cluster, Members or Voters names the group that this silo is to join");
        Require(HasCluster || MemberAddress.Length == 0, nameof(MemberAddress), MemberAddress, "empty without Cluster");
        Require(
            HasCluster || !JoinIfUnlisted, nameof(JoinIfUnlisted), "true",
            "false without Cluster, because this silo would serve a tree of its own");
        Require(HasCluster || !ReplaceLostMember, nameof(ReplaceLostMember), "true", "false without Cluster");
        string[] derived =
        [
            nameof(ReplicaId), nameof(Members), nameof(Voters), nameof(Database), nameof(ClusterDirectory),
            nameof(RemoveObserversAfterMs),
        ];
        if (HasCluster
            && Setting.All.FirstOrDefault(one => derived.Contains(one.Path) && one.IsChanged(this)) is { } both)
        {
            throw new StartupException(
                $"Setting Coord:{both.Path} cannot be used with Coord:Cluster, which gives each silo its id and needs "
                + "no database. Remove one of the two.");
        }

        Require(
            EnsembleName.Length is > 0 and <= 64
            && EnsembleName.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-'),
            nameof(EnsembleName), EnsembleName, "1 to 64 of the characters A-Za-z0-9._-");
    }
}

/// <summary>The settings of section <c>Coord:PeerTls</c>: PEM files for TLS between members; empty for none.</summary>
internal sealed record PeerTlsSettings
{
    [Setting("This silo's certificate for other members, a PEM file")]
    public string CertificateFile { get; init; } = "";

    [Setting("The private key of the certificate, a PEM file. By default it is in the certificate's file")]
    public string KeyFile { get; init; } = "";

    [Setting("The PEM file with the authorities that issue the members' certificates")]
    public string CaFile { get; init; } = "";
}
