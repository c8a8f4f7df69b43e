using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Admin;
using Orleans.Coord.Server.Backup;
using Orleans.Coord.Server.Figures;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Silo;

/// <summary>
/// One replica, of the root group or of a namespace, with its gateway, its backups, and what watches over them. The
/// host links it to the other members.
/// </summary>
internal sealed class RunningSilo : IAsyncDisposable
{
    private static readonly TimeSpan _hostStart = TimeSpan.FromSeconds(10);

    private readonly ISiloHost _host;
    private readonly ReplicaHost _replica;
    private readonly GatewayServer? _gateway;
    private readonly PeerMemory _memory;
    private readonly Oversight _oversight;
    private readonly string? _pidFile;

    private RunningSilo(
        ISiloHost host, ReplicaHost replica, GatewayServer? gateway, PeerMemory memory, Oversight oversight,
        SiloEnvironment environment, string? folder)
    {
        _host = host;
        _replica = replica;
        _gateway = gateway;
        _memory = memory;
        _oversight = oversight;
        _pidFile = folder is null || environment.IsEmbedded ? null : Path.Combine(folder, "silo.pid");
    }

    /// <summary>Where clients connect, once they are served. Only valid if there is a port for them.</summary>
    public IPEndPoint ClientEndPoint => _gateway!.EndPoint;

    /// <summary>The port for clients; null if there is none.</summary>
    public GatewayServer? Gateway => _gateway;

    /// <summary>The replica.</summary>
    public ReplicaHost Replica => _replica;

    /// <summary>Completes when the replica has to stop by itself.</summary>
    public Task<Exception> Failure => _replica.Pump.Failure;

    /// <summary>What recovery found and did; empty after a clean start.</summary>
    public IReadOnlyList<string> Notes => _replica.Directory.Notes;

    /// <summary>Completes when this member was removed from its ensemble and therefore serves nobody.</summary>
    public Task Removed => _replica.Pump.Removed;

    /// <summary>Takes ownership of the replica's data and recovers it from them.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="host">Links it to the other members. Dispose it after the silo.</param>
    /// <param name="loggers">For gateway and disk.</param>
    /// <param name="storage">Where the data are; null for the data directory on this machine.</param>
    /// <param name="environment">What it is part of; null for a program of its own.</param>
    /// <exception cref="StorageException">The data cannot be used or trusted.</exception>
    /// <exception cref="StartupException">A setting, a port or a file cannot be used.</exception>
    public static RunningSilo Open(
        CoordSettings settings, ISiloHost host, ILoggerFactory loggers, ReplicaStorage? storage = null,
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
            bool isFirstRun = !FirstVoters.IsSettled(storage.Path, storage.Disk)
                || replica.Directory.Log.LastIndex.Value == 0;
            IReadOnlyList<ReplicaId> voters = FirstVoters.Settle(storage.Path, storage.Disk, host.Voters);
            memory = new PeerMemory(storage, parks: settings.IsOfNamespace);
            // It takes snapshots for operators and backups. They are files, so they need a disk.
            SnapshotAdmin? snapshots = storage.Disk is NativeDisk
                ? new(replica.Pump, replica.Directory, storage.Disk, settings, replica.PeerSettings)
                : null;
            GatewayServer? gateway = environment.HasGateway
                ? SiloGateway.Create(settings, host, replica, storage, snapshots, folder, loggers)
                : null;
            replica.Watch.IsLinkedTo = host.IsLinkedTo;
            ReplicaOptions options = ReplicaHost.OptionsOf(settings, settings.Replica, voters) with
            {
                PeerMemory = memory,
                SnapshotLogBytes = settings.SnapshotLogBytesFor(storage.Disk.FreeBytes(storage.Path)),
            };
            options = host.Complete(options);
            IPeerTransport? links = host.OpenLinks(
                replica, memory, new Beginning(voters, isFirstRun, FirstTree.Read(storage.Path, storage.Disk)));
            replica.Start(options, links, joins: host.Voters.Count == 0);
            replica.Pump.Inspect(static replica => replica.Reachable(false));
            replica.Archiver = backups is null ? null : Archiver.Start(
                replica, snapshots!, backups, settings.Backup, loggers.CreateLogger("Orleans.Coord.Backup"));
            return new RunningSilo(
                host, replica, gateway, memory, Watch(settings, replica, storage, loggers), environment, folder);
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

    /// <summary>
    /// Opens the port once the replica can answer, and returns when it serves all clients, with its newest zxid. If
    /// the host needs over ten seconds more for its start, this returns without it.
    /// </summary>
    /// <exception cref="StartupException">The port is not available.</exception>
    /// <exception cref="OperationCanceledException">It was stopped before it could serve.</exception>
    public async Task<(long Zxid, int Znodes)> ServeAsync(CancellationToken cancelled)
    {
        try
        {
            await OpenPortsAsync(cancelled);
        }
        finally
        {
            // An application's silo goes on even if a port is taken, and its grains have sessions too.
            _replica.Pump.Inspect(static replica => replica.Reachable(true));
        }

        await UnlessFailedAsync(_replica.Pump.Serving, cancelled);
        return await _replica.Pump.Serving;
    }

    /// <summary>Closes the clients' connections, then releases the data.</summary>
    public async ValueTask DisposeAsync()
    {
        _replica.Pump.Inspect(static replica => replica.Reachable(false));
        await _replica.HandOverAsync();
        await _oversight.DisposeAsync();
        await (_gateway?.DisposeAsync() ?? default);
        await _host.StopAsync();
        // This waits for the disk. The thread pool must stay free for the silo's other members.
        await Task.Factory.StartNew(
            () =>
            {
                _memory.Dispose();
                return _replica.DisposeAsync().AsTask();
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
        // The next silo may have the directory already.
        if (File.Exists(_pidFile) && await File.ReadAllTextAsync(_pidFile) == PidText)
        {
            File.Delete(_pidFile);
        }
    }

    private static string PidText => Environment.ProcessId + "\n";

    private async Task OpenPortsAsync(CancellationToken cancelled)
    {
        // This comes first, because the wait for the group may be long, and the file may name a crashed process.
        WritePid();
        await BindAsync(_gateway?.StartAdminAsync(cancelled) ?? Task.CompletedTask);
        await _host.StartAsync(_replica);
        await UnlessFailedAsync(_replica.Pump.Answering, cancelled);

        // Without a leader, the replica would serve old data. The host may be about to find the other members.
        Task hostStart = Task.WhenAny(_host.Started, Task.Delay(_hostStart, cancelled));
        await UnlessFailedAsync(Task.WhenAny(_replica.Pump.Serving, hostStart), cancelled);
        await BindAsync(_gateway?.StartAsync(cancelled) ?? Task.CompletedTask);

        // No session ages while Orleans clients cannot connect. The wait is limited, so dead clients lose their locks.
        await UnlessFailedAsync(hostStart, cancelled);
    }

    private void WritePid()
    {
        try
        {
            if (_pidFile is not null)
            {
                File.WriteAllText(_pidFile, PidText);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A silo with a full disk must start, so that clients can delete znodes. LOCK has the pid too.
        }
    }

    private async Task UnlessFailedAsync(Task reached, CancellationToken cancelled)
    {
        Task first = await Task.WhenAny(reached, Failure, _host.Failure).WaitAsync(cancelled);
        cancelled.ThrowIfCancellationRequested();
        if (first == Failure)
        {
            throw new StartupException("The replica stopped before it could serve. " + (await Failure).Message);
        }

        if (first != reached)
        {
            throw new StartupException((await _host.Failure).Message, await _host.Failure);
        }
    }

    // The leader reports all wrong clocks, and each member its own, because people may read only one of the logs.
    private static IReadOnlyList<(ReplicaId Member, long OffsetMs)> WrongClocksToReport(Replica replica) =>
        replica.IsAlone ? []
        : [.. replica.ClocksFarOff.Where(one =>
            one.Member == replica.Raft.Id || replica.Raft.Role == Consensus.RaftRole.Leader)];

    private static async Task BindAsync(Task binding)
    {
        try
        {
            await binding;
        }
        catch (GatewayBindException e)
        {
            throw new StartupException(e.Message, e);
        }
    }

    private static Oversight Watch(
        CoordSettings settings, ReplicaHost replica, ReplicaStorage storage, ILoggerFactory loggers)
    {
        var oversight = new Oversight(
            loggers.CreateLogger("Orleans.Coord.Replica"), replica.Meters, storage.Path,
            () => StorageFigures.Certificates(settings), TimeProvider.System)
        {
            ClocksFarOff = () => replica.AskAsync(WrongClocksToReport),
            EachHour = storage.Disk is NativeDisk ? () => DirectoryOwner.KeepYoung(storage.Path) : null,
        };
        oversight.Start();
        return oversight;
    }
}
