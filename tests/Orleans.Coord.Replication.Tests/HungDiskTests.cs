namespace Orleans.Coord.Replication.Tests;

/// <summary>A member whose disk finishes no write, while its process lives.</summary>
public sealed class HungDiskTests
{
    private readonly TestGroup _group = new(3);

    [Fact]
    public void A_leader_hands_over_after_a_single_small_write_and_all_members_know_why()
    {
        TestMember hung = _group.StartAll();
        TestClient client = _group.Join(_group.Follower(hung));
        hung.IsDiskStuck = true;
        Write(client);

        _group.Run(Lag.FrozenMs + 2000);

        Assert.NotEqual(hung, _group.WaitForLeader());
        Assert.True(hung.Replica.HungDisks.IsOwnHung);
        Assert.All(_group.Members.Except([hung]), other => Assert.True(other.Replica.HungDisks.IsHung(hung.Id)));

        hung.IsDiskStuck = false;
        _group.Run(5000);
        Assert.DoesNotContain(_group.Members, one => one.Replica.HungDisks is var disks
            && (disks.IsOwnHung || disks.IsHung(hung.Id)));
    }

    [Fact]
    public void A_leader_stays_if_the_others_could_not_elect_one_without_its_vote()
    {
        TestMember hung = _group.StartAll();
        TestClient client = _group.Join(hung);
        Term term = hung.Replica.Raft.Term;
        hung.IsDiskStuck = true;
        Write(client);
        _group.Follower(hung).Crash();

        _group.Run(3 * Lag.FrozenMs);

        Assert.Equal((hung, term), (_group.Leader, hung.Replica.Raft.Term));
    }

    [Fact]
    public void A_slow_disk_is_not_a_hung_one()
    {
        TestMember slow = _group.StartAll();
        TestClient client = _group.Join(slow);
        slow.SyncMs = Lag.FrozenMs / 2;
        for (int i = 0; i < 30; i++)
        {
            Write(client);
            _group.Run(500);
            Assert.False(slow.Replica.HungDisks.IsOwnHung);
        }

        Assert.Equal(slow, _group.Leader);
    }

    private void Write(TestClient client)
    {
        client.AddSet("/", "x");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
    }
}
