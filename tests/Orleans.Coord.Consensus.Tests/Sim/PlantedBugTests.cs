namespace Orleans.Coord.Consensus.Tests.Sim;

/// <summary>
/// Each of these bugs is planted in every node, and the harness must see it. The seeds were found by running seeds from
/// 0 on; should a change of the code shift what a seed does, look for another in the same way, never drop the bug.
/// </summary>
public sealed class PlantedBugTests
{
    [Theory]
    [InlineData((int)RaftFaults.CommitOldTerm, 34)]
    [InlineData((int)RaftFaults.VoteTwice, 10)]
    [InlineData((int)RaftFaults.PromiseEarly, 35)]
    [InlineData((int)RaftFaults.VoteForStaleLog, 1)]
    [InlineData((int)RaftFaults.CountLearners, 8)]
    [InlineData((int)RaftFaults.KeepConflict, 10)]
    [InlineData((int)RaftFaults.StaleRead, 75)]
    [InlineData((int)RaftFaults.SkipJoint, 43)]
    [InlineData((int)RaftFaults.IgnoreOutgoing, 136)]
    [InlineData((int)RaftFaults.CommitUnmatched, 10)]
    [InlineData((int)RaftFaults.CountTruncatedWrite, 9)]
    [InlineData((int)RaftFaults.ReadBeforeNoOp, 6)]
    public void IsCaught_AndTheSameSeedIsCleanWithoutIt(int fault, int seed)
    {
        Exception? caught = Record.Exception(() => new SimCluster((ulong)seed, (RaftFaults)fault).Run());
        Assert.True(
            caught is SafetyViolationException or InvariantException,
            $"{(RaftFaults)fault} went unseen under seed {seed}: {caught?.Message}");
        new SimCluster((ulong)seed).Run();
    }

    /// <summary>It takes a restart between two votes of one term, which the simulator seldom makes.</summary>
    [Fact]
    public void AForgottenVoteIsCaught_AndTheSameSceneIsCleanWithoutIt()
    {
        var caught = Assert.Throws<SafetyViolationException>(() => AskAgainAfterARestart(RaftFaults.ForgetVote));
        Assert.StartsWith("election safety", caught.Message, StringComparison.Ordinal);
        Assert.Equal(RaftRole.Candidate, AskAgainAfterARestart(RaftFaults.None));
    }

    [Fact]
    public void EveryPlantedBugHasASeed_ButForTheForgottenVote()
    {
        int listed = typeof(PlantedBugTests).GetMethod(nameof(IsCaught_AndTheSameSeedIsCleanWithoutIt))!
            .GetCustomAttributes(typeof(InlineDataAttribute), false).Length;
        // Ids return only in the simulator of whole replicas, whose tests keep that seed.
        RaftFaults[] elsewhere = [RaftFaults.None, RaftFaults.ForgetVote, RaftFaults.LeadAsFormerHolder];
        Assert.Equal(Enum.GetValues<RaftFaults>().Except(elsewhere).Count(), listed);
    }

    /// <summary>Member 2 voted for 1, which leads. It starts again, and 3 asks for its vote in the same term.</summary>
    private static RaftRole AskAgainAfterARestart(RaftFaults faults)
    {
        var group = new Group(3, faults: faults) { Loses = message => message is Append };
        group.Isolate(3);
        group.Elect(1);
        group.Restart(2);
        group.Heal();
        group.Isolate(1);
        group[3].Step(new TimeoutNow(Group.Id(1), Group.Id(3), group[3].Term));
        group.Settle();
        Assert.Equal(group[1].Term, group[3].Term);
        return group[3].Role;
    }
}
