namespace Orleans.Coord.Server;

// What a silo does for namespaces.
internal sealed partial record CoordSettings
{
    [Setting(
        "The name of the silo's rack or availability zone. The members of a namespace go to different zones",
        Host = Hosts.Orleans)]
    public string Zone { get; init; } = "";

    [Setting(
        "The most of `MemoryBytes` that this silo gives to the members of namespaces, in total. It gives less if the "
        + "default tree needs the rest. 0 means half, and 1 keeps all new members away",
        Min = 0, Max = 1L << 44, Unit = "bytes", Host = Hosts.Orleans)]
    public long NamespaceMemoryBytes { get; init; }

    [Setting(
        "The silo adds this to the port of each namespace, so that several silos can share a machine. -1 means 0, or "
        + "`ReplicaId` − 1 if `ClientAddress` is `localhost` or `127.0.0.1`",
        Min = -1, Max = 1000, Host = Hosts.Orleans)]
    public int NamespacePortOffset { get; init; } = -1;

    [Setting(
        "When a silo has been gone for this long, other silos rebuild its members of namespaces. Allow enough time "
        + "for a restart",
        Min = 1000, Max = int.MaxValue, Unit = "ms", Host = Hosts.Orleans)]
    public int HealAfterMs { get; init; } = 300_000;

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
            ClientPort = port + PortOffset,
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
        };
        MemoryDefaults.Apply(copy, static _ => false);
        return copy;
    }
}
