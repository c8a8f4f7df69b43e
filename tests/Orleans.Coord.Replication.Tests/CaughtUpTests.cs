namespace Orleans.Coord.Replication.Tests;

/// <summary>Promotions, changes of the members and hand-overs depend on whether a member is caught up.</summary>
public sealed class CaughtUpTests
{
    private readonly TestGroup _group = new(3);
    private readonly TestMember _leader;
    private readonly TestMember _follower;
    private readonly TestClient _writer;

    public CaughtUpTests()
    {
        _leader = _group.StartAll();
        _follower = _group.Follower(_leader);
        _writer = _group.Join(_leader);
    }

    [Theory]
    [InlineData(0.2, true)]
    [InlineData(1.5, false)]
    public void The_verdict_on_a_slow_member_does_not_depend_on_the_moment(double timeouts, bool isCaughtUp)
    {
        _follower.SyncMs = (int)(timeouts * _group.Options.Raft.ElectionTicks * _group.Options.TickMs);
        VerdictsUnderLoad();
        Assert.Equal([isCaughtUp], VerdictsUnderLoad());
    }

    [Fact]
    public void A_member_stays_caught_up_while_the_leader_repeats_a_lost_entry()
    {
        int appends = 0;
        _group.Loses = (_, to, bytes) => to == _follower.Id && TestGroup.IsAppend(bytes) && ++appends % 19 == 0;
        Assert.Equal([true], VerdictsUnderLoad());
    }

    [Fact]
    public void A_member_whose_link_breaks_stops_being_caught_up_at_once()
    {
        VerdictsUnderLoad();
        _leader.Turn(replica => replica.PeerUnreachable(_follower.Id));
        Assert.False(_leader.Replica.Raft.IsCaughtUp(_follower.Id));
    }

    private HashSet<bool> VerdictsUnderLoad()
    {
        HashSet<bool> verdicts = [];
        for (int i = 0; i < 400; i++)
        {
            _writer.AddSet("/", "");
            _writer.Send();
            _group.Run(10);
            verdicts.Add(_leader.Replica.Raft.IsCaughtUp(_follower.Id));
        }

        return verdicts;
    }
}
