namespace Orleans.Coord.Runtime;

// What a silo does for namespaces.
internal sealed partial record CoordSettings
{
    // A namespace may have one connection for so much of its memory, and this many sessions for each connection.
    private const long BytesPerConnection = 40 << 10;
    private const int SessionsPerConnection = 6;

    [Setting(
        "The name of the silo's rack or availability zone. The members of a namespace go to different zones",
        Ways = Ways.Grid)]
    public string Zone { get; init; } = "";

    [Setting(
        "The most of `MemoryBytes` that this silo gives to the members of namespaces, in total. It gives less if the "
        + "default tree needs the rest. 0 means half, and 1 keeps all new members away. With `UseCoordCluster`, 0 "
        + "means none unless you set `MemoryBytes`",
        Min = 0, Max = 1L << 44, Unit = "bytes", Ways = Ways.Grid)]
    public long NamespaceMemoryBytes { get; init; }

    [Setting(
        "The silo adds this to the port of each namespace, so that several silos can share a machine. -1 means 0, or "
        + "`ReplicaId` − 1 if `ClientAddress` is `localhost` or `127.0.0.1`",
        Min = -1, Max = 1000, Ways = Ways.Grid)]
    public int NamespacePortOffset { get; init; } = -1;

    [Setting(
        "When a silo has been gone for this long, other silos rebuild its members of namespaces. Allow enough time "
        + "for a restart",
        Min = 1000, Max = int.MaxValue, Unit = "ms", Ways = Ways.Grid)]
    public int HealAfterMs { get; init; } = 300_000;

    /// <summary>Whether these are the settings of a member of a namespace, from <see cref="ForNamespace"/>.</summary>
    internal bool IsOfNamespace { get; init; }

    /// <summary>The bytes for the old and the new state together, during a restore.</summary>
    internal long RestoreBytes => IsOfNamespace ? 2 * UsableTreeBytes : TreeMemory.RestoreLimitFor(Memory);

    internal long OfferedMemoryBytes => NamespaceMemoryBytes > 0 ? NamespaceMemoryBytes : Memory.Bytes / 2;

    internal int PortOffset => NamespacePortOffset >= 0 ? NamespacePortOffset
        : ClientAddress is "localhost" or "127.0.0.1" ? ReplicaId - 1
        : 0;

    // Without any of these, the operator has not asked the silo to tell its clients apart.
    internal bool HasLogins => !string.IsNullOrEmpty(SuperDigest) || RootAdmins || RequireAuth.Length > 0
        || Sasl.Users.Count > 0 || AuthProviders.Length > 0 || ClientTls.IsOn || Kerberos.IsOn;

    /// <summary>The settings of a namespace on this silo: the silo's own, with its port and its memory.</summary>
    /// <param name="port">The namespace's port.</param>
    /// <param name="memoryBytes">The memory of each member.</param>
    internal CoordSettings ForNamespace(int port, long memoryBytes)
    {
        CoordSettings copy = this with
        {
            ClientPort = port == 0 ? 0 : port + PortOffset,
            // A namespace has one port, which takes TLS too.
            ClientTls = ClientTls with { Port = 0, OnClientPort = ClientTls.IsOn && !ClientTls.Only },
            AdminPort = 0,
            AdminTls = false,
            Dashboard = false,
            ReconfigEnabled = false,
            // Each member writes its own, in its data directory.
            AuditLog = Path.GetFileName(AuditLog),
            MemoryBytes = memoryBytes,
            MaxTreeBytes = 0,
            IsOfNamespace = true,
            IsLone = false,
            // Namespaces refuse writes before the default tree does, which the silos need in order to start.
            DiskReserveBytes = 2 * DiskReserveBytes,
        };
        copy = MemoryDefaults.Fit(copy, static _ => false);
        // Those defaults stop shrinking at what a whole silo needs. The budgets for requests and replies may stay, as
        // caps: their memory is the silo's.
        long connections = memoryBytes / BytesPerConnection;
        return copy with
        {
            MaxTreeBytes = Math.Max(copy.UsableTreeBytes, copy.Memory.Bytes / 3),
            MaxConnections = (int)Math.Min(copy.MaxConnections, connections),
            MaxSessions = (int)Math.Min(copy.MaxSessions, SessionsPerConnection * connections),
            MaxWatchBytes = Math.Min(copy.MaxWatchBytes, memoryBytes / 4),
            SegmentBytes = Math.Min(SegmentBytes, Math.Max(1, memoryBytes >> 22) << 20),
            SnapshotLogBytes = Math.Min(SnapshotLogBytes, 2 * memoryBytes),
        };
    }
}
