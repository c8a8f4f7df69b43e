using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Replication.Owner;

namespace Orleans.Coord.Replication.Tests;

public sealed class OwnershipTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_head_of_a_crashed_owner_may_lack_writes_that_no_probe_has_seen(bool isReleased)
    {
        var follower = new Ownership(new OwnerNote("b", "blue", 15));
        follower.Probed(quietMs: 0, new LogMemory(new HeadMark(3, 990), 3));
        var last = new OwnerNote("a", "blue", 15) { IsReleased = isReleased };
        follower.Read(0, new SeenHead(new HeadMark(3, 995), last), isYoungest: true);
        Assert.Equal(isReleased, follower.IsHeadKnown);
    }

    [Theory]
    [InlineData(true, 10_000)]
    [InlineData(false, 60_000)]
    public void The_head_of_another_cluster_is_taken_soon_only_if_it_was_released(bool isReleased, int afterMs)
    {
        var green = new Ownership(new OwnerNote("b", "green", 15));
        var head = new SeenHead(new HeadMark(3, 995), new OwnerNote("a", "blue", 15, isReleased));
        long nowMs = 0;
        for (OwnershipStep step = Ownership.First; step.Action != OwnershipAction.Claim; nowMs += step.AfterMs)
        {
            step = step.Action == OwnershipAction.Ask ? green.Asked([]) : green.Read(nowMs, head, isYoungest: true);
        }

        Assert.InRange(nowMs, afterMs, afterMs + 1000);
    }

    [Fact]
    public void A_copy_waits_while_the_owner_of_the_original_writes_and_then_for_its_holders()
    {
        var copy = new Ownership(new OwnerNote("b", "blue", 16), longestSessionMs: 40_000);
        long claimedMs = Run(copy, _ => Head(3, 100), nowMs => new(new(3, 200 + (Math.Min(nowMs, 300_000) / 1000)), 3));

        Assert.InRange(claimedMs, 341_000, 345_000);
        Assert.Equal((true, true, false), (copy.HasGoneBack, copy.EndsSessions, copy.IsHeadKnown));
    }

    [Fact]
    public void The_wait_after_a_loss_is_that_of_the_last_owner_if_its_sessions_were_longer()
    {
        var silo = new Ownership(new OwnerNote("b", "blue", 16), longestSessionMs: 40_000);
        silo.Asked([new(new(2, 50), 2, SessionMs: 500_000)]);
        long claimedMs = Run(silo, _ => Head(3, 100), _ => new(new(3, 101), 3, SessionMs: 120_000));
        Assert.InRange(claimedMs, 120_000, 122_000);
    }

    [Theory]
    [InlineData(5000, false)]
    [InlineData(600_000, true)]
    public void After_a_fail_over_a_far_owner_gets_time_to_tell_of_lost_writes(int silentMs, bool isReplaced)
    {
        var silo = new Ownership(new OwnerNote("b", "blue", 16)) { IsOwnerFar = true };
        silo.Probed(quietMs: 0, new(new(3, 100), 3));
        silo.ReadFailed();
        long claimedMs = Run(silo, _ => Head(3, 100), nowMs => nowMs < silentMs ? null : new(new(3, 101), 3));
        Assert.Equal(isReplaced, claimedMs >= 0);
    }

    [Fact]
    public void A_read_that_a_fail_over_holds_back_does_not_use_up_the_time_of_a_far_owner()
    {
        var silo = new Ownership(new OwnerNote("b", "blue", 16)) { IsOwnerFar = true };
        silo.Probed(quietMs: null, new(new(3, 100), 3));
        silo.Read(0, Head(3, 100), isYoungest: true);
        long nowMs = 9000;
        for (; silo.Read(nowMs, Head(3, 100), isYoungest: true).Action != OwnershipAction.Claim; nowMs += 200)
        {
            silo.Asked([null]);
        }

        Assert.InRange(nowMs, 17_000, 18_000);
    }

    [Fact]
    public void Without_a_time_out_to_wait_for_a_store_that_has_gone_back_is_never_claimed()
    {
        var silo = new Ownership(new OwnerNote("b", "blue", 16));
        Assert.Equal(-1, Run(silo, _ => Head(3, 100), _ => new(new(3, 101), 3)));
        Assert.Equal(OwnershipState.RolledBack, silo.State);
    }

    [Fact]
    public void The_sessions_of_an_owner_that_remembered_nothing_outlast_the_claim()
    {
        var silo = new Ownership(new OwnerNote("b", "blue", 16), longestSessionMs: 40_000);
        long claimedMs = Run(silo, nowMs => Head(1, nowMs + 1), nowMs => new(new(3, Math.Max(5000, nowMs)), 3));

        Assert.InRange(claimedMs, 40_000, 45_000);
        Assert.False(silo.EndsSessions);
    }

    [Theory]
    [InlineData(101, 0)]
    [InlineData(100, 40_500)]
    public void A_process_that_has_told_all_holders_waits_only_if_somebody_remembers_more(long toldAt, int afterMs)
    {
        var silo = new Ownership(new OwnerNote("b", "blue", 16), longestSessionMs: 40_000);
        silo.HoldersTold(new(3, toldAt));
        Assert.InRange(Run(silo, _ => null, _ => new(new(3, 101), 3)), afterMs, afterMs + 1000);
    }

    [Fact]
    public void A_far_owner_is_probed_only_now_and_then_while_its_head_changes_and_at_once_when_it_does_not()
    {
        var silo = new Ownership(new OwnerNote("b", "blue", 16)) { IsOwnerFar = true };
        OwnershipStep step = silo.Read(0, Head(3, 1), isYoungest: true);
        (int probes, int sequence) = (0, 1);
        while (++sequence <= 65)
        {
            probes += step.Action == OwnershipAction.Probe ? 1 : 0;
            step = step.Action == OwnershipAction.Probe
                ? silo.Probed(quietMs: 0, new(new(3, sequence), 3))
                : silo.Read(sequence * 2000, Head(3, sequence), isYoungest: true);
        }

        Assert.Equal((13, OwnershipState.Following), (probes, silo.State));
        silo.Probed(quietMs: 0, new(new(3, 70), 3));
        Assert.Equal(OwnershipAction.Probe, silo.Read(200_000, Head(3, 70), isYoungest: true).Action);
        Assert.Equal(OwnershipState.Watching, silo.State);
    }

    [Fact]
    public void The_moment_of_an_upgrade_outlasts_silent_silos_but_no_older_one()
    {
        Assert.Null(Upgrade.Next(null, [17, 0], 1));
        Assert.Null(Upgrade.Next(null, [17, null], 2));
        Upgrade? done = Upgrade.Next(null, [17, 17], 3);
        Assert.Equal(new Upgrade(17, 3), done);
        Assert.Equal(done, Upgrade.Next(done, [17, null, 18], 4));
        Assert.Null(Upgrade.Next(done, [17, null, 16], 5));
        Assert.Equal(new Upgrade(16, 6), Upgrade.Next(done, [17, 16], 6));
        Assert.Equal(new Upgrade(18, 7), Upgrade.Next(done, [18, 18], 7));

        var note = new OwnerNote("a", "blue", 16) { Upgrade = done };
        Assert.Equal(note, OwnerNote.Parse($"{note}"));
        Assert.Null(OwnerNote.Parse("a blue 16 owns")!.Upgrade);
    }

    [Fact]
    public void The_lead_that_a_wrong_clock_has_given_a_log_shrinks_although_its_owners_crash()
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch.AddYears(57);
        long zxid = FirstZxids.At(now.AddSeconds(30));
        for (int crashes = 0; crashes < 6; crashes++)
        {
            now = now.AddSeconds(10);
            long next = FirstZxids.After(zxid, now, FirstZxids.StoreLeap);
            Assert.True(next > zxid + 100_000);
            zxid = next;
        }

        Assert.Equal(FirstZxids.At(now), zxid);
    }

    private static SeenHead Head(long epoch, long sequence) => new(new(epoch, sequence), new("a", "blue", 16));

    // Returns the time of the claim; -1 if there is none within ten minutes.
    private static long Run(Ownership silo, Func<long, SeenHead?> headAt, Func<long, LogMemory?> answerAt)
    {
        OwnershipStep step = Ownership.First;
        for (long nowMs = 0; nowMs < 600_000; nowMs += step.AfterMs)
        {
            if (step.Action == OwnershipAction.Claim)
            {
                return nowMs;
            }

            step = step.Action switch
            {
                OwnershipAction.Ask => silo.Asked([answerAt(nowMs)]),
                OwnershipAction.Probe => silo.Probed(quietMs: null, known: null),
                _ => silo.Read(nowMs, headAt(nowMs), isYoungest: true),
            };
        }

        return -1;
    }
}
