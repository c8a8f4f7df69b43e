using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication.Tests;

/// <summary>One clock that is wrong does not set the time of the group.</summary>
public sealed class GroupClockTests
{
    private const long Wall = 1_700_000_000_000;
    private const long Year = 365L * 24 * 3600 * 1000;

    private static readonly ReplicaId One = new(1);
    private static readonly ReplicaId Two = new(2);
    private static readonly ReplicaId Three = new(3);
    private static readonly QuorumConfig Group = QuorumConfig.Create([One, Two, Three]);

    [Theory]
    [InlineData(0L, 0L, 0)]
    [InlineData(9000L, -9000L, 0)]
    [InlineData(-Year, -Year, -Year)]
    [InlineData(Year, Year, Year)]
    [InlineData(Year, -Year, 0)]
    [InlineData(-Year, null, -Year)]
    [InlineData(Year, null, 0)]
    [InlineData(null, null, 0)]
    public void The_middle_one_counts_where_this_members_is_far_from_it(long? two, long? three, long expected)
    {
        var clock = new GroupClock();
        if (two is { } second)
        {
            clock.Heard(Two, Wall + second - 500, 100);
        }

        if (three is { } third)
        {
            clock.Heard(Three, Wall + third - 500, 100);
        }

        // Half a second later by the monotonic clock.
        Assert.Equal(Wall + expected, clock.StampMs(new TurnTime(Wall, 600), Group));
    }

    [Fact]
    public void A_clock_that_is_an_hour_off_is_named_whose_ever_it_is()
    {
        const long Hour = 3_600_000;
        var clock = new GroupClock();
        clock.Heard(Two, Wall + 100, 0);
        clock.Heard(Three, Wall - Hour, 0);
        Assert.Equal([(Three, -Hour)], clock.FarOff(new TurnTime(Wall, 0), One, Group));
        clock.Heard(Three, Wall - 100, 0);
        Assert.Empty(clock.FarOff(new TurnTime(Wall, 0), One, Group));
        Assert.Equal(
            [(One, Hour - 100)], clock.FarOff(new TurnTime(Wall + Hour, 0), One, Group));
    }

    [Fact]
    public void Who_is_no_voter_does_not_count()
    {
        var clock = new GroupClock();
        clock.Heard(new ReplicaId(8), Wall - Year, 0);
        clock.Heard(new ReplicaId(9), Wall - Year, 0);
        Assert.Equal(Wall, clock.StampMs(new TurnTime(Wall, 0), Group));
    }

    [Fact]
    public void A_leader_whose_clock_is_a_year_ahead_writes_the_others_time()
    {
        var group = new TestGroup(3);
        foreach (TestMember member in group.Members)
        {
            member.Memory = new NoMemory();
        }

        TestMember leader = group.StartAll();
        group.Run(2000);
        leader.WallMs = 1_600_000_000_000 + Year;
        TestClient client = group.Join(group.Follower(leader));
        client.AddCreate("/a");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        Assert.Equal(group.Leader, leader);
        Assert.InRange(leader.Replica.Machine.LastTime, 1_600_000_000_000, 1_600_000_000_000 + (Year / 2));
    }

    [Theory]
    [InlineData(-Year, true)]
    [InlineData(-Year, false)]
    [InlineData(Year, true)]
    [InlineData(Year, false)]
    public void Of_two_clocks_the_one_that_jumps_does_not_count(long jumpMs, bool isLeaders)
    {
        var group = new TestGroup(2);
        foreach (TestMember member in group.Members)
        {
            member.Memory = new NoMemory();
        }

        TestMember leader = group.StartAll();
        group.Join(leader, timeoutMs: 30_000);
        long before = leader.Replica.Machine.LastTime;
        group.Run(5000);
        (isLeaders ? leader : group.Follower(leader)).WallMs = before + jumpMs;
        group.Run(5000);
        group.Join(leader);
        Assert.InRange(leader.Replica.Machine.LastTime - before, 0, 60_000);
    }

    [Fact]
    public void A_long_tick_does_not_delay_the_end_of_a_short_session()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { TickTimeMs = 3_600_000 });
        TestMember leader = group.StartAll();
        group.Join(leader, timeoutMs: 4000);
        group.Run(6000);
        Assert.Equal(1, leader.Replica.Counters.Expiries);
    }

    [Fact]
    public void An_idle_group_follows_when_all_its_clocks_jump()
    {
        var group = new TestGroup(3);
        foreach (TestMember member in group.Members)
        {
            member.Memory = new NoMemory();
        }

        TestMember leader = group.StartAll();
        group.Run(2000);
        foreach (TestMember member in group.Members)
        {
            member.WallMs = Wall + Year;
        }

        group.Run(5000);

        Assert.All(group.Members, member => Assert.Empty(member.Replica.ClocksFarOff));
        group.Join(leader);
        Assert.InRange(leader.Replica.Machine.LastTime, Wall + Year, Wall + (2 * Year));
    }
}
