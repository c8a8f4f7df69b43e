namespace Orleans.Coord.Server;

// What a silo does for namespaces.
internal sealed partial class CoordSettings
{
    [Setting(
        "The name of the silo's rack or availability zone. The members of a namespace go to different zones",
        Host = Hosts.Orleans)]
    public string Zone { get; set; } = "";

    [Setting(
        "The most of `MemoryBytes` that this silo gives to the members of namespaces, in total. It gives less if the "
        + "default tree needs the rest. 0 means half, and 1 keeps all new members away",
        Min = 0, Max = 1L << 44, Unit = "bytes", Host = Hosts.Orleans)]
    public long NamespaceMemoryBytes { get; set; }

    [Setting(
        "The silo adds this to the port of each namespace, so that several silos can share a machine. -1 means 0, or "
        + "`ReplicaId` − 1 if `ClientAddress` is `localhost` or `127.0.0.1`",
        Min = -1, Max = 1000, Host = Hosts.Orleans)]
    public int NamespacePortOffset { get; set; } = -1;

    [Setting(
        "When a silo has been gone for this long, other silos rebuild its members of namespaces. Allow enough time "
        + "for a restart",
        Min = 1000, Max = int.MaxValue, Unit = "ms", Host = Hosts.Orleans)]
    public int HealAfterMs { get; set; } = 300_000;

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
        var copy = (CoordSettings)MemberwiseClone();
        copy.ClientPort = port + PortOffset;
        (copy.ClientTls, copy.Backup) = (CopyOf(ClientTls), CopyOf(Backup));
        // A namespace has one port, which takes TLS too.
        (copy.ClientTls.Port, copy.ClientTls.OnClientPort) = (0, ClientTls.IsOn && !ClientTls.Only);
        (copy.AdminPort, copy.AdminTls, copy.Dashboard, copy.ReconfigEnabled) = (0, false, false, false);
        // Each member writes its own, in its data directory.
        copy.AuditLog = Path.GetFileName(AuditLog);
        (copy.MemoryBytes, copy.MaxTreeBytes) = (memoryBytes, 0);
        MemoryDefaults.Apply(copy, static _ => false);
        return copy;
    }

    private static T CopyOf<T>(T group)
        where T : new()
    {
        var copy = new T();
        Array.ForEach(typeof(T).GetProperties(), setting => setting.SetValue(copy, setting.GetValue(group)));
        return copy;
    }
}
