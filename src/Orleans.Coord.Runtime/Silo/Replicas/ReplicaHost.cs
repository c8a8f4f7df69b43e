using System.Buffers.Binary;
using System.Diagnostics;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Backup;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Grid;
using Orleans.Coord.Runtime.Requests;
using Orleans.Coord.Runtime.Sockets;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>Where a replica's data are.</summary>
/// <param name="Disk">The disk.</param>
/// <param name="Path">The folder on it.</param>
internal sealed record ReplicaStorage(IDisk Disk, string Path)
{
    /// <summary>For the owner of a log in a store: gets the loaded log, and may raise its zxid. Else null.</summary>
    public Action<OwnedLog>? Owned { get; init; }
}

/// <summary>One replica that this process runs: its data, its mailbox and its clock.</summary>
internal sealed class ReplicaHost : IAsyncDisposable
{
    // A heartbeat takes at least this many ticks. Elections need a finer clock than heartbeats, and count in ticks.
    private const int TicksPerHeartbeat = 5;

    // Sessions expire and slowed writes go on only with a tick, so a slow heartbeat must not stretch it.
    private const int LongestTickMs = 20;

    // If the process does not run during a sleep, that sleep still counts as time. So members sleep at most half an
    // election time-out. A silo alone only expires sessions.
    private const int LongestSleep = 10;
    private const int LongestSleepAlone = 25;
    private const int SecretBytes = 32;

    // Many namespaces never write more than this.
    private const int FirstSegmentBytes = 64 << 10;

    // A database takes long for a megabyte. Small writes pass what is larger than this.
    private const int StoredEntryBytes = 320 << 10;
    private static readonly TimeSpan _handOver = TimeSpan.FromSeconds(1);

    private readonly CoordSettings _settings;
    private readonly TimeProvider _time;
    private readonly RequestWitness _witness;
    private readonly MemberNotes _notes;
    private readonly SharedByMembers? _shared;
    private ReplicaClock? _clock;
    private Task<CoordStateMachine?>? _tree;
    private SnapshotMetadata? _replayed;
    private IReadOnlyList<ZxidGap> _gaps = [];
    private long _openTicks;

    private ReplicaHost(
        CoordSettings settings, DataDirectory directory, SiloMeters meters, ILoggerFactory loggers, TimeProvider time,
        AuditLog? audit, SharedByMembers? shared)
    {
        (_settings, _time, _shared) = (settings, time, shared);
        Loggers = loggers;
        Directory = directory;
        Meters = meters;
        Watch = new GroupWatch(loggers.CreateLogger("Orleans.Coord.Replica"), meters);
        ILogger requests = loggers.CreateLogger("Orleans.Coord.Requests");
        Audit = audit;
        _witness = new RequestWitness(
            settings.SlowRequestMs == 0
                ? null : new SlowRequests(requests, TimeSpan.FromMilliseconds(settings.SlowRequestMs)),
            audit);
        PeerSettings = new PeerSettings(settings, loggers.CreateLogger("Orleans.Coord.Replica"));
        _notes = new MemberNotes(Elections, _witness, PeerSettings);
        Pump = new ReplicaPump(
            loggers.CreateLogger("Orleans.Coord.Storage"), directory, meters, Watch, Elections, _witness, _notes,
            beatTicks: shared is null ? 0 : RaftOptionsOf(settings).HeartbeatTicks)
        {
            Budgets = MemoryPlan.Budgets(settings, shared?.Budgets),
            PeerQueueBytes = MemoryPlan.PeerQueueBytes(settings),
        };
        Sockets = shared?.Sockets ?? new SocketPoller(Pump);
    }

    /// <summary>Its data, which this process owns.</summary>
    public DataDirectory Directory { get; }

    /// <summary>Where they are.</summary>
    public required ReplicaStorage Storage { get; init; }

    /// <summary>The audit log; null if it is off.</summary>
    public AuditLog? Audit { get; }

    /// <summary>Whether its group may have other members.</summary>
    public bool IsLinked { get; private set; }

    /// <summary>How long its work takes.</summary>
    public SiloMeters Meters { get; }

    /// <summary>Observes its group. Only the replica's turns use it.</summary>
    public GroupWatch Watch { get; }

    /// <summary>Measures its group's elections. Only the replica's turns use it.</summary>
    public ElectionWatch Elections { get; } = new();

    /// <summary>The voters that its data began with, once it has started. Empty if it joined later.</summary>
    public IReadOnlyList<ReplicaId> Founders { get; private set; } = [];

    /// <summary>The other members' settings. Only the replica's turns use it.</summary>
    public PeerSettings PeerSettings { get; }

    /// <summary>The newest slow requests, oldest first. Only the replica's turns use it.</summary>
    public IReadOnlyList<SlowRequestReport> SlowRequests => _witness.Slow;

    /// <summary>Its mailbox.</summary>
    public ReplicaPump Pump { get; }

    /// <summary>Polls the sockets that bring its requests and messages.</summary>
    public SocketPoller Sockets { get; }

    /// <summary>For those who serve this replica's clients.</summary>
    public ILoggerFactory Loggers { get; }

    /// <summary>Writes scheduled backups until the replica ends; null for none.</summary>
    public Archiver? Archiver { get; set; }

    /// <summary>The namespaces on the same silo, for its ports and its reports; null while it carries none.</summary>
    public INamespaceAdmin? Namespaces { get; set; }

    /// <summary>Measures the whole grid; null unless this is a member of a root group that may have one.</summary>
    public GridWatch? Grid { get; private set; }

    /// <summary>Takes ownership of the data, and recovers it. <see cref="Start"/> then runs the replica.</summary>
    /// <exception cref="StorageException">The data cannot be used or trusted.</exception>
    /// <exception cref="StartupException">The audit log cannot be written.</exception>
    public static ReplicaHost Open(
        CoordSettings settings, ReplicaStorage storage, ILoggerFactory loggers, TimeProvider? time = null,
        SharedByMembers? shared = null)
    {
        var meters = new SiloMeters();
        long begun = Stopwatch.GetTimestamp();
        WalOptions options = WalOptionsOf(settings) with { SyncMeter = meters };
        options = storage.Owned is null ? options : OwnedLog.Adapt(options);
        DataDirectory directory = DataDirectory.Open(storage.Path, options, storage.Disk);
        try
        {
            OwnedLog? owned = storage.Owned is null ? null : new(directory, storage.Disk);
            storage.Owned?.Invoke(owned!);
            AuditLog? audit = AuditLog.Open(settings, loggers);
            return new ReplicaHost(settings, directory, meters, loggers, time ?? TimeProvider.System, audit, shared)
            {
                _tree = owned is null ? ReadTree(directory) : Task.FromResult<CoordStateMachine?>(owned.Tree),
                _replayed = owned?.End,
                _gaps = owned?.Gaps ?? [],
                Storage = storage,
                _openTicks = Stopwatch.GetTimestamp() - begun,
            };
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }

    /// <summary>Starts the replica.</summary>
    /// <param name="options">See <see cref="OptionsOf"/>.</param>
    /// <param name="links">The links to the other members; null for a group of one.</param>
    /// <param name="joins">Whether the settings say that this member joins an existing group.</param>
    /// <param name="owner">Corrects the time of an owner; null for a member.</param>
    /// <exception cref="StartupException">It should join, but its data are those of a group of its own.</exception>
    public void Start(ReplicaOptions options, IPeerTransport? links, bool joins = false, SharedOwnerClock? owner = null)
    {
        if (Storage.Disk is RecordDisk)
        {
            options = options with
            {
                // Another owner may take over the records at any time.
                Raft = options.Raft with { ConfirmReadsByWrite = true },
                MaxEntryBytes = StoredEntryBytes,
                CountsLogOverhead = true,
                Gaps = _gaps,
            };
        }

        Founders = options.Voters;
        Grid = options.HasGrid ? new GridWatch(this, _settings) : null;
        byte[] seed = RandomNumberGenerator.GetBytes(sizeof(ulong));
        // A pause within a sleep goes unnoticed, so the sleep must be short beside any session time-out.
        int sleepMs = Math.Min(options.LateTickMs / 2, options.MinSessionTimeoutMs / 3);
        int longestSleep = Math.Clamp(sleepMs / options.TickMs, 1, links is null ? LongestSleepAlone : LongestSleep);
        _clock = _time == TimeProvider.System
            ? new TickClock(
                Pump.Wake, ReplicaPump.Now().MonotonicMs, options.TickMs, longestSleep, _shared?.Clock ?? new(), owner)
            : new SteppedClock(_time, () => Pump.AskAsync(static _ => true), options.TickMs);
        long begun = Stopwatch.GetTimestamp();

        // The tree may be replaced later, so nothing else may refer to it.
        Task<CoordStateMachine?> tree = _tree!;
        _tree = null;
        Replica replica = Replica.Open(
            options with { ApplyMeter = Meters, Witness = _witness, Notes = _notes, Budgets = Pump.Budgets },
            Directory.Log, Directory.Snapshots, links is null ? null : Pump.BehindReplies(links),
            new SplitMix64(BinaryPrimitives.ReadUInt64LittleEndian(seed)), _clock.Now(),
            () => tree.GetAwaiter().GetResult(), _replayed);
        if (joins && options.Voters.Count == 1 && replica.Raft.Configuration.Equals(QuorumConfig.Create([options.Id])))
        {
            // Two unrelated logs may agree in index and term, so Raft would not tell them apart.
            throw new StartupException(
                $"{Directory.Path} holds a group of its own, so this silo cannot join another one. To join, give it an "
                + "empty directory and a new id. To serve these data, remove Coord:Join.");
        }

        if (_settings.IsLone)
        {
            // With a key of its own, this silo would wait for the other members for ever.
            LoneMember.Require(replica.Raft.Configuration, options.Id);
        }

        Meters.Service.Opened(replica, _openTicks, Stopwatch.GetTimestamp() - begun);
        Directory.Start(Pump);
        IsLinked = links is not null;
        (options.Authentication.Kerberos as KerberosAcceptor)?.AnswerTo(Pump);
        Pump.Start(replica, _clock);
    }

    /// <summary>Runs a question in one of the replica's turns.</summary>
    /// <exception cref="StorageException">The replica has stopped, for the reason in the message.</exception>
    public Task<T> AskAsync<T>(Func<Replica, T> question) => UnlessFailedAsync(Pump.AskAsync(question));

    /// <inheritdoc cref="ReplicaPump.LookAsync"/>
    /// <exception cref="StorageException">The replica has stopped, for the reason in the message.</exception>
    public Task<T> LookAsync<T>(Func<Replica, T> question) => UnlessFailedAsync(Pump.LookAsync(question));

    /// <summary>Moves the replica's time ahead of the system's clocks, for tests.</summary>
    /// <exception cref="InvalidOperationException">Another object controls its time.</exception>
    public Task AdvanceAsync(TimeSpan time) => _clock is TickClock clock
        ? clock.AdvanceAsync(time, () => AskAsync(static _ => true))
        : throw new InvalidOperationException("The server uses a TimeProvider. Advance that instead.");

    /// <summary>
    /// A leader that stops names its successor first, so that writers wait for a round trip and not for an election.
    /// </summary>
    public async Task HandOverAsync()
    {
        if (!IsLinked || Pump.Failure.IsCompleted)
        {
            return;
        }

        try
        {
            long began = Stopwatch.GetTimestamp();
            bool leads = await AskAsync(replica => replica.HandOver()).WaitAsync(_handOver);
            while (leads && Stopwatch.GetElapsedTime(began) < _handOver)
            {
                leads = await AskAsync(replica => replica.Raft.Role == RaftRole.Leader).WaitAsync(_handOver);
                await Task.Delay(leads ? 5 : 0);
            }
        }
        catch (Exception e) when (e is TimeoutException or StorageException)
        {
            // The replica has failed meanwhile, or is hopelessly busy. The others elect a leader.
        }
    }

    /// <summary>Ends the replica and releases its data.</summary>
    public async ValueTask DisposeAsync()
    {
        await (Archiver?.DisposeAsync() ?? default);
        Pump.Stop();
        Pump.Budgets.Requests.Repay();
        Pump.Budgets.Replies.Repay();
        if (_shared is null)
        {
            Sockets.Dispose();
        }

        _clock?.Dispose();
        Directory.Dispose();
        await (Audit?.DisposeAsync() ?? default);
    }

    /// <summary>The options of a replica, from the settings.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="id">The member.</param>
    /// <param name="firstVoters">The voters with which its data began; see <see cref="FirstVoters"/>.</param>
    public static ReplicaOptions OptionsOf(
        CoordSettings settings, ReplicaId id, IReadOnlyList<ReplicaId> firstVoters) => new()
    {
        Id = id,
        Voters = firstVoters,
        ReconfigEnabled = settings.ReconfigEnabled,
        TickMs = TickMsOf(settings),
        Raft = RaftOptionsOf(settings),
        Memory = settings.Memory,
        PasswordSecret = RandomNumberGenerator.GetBytes(SecretBytes),
        TickTimeMs = settings.TickTimeMs,
        MinSessionTimeoutMs = settings.MinTimeout,
        MaxSessionTimeoutMs = settings.MaxTimeout,
        ReadOnlyMode = settings.ReadOnlyMode,
        LocalSessions = settings.LocalSessions,
        LocalSessionsUpgrading = settings.LocalSessionsUpgrading,
        Authentication = Authentication.OptionsOf(settings),
        ExtendedTypes = settings.ExtendedTypes,
        EnforceQuota = settings.EnforceQuota,
        ContainerCheckMs = settings.ContainerCheckMs,
        SnapshotLogBytes = settings.SnapshotLogBytes,
        LowDiskLogBytes = MemoryPlan.LowDiskLogBytes(settings),
        HistoryBytes = settings.IsOfNamespace ? settings.Memory.Bytes / 8 : long.MaxValue,
        MaxReplyBytes = settings.MaxReplyBytes,
        LargeBuffers = LargeBuffers.Shared,
        MaxSessions = settings.MaxSessions,
        MaxTreeBytes = settings.UsableTreeBytes,
        SnapshotMemoryBytes = MemoryPlan.SnapshotBytes(settings),
        MaxInboundStateBytes = TreeMemory.InboundLimitFor(settings.UsableTreeBytes),
        Watches = new WatchLimits
        {
            Max = settings.MaxWatches,
            MaxOfSession = settings.MaxSessionWatches,
            MaxBytes = settings.MaxWatchBytes,
        },
        // A store's head may name a level below the floor.
            FeatureLevel = settings.FeatureLevel == 0
                ? FeatureLevels.Latest
                : Math.Max(FeatureLevels.Floor, (byte)settings.FeatureLevel),
    };

    /// <summary>The length of a replica's tick, in milliseconds.</summary>
    public static int TickMsOf(CoordSettings settings) =>
        Math.Min(LongestTickMs, settings.HeartbeatIntervalMs / TicksPerHeartbeat);

    private async Task<T> UnlessFailedAsync<T>(Task<T> answer) => await Task.WhenAny(answer, Pump.Failure) == answer
        ? await answer
        : throw new StorageException((await Pump.Failure).Message, await Pump.Failure);

    // Reads the snapshot on a thread of its own, while this one reads the log and prepares the rest.
    private static Task<CoordStateMachine?> ReadTree(DataDirectory directory) => directory.Snapshots.Latest is null
        ? Task.FromResult<CoordStateMachine?>(null)
        : Task.Factory.StartNew(
            () => Replica.ReadTree(directory.Snapshots), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

    private static RaftOptions RaftOptionsOf(CoordSettings settings) => MemoryPlan.LogOptions(settings) with
    {
        ElectionTicks = settings.ElectionTimeoutMs / TickMsOf(settings),
        HeartbeatTicks = settings.HeartbeatIntervalMs / TickMsOf(settings),
    };

    /// <summary>The options of a data directory, from the settings.</summary>
    public static WalOptions WalOptionsOf(CoordSettings settings) => new()
    {
        ParksThreads = settings.IsOfNamespace,
        FirstSegmentBytes = settings.IsOfNamespace ? FirstSegmentBytes : null,
        SegmentBytes = settings.SegmentBytes,
        ReserveBytes = settings.DiskReserveBytes,
        AcceptTailLoss = settings.AcceptTailLoss,
    };
}
