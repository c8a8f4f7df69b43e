using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>Kinds of faults that a run may inject.</summary>
[Flags]
public enum Faults
{
    /// <summary>None.</summary>
    None = 0,

    /// <summary>Messages between members are lost.</summary>
    Drop = 1 << 0,

    /// <summary>Some messages are late by far, hence out of order.</summary>
    Delay = 1 << 1,

    /// <summary>Messages arrive twice, the second time perhaps much later.</summary>
    Duplicate = 1 << 2,

    /// <summary>Links are cut, in one direction or both; groups are split in halves, bridges and rings.</summary>
    Partition = 1 << 3,

    /// <summary>The leader, or any one, is cut off from the others.</summary>
    Isolate = 1 << 4,

    /// <summary>Links stall and then deliver everything at once.</summary>
    Clog = 1 << 5,

    /// <summary>Clients lose members out of sight, without a word to either.</summary>
    ClientCut = 1 << 6,

    /// <summary>A process is killed; the operating system keeps what it wrote.</summary>
    Kill = 1 << 7,

    /// <summary>A machine loses power; what was not synced may be lost or torn.</summary>
    PowerLoss = 1 << 8,

    /// <summary>All machines stop at once.</summary>
    StopAll = 1 << 9,

    /// <summary>A process stands still, sometimes for longer than a session lives.</summary>
    Pause = 1 << 10,

    /// <summary>A machine stops in the middle of a disk operation.</summary>
    CrashPoint = 1 << 11,

    /// <summary>A second process of a member that is alive: on its disk, or on an empty one.</summary>
    SecondCopy = 1 << 12,

    /// <summary>Wall clocks jump and stand still.</summary>
    WallClock = 1 << 13,

    /// <summary>The members' clocks run at different speeds.</summary>
    Drift = 1 << 14,

    /// <summary>A disk becomes slow.</summary>
    SlowDisk = 1 << 15,

    /// <summary>A sync fails.</summary>
    SyncError = 1 << 16,

    /// <summary>A disk is full for a while.</summary>
    DiskFull = 1 << 17,

    /// <summary>Bits flip on a disk, synced or not.</summary>
    BitFlip = 1 << 18,

    /// <summary>A member comes back under its old id with an empty disk.</summary>
    WipedDisk = 1 << 19,

    /// <summary>Leadership is handed over.</summary>
    Transfer = 1 << 20,

    /// <summary>Clients leave their member for another one, end their sessions, or fall silent.</summary>
    Clients = 1 << 21,

    /// <summary>Members join, leave, are promoted and replaced.</summary>
    Membership = 1 << 22,

    /// <summary>An old copy is in the place of a member's disk for a while.</summary>
    RolledBack = 1 << 23,
}

/// <summary>All that a seed decides beforehand about its run.</summary>
public sealed record SimOptions
{
    /// <summary>Ids there are for members, those that are added included.</summary>
    internal const int MaxIds = 12;

    /// <summary>Name and password of the operator.</summary>
    internal const string SuperUser = "super:secret";

    private const int KindsOfFault = 24;
    private const int HistoryBlockBytes = 160;
    private const int HistoryBlockRecords = 8;
    private const int LongestPath = 20;

    /// <summary>Members of the group.</summary>
    public int Members { get; init; } = 3;

    /// <summary>Simulated clients.</summary>
    public int Clients { get; init; } = 4;

    /// <summary>Length of the phase in which faults happen, milliseconds of virtual time.</summary>
    public int UnsafeMs { get; init; } = 4000;

    /// <summary>Which faults happen.</summary>
    public Faults Faults { get; init; }

    /// <summary>Mean time between two faults, milliseconds.</summary>
    public int FaultEveryMs { get; init; } = 400;

    /// <summary>Loss of messages between members, percent.</summary>
    public int DropPercent { get; init; }

    /// <summary>Longest ordinary delay of a message, microseconds.</summary>
    public int DelayUs { get; init; } = 1000;

    /// <summary>Longest ordinary duration of a disk operation, microseconds.</summary>
    public int DiskUs { get; init; } = 1000;

    /// <summary>How much a member's clock may be fast or slow, per mille.</summary>
    public int DriftPermille { get; init; }

    /// <summary>Mean time between two actions of a client, milliseconds.</summary>
    public int ThinkMs { get; init; } = 20;

    /// <summary>Requests that a client has under way at most.</summary>
    public int Pipeline { get; init; } = 4;

    /// <summary>Registers that clients share.</summary>
    public int Registers { get; init; } = 3;

    /// <summary>Clients that contend for a lock.</summary>
    public int Lockers { get; init; } = 2;

    /// <summary>Log bytes between two snapshots.</summary>
    public int SnapshotBytes { get; init; } = 6000;

    /// <summary>Znodes that a snapshot takes in one slice.</summary>
    public int SnapshotSlice { get; init; } = 200;

    /// <summary>Bytes of a log segment.</summary>
    public int SegmentBytes { get; init; } = 32 << 10;

    /// <summary>Bytes of entries in one Append.</summary>
    public int AppendBytes { get; init; } = 64 << 10;

    /// <summary>Bytes of applied entries kept in memory.</summary>
    public int WindowBytes { get; init; } = 64 << 10;

    /// <summary>Blocks of change history that a member keeps at least.</summary>
    public int HistoryBlocks { get; init; } = 1000;

    /// <summary>Changes that one answer looks at.</summary>
    public int HistoryLooks { get; init; } = 8192;

    /// <summary>Whether new sessions stay with their member until they write.</summary>
    public bool LocalSessions { get; init; }

    /// <summary>Clients that mean harm; with some of them, what entries may do is limited to very little.</summary>
    public int Hostiles { get; init; }

    /// <summary>Whether a few writes fill the write window, and overload a member.</summary>
    public bool HasTinyWindow { get; init; }

    /// <summary>Whether further faults aim at sessions' leases, and some clients have a disconnect grace.</summary>
    public bool AimsAtLeases { get; init; }

    /// <summary>Whether a minority is cut off together with its clients, while few other faults happen.</summary>
    public bool StrandsClients { get; init; }

    /// <summary>Whether ids go to new holders, and the former holders' disks come back.</summary>
    public bool ReturnsIds { get; init; }

    /// <summary>
    /// Whether messages of the consensus pass between a former holder and the others, although their links refuse it.
    /// Real links do not judge a guest, nor a message that has arrived already.
    /// </summary>
    public bool HasLaxLinks { get; init; }

    /// <summary>A bug planted in the code under test, to prove that the checkers bite.</summary>
    public PlantedBug Bug { get; init; }

    /// <summary>Draws the options of a seed: each seed another corner of what may happen.</summary>
    internal static SimOptions Draw(SplitMix64 random)
    {
        int members = random.Pick(1, 3, 3, 3, 3, 3, 5, 5);
        Faults faults = Faults.None;
        int likely = random.Pick(10, 30, 50);
        for (int i = 0; i < KindsOfFault; i++)
        {
            faults |= random.Percent(likely) ? (Faults)(1 << i) : Faults.None;
        }

        bool focused = random.OneIn(3);
        if (focused)
        {
            // A few kinds, much more often: what needs the same thing to happen again and again.
            faults = Faults.None;
            for (int kinds = random.Between(1, 3); kinds > 0; kinds--)
            {
                faults |= (Faults)(1 << random.Below(KindsOfFault));
            }
        }

        int clients = random.Between(3, 6);
        return new SimOptions
        {
            Members = members,
            Clients = clients,
            UnsafeMs = random.Pick(2500, 4000, 6000),
            Faults = faults,
            FaultEveryMs = focused ? random.Pick(60, 150) : random.Pick(150, 300, 600),
            DropPercent = faults.HasFlag(Faults.Drop) ? random.Pick(1, 5, 20) : 0,
            DelayUs = random.Pick(500, 3000, 20_000),
            DiskUs = random.Pick(200, 2000, 15_000),
            DriftPermille = faults.HasFlag(Faults.Drift) ? random.Pick(2, 20) : 0,
            ThinkMs = random.Pick(15, 30, 60),
            Pipeline = random.Pick(1, 4, 8),
            Registers = random.Between(1, 4),
            Lockers = random.Between(0, Math.Min(3, clients - 1)),
            SnapshotBytes = random.Pick(2000, 6000, 30_000),
            SnapshotSlice = random.Pick(1, 5, 200),
            SegmentBytes = random.Pick(16 << 10, 32 << 10, 64 << 10),
            AppendBytes = random.Pick(300, 64 << 10),
            WindowBytes = random.Pick(0, 3000, 64 << 10),
            HistoryBlocks = random.Pick(2, 10, 1000),
            HistoryLooks = random.Pick(2, 10, 8192),
            LocalSessions = random.OneIn(4),
        };
    }

    /// <summary>Whether the membership changes.</summary>
    internal bool HasOperator => Faults.HasFlag(Faults.Membership);

    /// <summary>
    /// Larger commands take several entries: in some seeds almost all commands, in the others none. A session sends
    /// such a write alone. With hostile clients the limit is higher, so that reads can come between two small writes.
    /// </summary>
    internal int EntryBytes => Pipeline != 8 || SnapshotBytes != 2000 ? int.MaxValue : Hostiles > 0 ? 300 : 100;

    /// <summary>Changes that a member keeps at least.</summary>
    internal int HistoryFloor => Hostiles > 0
        // Their paths and lists are long: a block may hold one change, and weigh three.
        ? HistoryBlocks / 3
        : HistoryBlocks * (HistoryBlockBytes / LongestPath);

    /// <summary>
    /// What entries may do where hostile clients are: so little that each limit is met again and again.
    /// </summary>
    internal static EntryLimits TinyLimits { get; } = new()
    {
        PathBytes = 64,
        PathNames = 6,
        AclEntries = 4,
        AclBytes = 400,
        WriteAclBytes = 2_000,
        Znodes = 8,
        EndZnodes = 5,
        Bytes = 600,
        Judgements = 40,
        Children = 200,
        SessionEphemerals = 40,
        QuotaBytes = 64,
        ResultBytes = 40_000,
    };

    /// <summary>The work after which a turn applies no further entry, where hostile clients are.</summary>
    internal static long TinyApplyWork => 3_000;

    /// <summary>What requests may take of a turn, where hostile clients are.</summary>
    internal static long TinyTurnWork => 10_000;

    /// <summary>The longest reply, where hostile clients are.</summary>
    internal static int TinyReplyBytes => 8_000;

    /// <summary>The watches of one session, where hostile clients are.</summary>
    internal static int TinyWatches => 60;

    /// <summary>Budgets that a few requests fill, and a patience that is short beside a session.</summary>
    internal static ClientBudgets TinyBudgets(int replyBytes) =>
        new(requestBytes: 30_000, replyBytes) { PatienceMs = 200 };

    /// <summary>How much history a member has: small blocks, so that they are used again and again.</summary>
    internal ChangeLimits HistoryLimits => new()
    {
        BlockBytes = HistoryBlockBytes,
        BlockRecords = HistoryBlockRecords,
        MaxBytes = HistoryBlocks * (HistoryBlockBytes + (HistoryBlockRecords * ChangeHistory.RecordBytes)),
        MaxLooks = HistoryLooks,
    };

    /// <summary>A member as <c>/zookeeper/config</c> names it.</summary>
    internal static string LineOf(int id, bool observer = false) =>
        $"server.{id}=m{id}:2888:3888:{(observer ? "observer" : "participant")};m{id}:2181";

    /// <summary>The settings of one member.</summary>
    /// <param name="id">Which.</param>
    /// <param name="voters">Who voted when its disk was new; nobody for one that waits to be added.</param>
    /// <param name="secret">Another one in each life of a member, as the silo's.</param>
    internal ReplicaOptions ReplicaOptions(ReplicaId id, IReadOnlyList<ReplicaId> voters, ulong secret) => new()
    {
        Id = id,
        Voters = voters,
        FirstMembers = HasOperator && voters.Count > 0 ? string.Join(',', voters.Select(v => LineOf(v.Value))) : null,
        ReconfigEnabled = HasOperator,
        Authentication = new() { SuperDigest = CallerIdentities.DigestId(SuperUser) },
        Raft = new RaftOptions
        {
            ElectionTicks = 8,
            HeartbeatTicks = 2,
            MaxAppendBytes = AppendBytes,
            SnapshotChunkBytes = 64 * SnapshotSlice,
            MaxWindowBytes = WindowBytes,
            MaxUnappliedBytes = WindowBytes,
            Faults = Bug.InRaft(),
        },
        Faults = Bug.InReplica(),
        EntryLimits = Hostiles > 0 ? TinyLimits : null,
        AlwaysPrefetch = true,
        // A session that is a member's only watcher may have one more, and a write has at most 16.
        MaxEntryEvents = Hostiles > 0 ? 14 : null,
        WindowWork = HasTinyWindow ? 8_000 : 4_000_000,
        OverloadWork = HasTinyWindow ? 10_000 : 100_000_000,
        MaxLeadBytes = HasTinyWindow ? 512 : CoordLimits.MaxLeadBytes,
        ApplyWork = Hostiles > 0 ? TinyApplyWork : long.MaxValue,
        TurnWork = Hostiles > 0 ? TinyTurnWork : Cost.Turn,
        MaxReplyBytes = Hostiles > 0 ? TinyReplyBytes : 64 << 20,
        Watches = Hostiles > 0 ? new() { MaxOfSession = TinyWatches } : new(),
        Budgets = Hostiles > 0 ? TinyBudgets(replyBytes: TinyReplyBytes) : new(requestBytes: 0, replyBytes: 0),
        DigestEvery = 8,
        MaxEntryBytes = EntryBytes,
        SnapshotSliceZnodes = SnapshotSlice,
        // One member is so short of memory that entries wait for its snapshots.
        SnapshotMemoryBytes = id.Value == 3 && SnapshotSlice < 200 ? 0 : long.MaxValue,
        PasswordSecret = BitConverter.GetBytes(secret),
        LocalSessions = LocalSessions,
        LocalSessionsUpgrading = LocalSessions,
        TickTimeMs = 400,
        MinSessionTimeoutMs = SimTimes.SessionMs,
        MaxSessionTimeoutMs = 2 * SimTimes.SessionMs,
        SnapshotLogBytes = SnapshotBytes,
        LowDiskLogBytes = 8 << 10,
        LateTickMs = 500,
        TickMs = SimTimes.TickMs,
    };

    /// <summary>The settings of a member's data directory.</summary>
    internal WalOptions WalOptions => new()
    {
        SegmentBytes = SegmentBytes,
        QuickSegmentBytes = 16 << 10,
        ReserveBytes = 32 << 10,
        AcceptTailLoss = false,
        OwnThreads = false,
        LeastReusedBytes = 1,
        LargeSnapshotBytes = SnapshotSlice == 1 ? 0 : long.MaxValue,
        Faults = Bug.InWal(),
    };
}

/// <summary>Durations that all runs share.</summary>
internal static class SimTimes
{
    /// <summary>Time between two ticks of a replica, milliseconds.</summary>
    public const int TickMs = 40;

    /// <summary>Shortest time-out of a session, milliseconds.</summary>
    public const int SessionMs = 1500;

    /// <summary>A healed group must serve everyone again within this time, milliseconds.</summary>
    public const int RecoverMs = 15_000;
}
