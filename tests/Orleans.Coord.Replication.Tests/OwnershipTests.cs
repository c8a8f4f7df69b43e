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
}
