namespace Orleans.Coord.Runtime;

// How silos find and trust each other.
internal sealed partial record CoordSettings
{
    [Setting(
        "`standalone` leaves Orleans out, and with it grains and namespaces. By default `standalone` if `Members` is "
        + "set, else `orleans`",
        OneOf = ["", Hosts.Orleans, Hosts.Standalone], Ways = Ways.Programs)]
    public string Host { get; init; } = "";

    [Setting(
        "The first members of a cluster, the same on all machines: `a.example,b.example,c.example`. An entry may be "
        + "`HOST:PORT`, with the port for members (by default 2888). Their order gives them their ids, unless an "
        + "entry is `ID=HOST`. Needs a key or `PeerTls`. Short form: `--cluster`",
        Ways = Ways.Disks)]
    public string Cluster { get; init; } = "";

    [Setting(
        "With `Cluster`: where the other members reach this silo, `HOST` or `HOST:PORT`. By default the silo finds its "
        + "entry by the addresses of its machine. Short form: `--address`",
        Ways = Ways.Disks)]
    public string MemberAddress { get; init; } = "";

    [Setting(
        "With `Cluster`: a silo that is not in the list joins as an observer, instead of reporting a mistake. For pods "
        + "that all have the same settings",
        Ways = Ways.Disks)]
    public bool JoinIfUnlisted { get; init; }

    [Setting(
        "A silo that starts with an empty directory under a member's name replaces that member, instead of waiting "
        + "for `coord member replace`. The Helm chart turns it on",
        Ways = Ways.Disks)]
    public bool ReplaceLostMember { get; init; }

    [Setting(
        "The id of this silo in `Members`, or of a silo that is alone",
        Min = 1, Max = 255, ZooKeeper = "myid", Ways = Ways.Program | Ways.NoOrleans)]
    public int ReplicaId { get; init; } = 1;

    [Setting(
        "The name of the Orleans cluster. Silos and clients with another name cannot connect",
        Ways = Ways.OwnOrleans)]
    public string ClusterId { get; init; } = "coord";

    [Setting(
        "The connection string of the PostgreSQL database that keeps the log, and in which the silos find each "
        + "other. Prepare it with `./coord init-db`",
        Ways = Ways.ProgramWithStore)]
    public string Database { get; init; } = "";

    [Setting(
        "Where the log is: `Disk` for the members' data directories, `GrainStorage` for the database in `Database`",
        OneOf = ["Disk", "GrainStorage"], Ways = Ways.Store)]
    public string Storage { get; init; } = "Disk";

    [Setting(
        "A file from `coord snapshot save`. A new log in a store takes its tree from that file. A store with "
        + "another log is refused",
        Ways = Ways.Store)]
    public string ImportSnapshot { get; init; } = "";

    [Setting(
        "The IP address at which other silos and Orleans clients reach this silo. With `Cluster`, it is by default "
        + "that of the silo's entry. If the machine does not have it, a silo with a key or `PeerTls` listens on all "
        + "addresses",
        Ways = Ways.OwnOrleans | Ways.UseCoordCluster)]
    public string SiloAddress { get; init; } = "127.0.0.1";

    [Setting(
        "The port for other silos. 0 means any free port, but a `Cluster` first tries its default if the silo's port "
        + "for members is 2888",
        Min = 0, Max = 65535, Ways = Ways.OwnOrleans)]
    public int SiloPort { get; init; }

    [Setting(
        "The port for members, where `Cluster` names none. 0 means 2888. A silo that is alone takes any free port if "
        + "2888 is in use",
        Min = 0, Max = 65535, Ways = Ways.Disks)]
    public int LinkPort { get; init; }

    [Setting(
        "The port for Orleans clients. 0 means the same as for `SiloPort`",
        Min = 0, Max = 65535, Ways = Ways.OwnOrleans)]
    public int GrainClientPort { get; init; }

    [Setting(
        "`Cluster` as `zoo.cfg` spells it, with `ReplicaId` for this silo: `1=host:2888,2=host:2888,3=host:2888`. You "
        + "can add an address for clients to each: `1=host:2888;host:2181`",
        ZooKeeper = "server.N", Ways = Ways.NoOrleans)]
    public string Members { get; init; } = "";

    [Setting(
        "A silo with an empty data directory joins a running group instead of founding one. With `Cluster`, it asks "
        + "those members for a fresh id, and becomes an observer (short form: `--join`). With `Members`, it waits "
        + "until it is added",
        Ways = Ways.Disks)]
    public bool Join { get; init; }

    [Setting("The name of the ensemble. Members of other ensembles are refused")]
    public string EnsembleName { get; init; } = "coord";

    [Setting(
        "The file with the key that members use to authenticate each other. It must be the same on all members. "
        + "`./coord key new FILE` creates one. Not needed with `PeerTls`. A silo that is alone makes "
        + "`ensemble.key` in its data folder",
        Ways = Ways.Disks | Ways.ProgramWithStore)]
    public string EnsembleKeyFile { get; init; } = "";

    [Setting(
        "The key itself, instead of a file. Set it in the environment (`Coord__EnsembleKey`), never on a command line",
        Ways = Ways.Disks | Ways.ProgramWithStore)]
    public string EnsembleKey { get; init; } = "";

    [Setting(
        "Trusts everybody who can reach the ports for members. Without this setting, a silo that has neither a key "
        + "nor TLS listens for members only on the loopback",
        Ways = Ways.Disks | Ways.ProgramWithStore)]
    public bool TrustNetwork { get; init; }

    [Setting("Allows changes of the members while the ensemble runs", ZooKeeper = "reconfigEnabled", Ways = Ways.Disks)]
    public bool ReconfigEnabled { get; init; }

    /// <summary>TLS between members.</summary>
    public PeerTlsSettings PeerTls { get; init; } = new();

    // ClusterBootstrap derives ReplicaId, Members and Join from the list.
    internal bool HasCluster => !string.IsNullOrWhiteSpace(Cluster);

    internal bool HasMembers => !string.IsNullOrWhiteSpace(Members);

    // Whether the members are named, in either spelling.
    internal bool HasList => HasCluster || HasMembers;

    // Whether the user named no members, so that Cluster is a list of one from ClusterList.OfOne.
    internal bool IsLone { get; init; }

    internal bool IsInStore => Storage.Equals("GrainStorage", StringComparison.OrdinalIgnoreCase);

    private void ValidateCluster()
    {
        Require(
            System.Net.IPAddress.TryParse(SiloAddress, out _), nameof(SiloAddress), SiloAddress, "an IP address");
        Require(!string.IsNullOrWhiteSpace(ClusterId), nameof(ClusterId), ClusterId, "a name");
        Require(
            !Join || HasList, nameof(Join), "true",
            "false unless Cluster or Members names the group that this silo is to join");
        Require(HasCluster || MemberAddress.Length == 0, nameof(MemberAddress), MemberAddress, "empty without Cluster");
        Require(
            HasCluster || !JoinIfUnlisted, nameof(JoinIfUnlisted), "true",
            "false without Cluster, because this silo would serve a tree of its own");
        Require(HasList || !ReplaceLostMember, nameof(ReplaceLostMember), "true", "false without Cluster");
        string[] derived = [nameof(ReplicaId), nameof(Members)];
        if (HasCluster
            && Setting.All.FirstOrDefault(one => derived.Contains(one.Path) && one.IsChanged(this)) is { } both)
        {
            throw new StartupException(
                $"Setting Coord:{both.Path} cannot be used with Coord:Cluster, which gives each silo its id. "
                + "Remove one of the two.");
        }

        Require(
            Tcp.Hello.IsClusterName(EnsembleName), nameof(EnsembleName), EnsembleName,
            "1 to 64 of the characters A-Za-z0-9._-");
    }
}

/// <summary>The settings of section <c>Coord:PeerTls</c>: PEM files for TLS between members; empty for none.</summary>
internal sealed record PeerTlsSettings
{
    [Setting("This silo's certificate for other members, a PEM file", Ways = Ways.Disks | Ways.ProgramWithStore)]
    public string CertificateFile { get; init; } = "";

    [Setting(
        "The private key of the certificate, a PEM file. By default it is in the certificate's file",
        Ways = Ways.Disks | Ways.ProgramWithStore)]
    public string KeyFile { get; init; } = "";

    [Setting(
        "The PEM file with the authorities that issue the members' certificates",
        Ways = Ways.Disks | Ways.ProgramWithStore)]
    public string CaFile { get; init; } = "";

    [Setting(
        "Further names that make a certificate a silo's, separated by commas: `d.example,*.coord.example`. The hosts "
        + "in `Cluster` or `Members`, and the first name in this silo's own certificate, always do. `*` means every "
        + "server certificate of the authority")]
    public string Names { get; init; } = "";
}
