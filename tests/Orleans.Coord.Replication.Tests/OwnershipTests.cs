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
}
