using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server;

/// <summary>Options of a server in this process.</summary>
public sealed class CoordServerOptions
{
    /// <summary>
    /// The folder of the log and the snapshots. One server owns it at a time. Set this or <see cref="InMemory"/>.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>Whether the server keeps everything in memory, and loses it when it ends.</summary>
    public bool InMemory { get; set; }

    /// <summary>The port for clients; 0 takes a free one.</summary>
    public int Port { get; set; }

    /// <summary>Where to listen for clients: <c>localhost</c>, <c>*</c> for every address, or one IP address.</summary>
    public string Address { get; set; } = "localhost";

    /// <summary>This server's id in its ensemble, from 1 to 255.</summary>
    public int ReplicaId { get; set; } = 1;

    /// <summary>
    /// The first members of the ensemble, and where each listens for the others,
    /// <c>1=host:2888,2=host:2888,3=host:2888</c>; null for a server alone.
    /// </summary>
    public string? Members { get; set; }

    /// <summary>
    /// The key with which the members authenticate each other; <c>./coord key new</c> makes one. Null for none, which
    /// works only for members on the loopback.
    /// </summary>
    public string? EnsembleKey { get; set; }

    /// <summary>Session time-outs are negotiated into 2 to 20 ticks.</summary>
    public TimeSpan TickTime { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// All other settings, by the names in <c>docs/reference/settings.md</c>, for instance
    /// <c>["ExtendedTypes"] = "true"</c> or <c>["ClientTls:Port"] = "2281"</c>. They override the properties.
    /// <c>["Cluster"]</c> takes the place of <see cref="Members"/> and <see cref="ReplicaId"/>.
    /// </summary>
    public IDictionary<string, string?> Settings { get; private set; } =
        new Dictionary<string, string?>(SaslUserNames.Comparer);

    /// <summary>Where the server logs, under <c>Orleans.Coord</c>; null for nowhere.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// The server's clock, for heartbeats, session time-outs and times to live. If it stands still, no session expires.
    /// A server with members uses the system's clock.
    /// </summary>
    public TimeProvider TimeProvider { get; set; } = TimeProvider.System;

    /// <summary>The data directory, from the settings or the property.</summary>
    internal string? Folder => FolderOf(Settings, DataDirectory);

    internal CoordServerOptions Clone()
    {
        var copy = (CoordServerOptions)MemberwiseClone();
        copy.Settings = new Dictionary<string, string?>(Settings, SaslUserNames.Comparer);
        return copy;
    }

    /// <summary>The silo that these options ask for.</summary>
    /// <param name="disk">Has the data if there is no data directory; null for an empty one.</param>
    /// <exception cref="StartupException">A value cannot be used.</exception>
    internal SiloDescription Describe(MemoryDisk? disk)
    {
        CoordSettings settings = ToSettings();
        if (settings.HasList && TimeProvider != TimeProvider.System)
        {
            throw new StartupException(
                "A member of an ensemble uses the system's clock. Do not set TimeProvider, or start a single server.");
        }

        if (InMemory == (Folder is not null))
        {
            throw new StartupException(InMemory
                ? "CoordServerOptions has both a DataDirectory and InMemory. Remove one of them."
                : "CoordServerOptions has no DataDirectory. Name a folder. If all znodes may be lost when the server "
                    + "ends, set InMemory instead.");
        }

        return SiloDescription.Of(
            settings, new SiloEnvironment { IsEmbedded = true, HasClientAddress = true, Time = TimeProvider },
            InMemory ? new ReplicaStorage(disk ?? new MemoryDisk(), "/coord") : null, way: Ways.CoordServer);
    }

    /// <summary>The same options as checked settings.</summary>
    /// <exception cref="StartupException">A value cannot be used.</exception>
    internal CoordSettings ToSettings() => SettingsLoader.Bind(
        Settings,
        DefaultsFor(Folder, Settings) with
        {
            ClientPort = Port,
            ClientAddress = Address,
            ReplicaId = ReplicaId,
            TickTimeMs = MsOf(TickTime),
            Members = Members ?? "",
            EnsembleKey = EnsembleKey ?? "",
        });

    /// <summary>The defaults for the place of the data.</summary>
    /// <exception cref="StartupException">They are in memory, but a setting needs a disk.</exception>
    internal static CoordSettings DefaultsFor(string? folder, IDictionary<string, string?> settings) =>
        folder is not null ? new() { DataDirectory = folder }
        : ValueOf(settings, "Backup:To") is null ? SettingDefaults.InMemory
        : throw new StartupException("Setting Backup:To needs data on a disk. Set DataDirectory.");

    internal static string? FolderOf(IDictionary<string, string?> settings, string? property) =>
        ValueOf(settings, nameof(DataDirectory)) ?? property;

    internal static string? ValueOf(IDictionary<string, string?> settings, string name) =>
        settings.TryGetValue(name, out string? value) && !string.IsNullOrEmpty(value) ? value : null;

    // A time that does not fit stays out of range, so that the setting's check refuses it.
    internal static int MsOf(TimeSpan time) => (int)Math.Clamp(Math.Round(time.TotalMilliseconds), -1, int.MaxValue);
}
