using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Clients of the leader write what the clients of a follower watch.</summary>
public sealed class WriteCreditTests
{
    private readonly TestGroup _group = new(
        3, options: TestSilo.DefaultOptions with { ApplyWork = 100_000, MaxLateEvents = 20_000, CreditEvents = 800 });

    private readonly TestMember _leader;
    private readonly TestMember _follower;

    public WriteCreditTests()
    {
        _leader = _group.StartAll();
        _follower = _group.Follower(_leader);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_credits_keep_single_writes_from_outrunning_the_watchers(bool areLost)
    {
        _group.Loses = (_, _, bytes) => areLost && bytes[0] == (byte)EnvelopeKind.Credit;
        TestClient[] watchers = WatchRoot();
        TestClient[] writers = [.. Enumerable.Range(0, 40).Select(_ => _group.Join(_leader))];
        Array.ForEach(writers, writer => Write(writer, "/"));
        for (int ms = 0; ms < 2_000; ms++)
        {
            _group.Step();
            foreach (TestClient writer in writers.Where(writer => writer.HasFrame))
            {
                Assert.Equal(CoordErrorCode.Ok, writer.Next().Code);
                Write(writer, "/");
            }
        }

        Assert.Equal(areLost ? watchers.Length : 0, watchers.Count(watcher => watcher.Closed is not null));
    }

    [Fact]
    public void A_session_is_free_again_when_nobody_watches_its_writes()
    {
        WatchRoot();
        TestClient writer = _group.Join(_leader);
        Write(writer, "/");
        _group.Run(20);
        Assert.Equal(8, Write(writer, "/unwatched", count: 40));
        _group.Run(200);
        Assert.Equal(50, Write(writer, "/unwatched", count: 50));
    }

    [Fact]
    public void A_member_that_grants_no_more_delays_only_that_session_and_only_briefly()
    {
        TestClient writer = _group.Join(_leader);
        TestClient other = _group.Join(_leader);
        Grant(writer, position: 2);
        Grant(other, position: 2, generationsAhead: 1);
        Assert.Equal(20, Write(other, "/", count: 20));
        Assert.Equal(2, Write(writer, "/", count: 20));

        _group.Run(290);
        Assert.Equal(4, Replies(writer));
        _group.Run(300);
        Assert.Equal(16, Replies(writer));
    }

    private static int Replies(TestClient client)
    {
        int count = 0;
        for (; client.HasFrame; count++)
        {
            Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        }

        return count;
    }

    // Returns how many of the writes go to the log at once.
    private long Write(TestClient writer, string path, int count = 1)
    {
        long before = _leader.Replica.Raft.Log.LastIndex.Value;
        for (int i = 0; i < count; i++)
        {
            writer.AddSet(path, "");
        }

        writer.Send();
        return _leader.Replica.Raft.Log.LastIndex.Value - before;
    }

    private void Grant(TestClient client, long position, int generationsAhead = 0)
    {
        Assert.True(_leader.Replica.Machine.Sessions.TryGet(client.SessionId, out Session? session));
        byte[] grant = new Envelope(FeatureLevels.Newest).Begin(EnvelopeKind.Credit).WriteLong(session.Id)
            .WriteInt(session.Generation + generationsAhead).WriteLong(position).Written.ToArray();
        _leader.Turn(replica => replica.PeerMessage(_follower.Id, grant));
    }

    private TestClient[] WatchRoot()
    {
        TestClient[] watchers = [.. Enumerable.Range(0, 100).Select(_ => _group.Join(_follower))];
        foreach (TestClient watcher in watchers)
        {
            watcher.Add(OpCode.AddWatch, static w =>
            {
                w.WriteString("/");
                w.WriteInt(0);
            });
            watcher.Send();
            Assert.Equal(CoordErrorCode.Ok, _group.Next(watcher).Code);
        }

        return watchers;
    }
}
