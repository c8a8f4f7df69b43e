using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Admin;
using Orleans.Coord.Runtime.Backup;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// One replica, of the root group or of a namespace, with its gateway, its backups, and what watches over them. Its
/// owner calls <see cref="OpenAdminPortAsync"/>, starts the links, and then calls <see cref="ServeAsync"/>.
/// </summary>
internal sealed class RunningSilo : IAsyncDisposable
{
    private static readonly TimeSpan _orleansStart = TimeSpan.FromSeconds(10);

    private readonly ReplicaHost _replica;
    private readonly GatewayServer? _gateway;
    private readonly PeerMemory _memory;
    private readonly Oversight _oversight;
    private readonly PidFile? _pidFile;
    private readonly Lazy<Task> _closing;
    private readonly Lazy<Task> _disposal;

    private RunningSilo(
        IMemberLinks? links, ReplicaHost replica, GatewayServer? gateway, PeerMemory memory, Oversight oversight,
        SiloEnvironment environment, string? folder)
    {
        Links = links;
        _replica = replica;
        _gateway = gateway;
        _memory = memory;
        _oversight = oversight;
        _pidFile = folder is null || environment.IsEmbedded ? null : new(folder);
        (_closing, _disposal) = (new(CloseClientsOnceAsync), new(DisposeOnceAsync));
    }

    /// <summary>Where clients connect, once they are served. Only valid if there is a port for them.</summary>
    public IPEndPoint ClientEndPoint => _gateway!.EndPoint;

    /// <summary>The port for clients; null if there is none.</summary>
    public GatewayServer? Gateway => _gateway;

    /// <summary>The replica.</summary>
    public ReplicaHost Replica => _replica;

    /// <summary>Its links to the other members; null if it is alone.</summary>
    public IMemberLinks? Links { get; }

    /// <summary>Completes when the replica has to stop by itself.</summary>
    public Task<Exception> Failure => _replica.Pump.Failure;

    /// <summary>What recovery found and did; empty after a clean start.</summary>
    public IReadOnlyList<string> Notes => _replica.Directory.Notes;

    /// <summary>Completes when this member was removed from its ensemble and therefore serves nobody.</summary>
    public Task Removed => _replica.Pump.Removed;

    /// <summary>Takes ownership of the replica's data and recovers it from them.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="links">To the other members; null for a replica that can have none.</param>
    /// <param name="loggers">For gateway and disk.</param>
    /// <param name="storage">Where the data are; null for the data directory on this machine.</param>
    /// <param name="environment">What it is part of; null for a program of its own.</param>
    /// <exception cref="StorageException">The data cannot be used or trusted.</exception>
    /// <exception cref="StartupException">A setting, a port or a file cannot be used.</exception>
    public static RunningSilo Open(
        CoordSettings settings, IMemberLinks? links, ILoggerFactory loggers, ReplicaStorage? storage = null,
        SiloEnvironment? environment = null)
    {
        environment ??= new();
        string? folder = storage?.Disk is MemoryDisk || (storage?.Disk is RecordDisk && environment.IsEmbedded)
            ? null
            : Path.GetFullPath(settings.DataDirectory);
        storage ??= new ReplicaStorage(new NativeDisk(), folder!);
        IBackupStore? backups = settings.Backup.To.Length > 0 && storage.Disk is NativeDisk
            ? environment.OpenBackups(settings.Backup)
            : null;
        if (!settings.IsOfNamespace)
        {
            MemoryDefaults.Log(settings, loggers.CreateLogger("Orleans.Coord.Silo"));
        }

        IReadOnlyList<ReplicaId> asked = links?.Voters ?? [settings.Replica];
        Founding.Prepare(settings, storage, asked);
        var replica = ReplicaHost.Open(settings, storage, loggers, environment.Time, shared: environment.Shared);
        if (folder is not null)
        {
            // The pid file needs this folder, even if the data are elsewhere.
            Directory.CreateDirectory(folder);
        }

        PeerMemory? memory = null;
        try
        {
            RequireFounder(storage, settings.Replica);
            DirectoryOwner.Settle(storage.Path, storage.Disk, settings.Replica, settings.EnsembleName);
            Term? founding = settings.IsOfNamespace ? null : Founding.TermBeforeFirstLeader(replica.Directory);
            bool isFirstRun = !FirstVoters.IsSettled(storage.Path, storage.Disk)
                || replica.Directory.Log.LastIndex.Value == 0 || founding is not null;
            IReadOnlyList<ReplicaId> voters = FirstVoters.Settle(storage.Path, storage.Disk, asked);
            memory = new PeerMemory(storage, parks: settings.IsOfNamespace);
            // It takes snapshots for operators and backups. A server in memory has none.
            SnapshotAdmin? snapshots = storage.Disk is NativeDisk or RecordDisk
                ? new(replica.Pump, replica.Directory, storage.Disk, settings, replica.PeerSettings)
                : null;
            GatewayServer? gateway = environment.HasGateway
                ? SiloGateway.Create(settings, environment, links, replica, snapshots, folder)
                : null;
            replica.Watch.IsLinkedTo = member => links?.IsLinkedTo(member);
            ReplicaOptions options = ReplicaHost.OptionsOf(settings, settings.Replica, voters) with
            {
                PeerMemory = memory,
                NeedsAllVotesThrough = voters.Count > 0 ? founding : null,
                SnapshotLogBytes = settings.SnapshotLogBytesFor(storage.Disk.FreeBytes(storage.Path)),
            };
            IPeerTransport? transport = links?.Open(
                replica, memory, new Beginning(voters, isFirstRun, FirstTree.Read(storage.Path, storage.Disk)));
            replica.Start(links?.Complete(options) ?? options, transport, asked.Count == 0, environment.OwnerClock);
            replica.Pump.Inspect(static replica => replica.Reachable(false));
            replica.Archiver = backups is null ? null : Archiver.Start(
                replica, snapshots!, backups, settings.Backup, loggers.CreateLogger("Orleans.Coord.Backup"));
            return new RunningSilo(
                links, replica, gateway, memory, Watch(settings, replica, storage, loggers), environment, folder);
        }
        catch
        {
            memory?.Dispose();
            if (replica.Archiver is null)
            {
                backups?.Dispose();
            }

            replica.DisposeAsync().AsTask().GetAwaiter().GetResult();
            throw;
        }
    }

    // Imported data name their voters, but no owner yet.
    private static void RequireFounder(ReplicaStorage storage, ReplicaId id)
    {
        if (DirectoryOwner.Find(storage.Path, storage.Disk) is null && FirstVoters.IsSettled(storage.Path, storage.Disk)
            && FirstVoters.Settle(storage.Path, storage.Disk, []) is { Count: > 0 } voters && !voters.Contains(id))
        {
            throw new StartupException(
                $"The data in {storage.Path} were made for the members {string.Join(',', voters)}, but this is member "
                + $"{id}. Set Coord:ReplicaId to one of them, or import or restore again with the right --voters.");
        }
    }

    /// <summary>
    /// Whether the group knows this member. If not, the silo waits until the others add it. True if the replica has
    /// failed.
    /// </summary>
    public async Task<bool> IsMemberAsync()
    {
        try
        {
            return await _replica.AskAsync(replica => replica.IsMember);
        }
        catch (StorageException)
        {
            return true;
        }
    }

    /// <summary>Writes the pid and opens the admin port. Both come first, because the group may take long.</summary>
    /// <exception cref="StartupException">The port is not available.</exception>
    public Task OpenAdminPortAsync(CancellationToken cancelled)
    {
        _pidFile?.Write();
        return SiloGateway.BindAsync(_gateway?.StartAdminAsync(cancelled) ?? Task.CompletedTask);
    }

    /// <summary>
    /// Opens the port once the replica can answer, and returns when it serves all clients, with its newest zxid.
    /// </summary>
    /// <param name="orleans">Completes when Orleans' clients can connect. This waits ten seconds for it.</param>
    /// <param name="cancelled">Ends the waiting.</param>
    /// <exception cref="StartupException">The port is not available.</exception>
    /// <exception cref="OperationCanceledException">It was stopped before it could serve.</exception>
    public async Task<(long Zxid, int Znodes)> ServeAsync(Task orleans, CancellationToken cancelled)
    {
        await UnlessFailedAsync(_replica.Pump.Answering, cancelled);

        // Without a leader, the replica would serve old data.
        Task started = Task.WhenAny(orleans, Task.Delay(_orleansStart, cancelled));
        await UnlessFailedAsync(Task.WhenAny(_replica.Pump.Serving, started), cancelled);
        await SiloGateway.BindAsync(_gateway?.StartAsync(cancelled) ?? Task.CompletedTask);

        // No session ages while Orleans clients cannot connect. The wait is limited, so dead clients lose their locks.
        await UnlessFailedAsync(started, cancelled);
        _replica.Pump.Inspect(static replica => replica.Reachable(true));
        await UnlessFailedAsync(_replica.Pump.Serving, cancelled);
        return await _replica.Pump.Serving;
    }

    /// <summary>Hands leadership over, and closes the clients' connections. The replica still runs.</summary>
    public Task CloseClientsAsync() => _closing.Value;

    /// <summary>Closes the clients' connections, then releases the data. Stop the links between the two.</summary>
    public ValueTask DisposeAsync() => new(_disposal.Value);

    private async Task CloseClientsOnceAsync()
    {
        _replica.Pump.Inspect(static replica => replica.Reachable(false));
        await _replica.HandOverAsync();
        await _oversight.DisposeAsync();
        await (_gateway?.DisposeAsync() ?? default);
    }

    private async Task DisposeOnceAsync()
    {
        await CloseClientsAsync();
        // This waits for the disk. The thread pool must stay free for the silo's other members.
        await Task.Factory.StartNew(
            () =>
            {
                _memory.Dispose();
                return _replica.DisposeAsync().AsTask();
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
        _pidFile?.Delete();
    }

    private async Task UnlessFailedAsync(Task reached, CancellationToken cancelled)
    {
        Task first = await Task.WhenAny(reached, Failure).WaitAsync(cancelled);
        cancelled.ThrowIfCancellationRequested();
        if (first == Failure)
        {
            throw new StartupException("The replica stopped before it could serve. " + (await Failure).Message);
        }
    }

    // The leader reports all wrong clocks, and each member its own, because people may read only one of the logs.
    private static IReadOnlyList<(ReplicaId Member, long OffsetMs)> WrongClocksToReport(Replica replica) =>
        replica.IsAlone ? []
        : [.. replica.ClocksFarOff.Where(one =>
            one.Member == replica.Raft.Id || replica.Raft.Role == Consensus.RaftRole.Leader)];

    private static Oversight Watch(
        CoordSettings settings, ReplicaHost replica, ReplicaStorage storage, ILoggerFactory loggers)
    {
        var oversight = new Oversight(
            loggers.CreateLogger("Orleans.Coord.Replica"), replica.Meters, storage.Path,
            () => CertificateEnds.Of(settings), TimeProvider.System)
        {
            ClocksFarOff = () => replica.AskAsync(WrongClocksToReport),
            IsInStore = storage.Disk is RecordDisk,
            EachHour = storage.Disk is NativeDisk ? () => DirectoryOwner.KeepYoung(storage.Path) : null,
        };
        oversight.Start();
        return oversight;
    }
}
