using System.Globalization;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime;

/// <summary>
/// The settings of section <c>Coord</c>. <see cref="SettingsLoader"/> reads them, and
/// <c>docs/reference/settings.md</c> lists them. They never change: what follows from them goes into a copy.
/// </summary>
internal sealed partial record CoordSettings
{
    private const long UsualSnapshotLogBytes = 64L << 20;

    [Setting(
        "The port for clients. 0 means any free port. In an application, the default is that of its options",
        Min = 0, Max = 65535, ZooKeeper = "clientPort")]
    public int ClientPort { get; init; } = 2181;

    [Setting(
        "The folder for the log, the snapshots and `silo.pid`. Only one silo can use it at a time",
        ZooKeeper = "dataDir", Ways = Ways.Disks | Ways.ProgramWithStore)]
    public string DataDirectory { get; init; } = "data";

    [Setting(
        "For tests: the data may be lost. Without this, a member refuses a new `DataDirectory` that "
        + "[will not last](../service/storage.md), and a silo refuses a store that says that it does not persist, such "
        + "as PostgreSQL with `fsync = off`")]
    public bool TemporaryData { get; init; }

    [Setting(
        "The address to listen on for clients: `localhost`, `*` for all addresses, or one IP address. A member with "
        + "a `MemberAddress` of its machine listens there by default",
        ZooKeeper = "clientPortAddress")]
    public string ClientAddress { get; init; } = "localhost";

    [Setting(
        "The unit for session time-outs. Clients can get 2 to 20 ticks",
        Min = 10, Max = 3600000, Unit = "ms", ZooKeeper = "tickTime")]
    public int TickTimeMs { get; init; } = 2000;

    [Setting(
        "A follower that hears nothing from the leader for this long, or up to twice as long, stands for election. "
        + "Time in which its process did not run does not count. Must be the same on all members",
        Min = 150, Max = 60000, Unit = "ms")]
    public int ElectionTimeoutMs { get; init; } = 400;

    [Setting(
        "How often an idle leader sends heartbeats. At most a third of `ElectionTimeoutMs`. Must be the same on all "
        + "members",
        Min = 50, Max = 20000, Unit = "ms")]
    public int HeartbeatIntervalMs { get; init; } = 100;

    [Setting(
        "The shortest session time-out. 0 means 2 ticks",
        Min = 0, Max = int.MaxValue, Unit = "ms", ZooKeeper = "minSessionTimeout")]
    public int MinSessionTimeoutMs { get; init; }

    [Setting(
        "The longest session time-out. 0 means 20 ticks",
        Min = 0, Max = int.MaxValue, Unit = "ms", ZooKeeper = "maxSessionTimeout")]
    public int MaxSessionTimeoutMs { get; init; }

    [Setting(
        "When a silo has had no leader for one tick, it serves reads from its own tree to clients that accept this, "
        + "for instance `coord`",
        ZooKeeper = "readonlymode.enabled")]
    public bool ReadOnlyMode { get; init; } = true;

    [Setting("New sessions exist only on this silo until they write", ZooKeeper = "localSessionsEnabled")]
    public bool LocalSessions { get; init; }

    [Setting("Local sessions may create ephemeral znodes", ZooKeeper = "localSessionsUpgradingEnabled")]
    public bool LocalSessionsUpgrading { get; init; }

    [Setting("Allows znodes with a time to live", ZooKeeper = "extendedTypesEnabled")]
    public bool ExtendedTypes { get; init; }

    [Setting("Refuses writes beyond a hard quota", ZooKeeper = "enforceQuota")]
    public bool EnforceQuota { get; init; } = true;

    [Setting(
        "How often the leader deletes empty containers and expired TTL znodes",
        Min = 10, Max = int.MaxValue, Unit = "ms", ZooKeeper = "znode.container.checkIntervalMs")]
    public int ContainerCheckMs { get; init; } = 60_000;

    [Setting(
        "The size of a log file. The silo keeps all of them open, so raise it for a tree of several gigabytes",
        Min = 1 << 20, Max = 1L << 34, Unit = "bytes")]
    public long SegmentBytes { get; init; } = 16L << 20;

    [Setting(
        "The silo takes a snapshot when the log has grown by this much, or by two thirds of the last snapshot if "
        + "that is more. Without writes, half of this is enough after 5 s, and an eighth after 35 s. A short write "
        + "that takes long counts as more. The silo lowers a larger value to 1/32 of the disk space that is "
        + "free at the start, but not below 64 MiB",
        Min = 1 << 16, Max = 1L << 40, Unit = "bytes", ZooKeeper = "snapSizeLimitInKb")]
    public long SnapshotLogBytes { get; init; } = UsualSnapshotLogBytes;

    [Setting(
        "Minimum free disk space, on top of the room for the next snapshot. Below it, the silo refuses writes, except "
        + "deletes, until there is space again (`mntr`: `zk_coord_disk_low`)",
        Min = 0, Max = 1L << 40, Unit = "bytes")]
    [Limit(LimitTopic.Disk, "bytes", "`SYSTEMERROR` for writes until there is room; for deletes only in a flood")]
    public long DiskReserveBytes { get; init; } = 64L << 20;

    [Setting(
        "The highest feature level that this silo supports, 13 or more; see `docs/service/upgrades.md`. 0 means the "
        + "newest that it knows",
        Min = 0, Max = FeatureLevels.LogGaps)]
    public int FeatureLevel { get; init; }

    [Setting(
        "The silo starts even if the last batch of the log is damaged. This batch may have been acknowledged. Short "
        + "form: `--accept-tail-loss`. Set it for one start only")]
    public bool AcceptTailLoss { get; init; }

    /// <summary>Backups on schedule.</summary>
    public BackupSettings Backup { get; init; } = new();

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
            HeartbeatIntervalMs <= ElectionTimeoutMs / 3, nameof(HeartbeatIntervalMs),
            HeartbeatIntervalMs.ToString(CultureInfo.InvariantCulture),
            $"at most a third of ElectionTimeoutMs, which is {ElectionTimeoutMs}");
        Require(
            LocalSessions || !LocalSessionsUpgrading, nameof(LocalSessionsUpgrading), "true",
            "false unless LocalSessions is true");
        Require(
            !string.IsNullOrWhiteSpace(DataDirectory), nameof(DataDirectory), DataDirectory, "the path of a folder");
        Require(MaxTimeout >= 200, nameof(MaxSessionTimeoutMs), $"{MaxTimeout}", "0, or at least 200 milliseconds");
        Require(
            MinTimeout <= MaxTimeout, nameof(MinSessionTimeoutMs), MinTimeout.ToString(),
            $"at most MaxSessionTimeoutMs, which is {MaxTimeout}");
        Require(
            FeatureLevel is 0 or >= FeatureLevels.Floor, nameof(FeatureLevel), $"{FeatureLevel}",
            $"0, or at least {FeatureLevels.Floor}. Silos no longer write at lower levels");
        ValidateCluster();
        ValidateAccess();
        ValidateAdmin();
        ValidateSizes();
    }

    /// <summary>Shows no value, because some are secrets.</summary>
    public override string ToString() => nameof(CoordSettings);

    internal ReplicaId Replica => new((byte)ReplicaId);

    // Only a snapshot makes the log shorter. If the log filled the disk first, no snapshot would ever fit.
    // While a member catches up, the log may grow to eight times this.
    internal long SnapshotLogBytesFor(long freeBytes) =>
        Math.Min(SnapshotLogBytes, Math.Max(UsualSnapshotLogBytes, freeBytes / 32));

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
