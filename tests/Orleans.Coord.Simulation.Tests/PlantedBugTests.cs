namespace Orleans.Coord.Simulation.Tests;

/// <summary>
/// Each bug is planted in every member, and a checker must see it under its seed; the same seed is clean without it.
/// `./coord sim --hunt` finds the seeds again, should a change of the code shift what they do. Never drop a bug.
/// </summary>
public sealed class PlantedBugTests
{
    public static TheoryData<PlantedBug, ulong> Known => new()
    {
        { PlantedBug.VoteTwice, 21 },
        { PlantedBug.NoFence, 1 },
        { PlantedBug.PromiseEarly, 94 },
        { PlantedBug.ServeWithoutProof, 3 },
        { PlantedBug.IgnoreGaps, 3 },
        { PlantedBug.GoOnAtOnce, 15 },
        { PlantedBug.VoteForStaleLog, 15 },
        { PlantedBug.KeepConflict, 10 },
        { PlantedBug.CommitUnmatched, 54 },
        { PlantedBug.CountLearners, 701 },
        { PlantedBug.SkipJoint, 789 },
        { PlantedBug.ReadEarly, 1 },
        { PlantedBug.SyncAtOnce, 1 },
        { PlantedBug.GrantNothing, 14 },
        { PlantedBug.GrantLittle, 1 },
        { PlantedBug.EventsLate, 1 },
        { PlantedBug.KeepClients, 2251 },
        { PlantedBug.IgnoreTouches, 109 },
        { PlantedBug.NeverResend, 5 },
        { PlantedBug.ReadLocally, 26 },
        { PlantedBug.PingLocally, 2_000_016 },
        { PlantedBug.PingWithoutQuorum, 2_000_004 },
        { PlantedBug.TouchWithoutQuorum, 2_000_016 },
        { PlantedBug.SkipGrace, 2_000_001 },
        { PlantedBug.IgnoreGrace, 2_000_001 },
        { PlantedBug.GraceEndsNewConnection, 2_000_002 },
        { PlantedBug.GraceAfterAnyClose, 2_000_002 },
        { PlantedBug.KeepWithdrawnGrace, 2_000_014 },
        { PlantedBug.AdmitOldGeneration, 126 },
        { PlantedBug.AdmitOutOfOrder, 1 },
        { PlantedBug.ExpireMoved, 35 },
        { PlantedBug.KeepEphemeral, 11 },
        { PlantedBug.ReuseSequence, 1 },
        { PlantedBug.KeepFailedMulti, 1 },
        { PlantedBug.ForgetMissed, 3 },
        { PlantedBug.Diverge, 1 },
        { PlantedBug.RunRepeat, 1 },
        { PlantedBug.ForgetResults, 1 },
        { PlantedBug.DropUnseen, 1 },
        { PlantedBug.DivideWrite, 3 },
        { PlantedBug.HideLoss, 1 },
        { PlantedBug.ApplyAll, 1 },
        { PlantedBug.ReadAll, 1 },
        { PlantedBug.CutAll, 1 },
        { PlantedBug.IgnoreBudget, 1 },
        { PlantedBug.KeepAllResults, 5 },
        { PlantedBug.ReviveEnding, 3 },
        { PlantedBug.ThrowInApply, 1 },
        { PlantedBug.SkipSync, 1 },
        { PlantedBug.CutDamagedTail, 56 },
        { PlantedBug.RenameBeforeSync, 4 },
        { PlantedBug.SkipDirectorySync, 1284 },
        { PlantedBug.DropHardState, 19 },
        { PlantedBug.TrimUncovered, 3 },
        { PlantedBug.TrustOldCopy, 64 },
        { PlantedBug.KeepOlder, 6831 },
        { PlantedBug.IgnoreTenure, 3_000_012 },
        { PlantedBug.ReturnEarly, 3_000_002 },
        { PlantedBug.LeadAsFormerHolder, 3_000_010 },
        { PlantedBug.KeepFormerHolder, 3_000_001 },
    };

    [Theory]
    [MemberData(nameof(Known))]
    public void Is_caught_under_its_seed_which_is_clean_without_it(PlantedBug bug, ulong seed)
    {
        SimOutcome planted = SimRun.Once(seed, bug);
        Assert.True(
            bug == PlantedBug.ThrowInApply
                ? planted.Error is OverflowException
                : planted.Error is SimViolationException or InvariantException,
            $"{bug} went unseen under seed {seed}: {planted.Summary}");
        SimOutcome clean = SimRun.Once(seed, hostile: bug.NeedsHostiles(), store: bug.NeedsStore());
        Assert.True(clean.Failure is null, clean.Failure);
    }

    [Fact]
    public void A_replica_that_diverges_is_stopped_by_its_own_guard()
    {
        SimOutcome outcome = SimRun.Once(7, PlantedBug.Diverge);
        Assert.StartsWith(
            "divergence guard: member 2: This replica (2) has diverged: after entry", outcome.Error?.Message);
    }

    [Fact]
    public void Every_planted_bug_has_a_seed() =>
        Assert.Equal(Enum.GetValues<PlantedBug>().Length - 1, Known.Count + GridTests.Bugs.Count);
}
