namespace Orleans.Coord.Server.Owner;

/// <summary>The settings of a silo whose log is in the application's grain storage.</summary>
internal static class OwnerSettings
{
    // A new owner reads the snapshot and the log after it while the holders' sessions run out. So all of it is small.
    private const long LogBytes = 2 << 20;
    private const long TreeBytes = 16 << 20;

    // These are about disks, other members, namespaces, or a port that only the owner could open.
    private static readonly string[] _withoutEffect =
    [
        "DataDirectory", "ReplicaId", "Voters", "Members", "Cluster", "Join", "LinkPort", "EnsembleKey",
        "EnsembleKeyFile", "PeerTls", "Zone", "NamespaceMemoryBytes", "NamespacePortOffset", "HealAfterMs", "Backup",
        "AdminPort",
    ];

    /// <summary>Checks the options, and adds the defaults of this mode.</summary>
    /// <exception cref="StartupException">A value cannot be used.</exception>
    public static CoordSettings Of(CoordSiloOptions options)
    {
        if (string.IsNullOrWhiteSpace(options.GrainStorage))
        {
            throw new StartupException("CoordSiloOptions.GrainStorage is empty. Set it to a grain storage's name.");
        }

        string? unused = options.DataDirectory is not null ? nameof(options.DataDirectory)
            : options.Voters.Count > 0 ? nameof(options.Voters)
            : options.ReplicaId != 1 ? nameof(options.ReplicaId)
            : options.LinkPort != 0 ? nameof(options.LinkPort)
            : options.Settings.Keys.FirstOrDefault(
                static key => _withoutEffect.Contains(key.Split(':')[0], StringComparer.OrdinalIgnoreCase));
        if (unused is not null)
        {
            throw new StartupException(
                $"{unused} has no effect with GrainStorage: the silos then share one log in that store, and have no "
                + "disks, ids, namespaces, backups or admin port. Remove one of the two.");
        }

        CoordSiloOptions.RefuseSettingsWithoutEffect(options.Settings, options.HasGateway);
        CoordSettings settings = SettingsLoader.Bind(
        [
            new("Host", Hosts.Standalone),
            new("ClientPort", CoordServerOptions.Text(options.ClientPort ?? 0)),
            new("ClientAddress", options.ClientAddress),
            new("TickTimeMs", CoordServerOptions.Text(options.TickTime.TotalMilliseconds)),
            new("SegmentBytes", CoordServerOptions.Text(LogBytes)),
            new("SnapshotLogBytes", CoordServerOptions.Text(LogBytes)),
            new("MaxTreeBytes", CoordServerOptions.Text(TreeBytes)),
            new("DiskReserveBytes", "0"),
            .. options.Settings,
        ]);
        return settings.MaxFrameBytes < settings.SegmentBytes ? settings : throw new StartupException(
            $"Setting MaxFrameBytes is {settings.MaxFrameBytes}. With GrainStorage it must be less than SegmentBytes, "
            + $"which is {settings.SegmentBytes}.");
    }
}
