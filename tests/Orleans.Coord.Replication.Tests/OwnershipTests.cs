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

    [Fact]
    public void An_unwanted_owner_is_replaced_although_it_answers_and_writes_but_its_successor_is_not()
    {
        var silo = new Ownership(new OwnerNote("new", "blue", 15));
        var old = new OwnerNote("old", "blue", 15);
        silo.Read(0, new SeenHead(new HeadMark(3, 10), old), isYoungest: true);
        Assert.Equal(OwnershipAction.Probe, silo.Probed(quietMs: 0, new LogMemory(new HeadMark(3, 11), 3)).Action);

        silo.UnwantedEpoch = 3;
        Assert.Equal(OwnershipAction.Read, silo.Probed(quietMs: 0, new LogMemory(new HeadMark(3, 12), 3)).Action);
        Assert.Equal(OwnershipAction.Claim, silo.Read(9, new SeenHead(new HeadMark(3, 13), old), true).Action);
        Assert.False(silo.IsHeadKnown);

        silo.Ended(10, written: default, hasServed: false, hasFailed: false);
        var successor = new OwnerNote("other", "blue", 15);
        Assert.Equal(OwnershipAction.Probe, silo.Read(11, new SeenHead(new HeadMark(4, 14), successor), true).Action);
    }

    [Theory]
    [InlineData(false, 200)]
    [InlineData(true, 3000)]
    public void A_silo_that_gives_way_claims_a_released_head_later(bool givesWay, long expectedMs)
    {
        var silo = new Ownership(new OwnerNote("new", "blue", 15)) { GivesWay = givesWay };
        var head = new SeenHead(new HeadMark(3, 10), new OwnerNote("old", "blue", 15) { IsReleased = true });
        long nowMs = 0;
        for (; silo.Read(nowMs, head, isYoungest: true).Action != OwnershipAction.Claim; nowMs += 200)
        {
            silo.Asked([]);
        }

        Assert.Equal(expectedMs, nowMs);
    }
}
