using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Groups in which the disks of some members are full, or hang.</summary>
public sealed class FullDiskTests : IPeerMemory
{
    private readonly TestGroup _group = new(3);
    private readonly TestMember _leader;
    private readonly TestMember _follower;
    private readonly TestClient _writer;

    public FullDiskTests()
    {
        Array.ForEach(_group.Members, member => member.Memory = this);
        _leader = _group.StartAll();
        _follower = _group.Follower(_leader);
        _writer = _group.Join(_leader, timeoutMs: 40_000);
    }

    void IPeerMemory.Committed(ReplicaId member, long index)
    {
    }

    [Fact]
    public void A_member_that_cannot_follow_answers_no_ping_of_an_expired_session()
    {
        TestClient holder = _group.Join(_follower, timeoutMs: 4_000);
        Freeze();
        _group.RunUntil(() => !_leader.Replica.Machine.Sessions.TryGet(holder.SessionId, out _), "the expiry");
        holder.Add(OpCode.Ping, xid: -2);
        holder.Send();
        _group.Run(100);
        Assert.Equal((false, "the session has expired"), (holder.HasFrame, holder.Closed));
    }

    [Fact]
    public void A_member_that_cannot_follow_sends_its_clients_away_until_it_has_caught_up()
    {
        TestClient reader = _group.Join(_follower, timeoutMs: 40_000);
        _group.Run(10_000);
        Freeze();
        _group.Run(3_000);
        Assert.Null(reader.Closed);
        _group.Run(5_000);
        Assert.Contains("cannot follow", reader.Closed, StringComparison.Ordinal);
        Assert.False(_follower.Replica.CanServe);

        _follower.IsDiskStuck = false;
        _group.RunUntil(() => _follower.Replica.CanServe, "it to serve again");
    }

    [Fact]
    public void No_member_accepts_writes_that_only_a_minority_has_room_for()
    {
        TestMember[] others = [.. _group.Members.Where(member => member != _leader)];
        others[0].Turn(static replica => replica.DiskLow(true));
        _group.Run(100);
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddCreate("/a")));

        others[1].Turn(static replica => replica.DiskLow(true));
        _group.Run(10_000);
        Assert.Equal(CoordErrorCode.SystemError, Answer(() => _writer.AddCreate("/b")));
        Assert.Contains("disks of other members", Assert.Single(_writer.Refusals), StringComparison.Ordinal);
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddDelete("/a")));

        others[1].Turn(static replica => replica.DiskLow(false));
        _group.Run(100);
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddCreate("/b")));
    }

    // The leader sends only so much that is not acknowledged.
    private void Freeze()
    {
        _follower.IsDiskStuck = true;
        for (int i = 0; i < 20; i++)
        {
            Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddSet("/", new string('x', 900_000))));
        }
    }

    private CoordErrorCode Answer(Action add)
    {
        add();
        _writer.Send();
        return _group.Next(_writer).Code;
    }
}
