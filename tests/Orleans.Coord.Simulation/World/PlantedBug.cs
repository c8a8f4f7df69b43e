using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Bugs that can be planted in the code under test, each by a switch of the project that has it; there it says what it
/// does. The checkers must find every one.
/// </summary>
public enum PlantedBug
{
    /// <summary>None: the code as it is shipped.</summary>
    None,
#pragma warning disable CS1591 // RaftFaults, ReplicaFaults, TreeFaults, WalFaults and GridFaults describe them.
    VoteTwice,
    PromiseEarly,
    VoteForStaleLog,
    KeepConflict,
    CommitUnmatched,
    CountLearners,
    SkipJoint,
    ReadEarly,
    SyncAtOnce,
    GrantNothing,
    GrantLittle,
    EventsLate,
    KeepClients,
    IgnoreTouches,
    NeverResend,
    ReadLocally,
    ApplyAll,
    ReadAll,
    CutAll,
    PingLocally,
    PingWithoutQuorum,
    TouchWithoutQuorum,
    SkipGrace,
    IgnoreGrace,
    GraceEndsNewConnection,
    GraceAfterAnyClose,
    KeepWithdrawnGrace,
    AdmitOldGeneration,
    AdmitOutOfOrder,
    ExpireMoved,
    KeepEphemeral,
    ReuseSequence,
    KeepFailedMulti,
    ForgetMissed,
    Diverge,
    RunRepeat,
    ForgetResults,
    DropUnseen,
    DivideWrite,
    HideLoss,
    IgnoreBudget,
    KeepAllResults,
    ReviveEnding,
    ThrowInApply,
    SkipSync,
    CutDamagedTail,
    RenameBeforeSync,
    SkipDirectorySync,
    DropHardState,
    TrimUncovered,
    TrustOldCopy,
    KeepOlder,
    NoFence,
    RunWithAnyData,
    StrikeEarly,
    ReportListedRemoval,
    ReuseId,
    AwaitLostJoiner,
    IgnoreTenure,
    ReturnEarly,
    LeadAsFormerHolder,
    KeepFormerHolder,
    ServeWithoutProof,
#pragma warning restore CS1591

    /// <summary>A planner's write ignores the catalog's version. The simulator has this switch itself.</summary>
    WriteAnyVersion,

    /// <summary>An owner lets in clients that have seen lost writes. The simulator has this switch too.</summary>
    IgnoreGaps,

    /// <summary>
    /// Silos go on from a store that has gone back, and wait for no holder. The simulator has this too.
    /// </summary>
    GoOnAtOnce,
}

/// <summary>Where a planted bug goes: the switch of the same name.</summary>
public static class PlantedBugs
{
    /// <summary>Whether only hostile clients can bring it to light.</summary>
    public static bool NeedsHostiles(this PlantedBug bug) =>
        bug is PlantedBug.IgnoreBudget or PlantedBug.KeepAllResults or PlantedBug.ReviveEnding or PlantedBug.ApplyAll
            or PlantedBug.ReadAll or PlantedBug.CutAll or PlantedBug.ThrowInApply;

    /// <summary>The lowest seed whose faults can bring it to light.</summary>
    public static ulong FirstSeed(this PlantedBug bug) =>
        bug.NeedsStore() ? 1
        : bug is >= PlantedBug.IgnoreTenure and <= PlantedBug.KeepFormerHolder ? ReturningIds.FirstSeed
        : bug.InReplica() >= ReplicaFaults.PingLocally ? LeaseFaults.FirstSeed : 1;

    /// <summary>Whether only a grid can bring it to light.</summary>
    public static bool NeedsGrid(this PlantedBug bug) =>
        bug == PlantedBug.WriteAnyVersion || bug.InGrid() != GridFaults.None;

    /// <summary>Whether only a log in a store can bring it to light.</summary>
    public static bool NeedsStore(this PlantedBug bug) =>
        bug is PlantedBug.NoFence or PlantedBug.ServeWithoutProof or PlantedBug.IgnoreGaps or PlantedBug.GoOnAtOnce;

    internal static GridFaults InGrid(this PlantedBug bug) => Named<GridFaults>(bug);

    internal static RaftFaults InRaft(this PlantedBug bug) => Named<RaftFaults>(bug);

    internal static ReplicaFaults InReplica(this PlantedBug bug) => Named<ReplicaFaults>(bug);

    internal static TreeFaults InTree(this PlantedBug bug) => Named<TreeFaults>(bug);

    internal static WalFaults InWal(this PlantedBug bug) => Named<WalFaults>(bug);

    private static T Named<T>(PlantedBug bug)
        where T : struct, Enum =>
        Enum.TryParse(bug.ToString(), out T fault) ? fault : default;
}
