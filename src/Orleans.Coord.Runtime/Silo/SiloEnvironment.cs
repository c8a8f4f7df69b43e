using Orleans.Coord.Runtime.Backup;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>What a silo is part of.</summary>
internal sealed record SiloEnvironment
{
    /// <summary>The clock of its replica.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Keeps the time of a log in a store; null for members, whose group keeps it.</summary>
    public SharedOwnerClock? OwnerClock { get; init; }

    /// <summary>Whether the process belongs to another program. The silo then writes no pid file.</summary>
    public bool IsEmbedded { get; init; }

    /// <summary>Whether it has a port for clients.</summary>
    public bool HasGateway { get; init; } = true;

    /// <summary>Whether the address for clients was chosen. If not, it follows from <c>Coord:Cluster</c>.</summary>
    public bool HasClientAddress { get; init; }

    /// <inheritdoc cref="PeerSecurity.KeyCertificate"/>
    public EnsembleCertificate? Key { get; init; }

    /// <summary>How often a limit has refused an Orleans client.</summary>
    public Func<long> GrainRefusals { get; init; } = static () => 0;

    /// <summary>Whether the silo is in its Orleans cluster now; null if it does not join one itself.</summary>
    public Func<bool?> IsInCluster { get; init; } = static () => null;

    /// <summary>For a member of a namespace, what it shares with the others; null for the root group.</summary>
    public SharedByMembers? Shared { get; init; }

    /// <summary>Opens the place for backups that the settings name.</summary>
    public Func<BackupSettings, IBackupStore> OpenBackups { get; init; } =
        static settings => new FolderStore(Path.GetFullPath(settings.To));
}
