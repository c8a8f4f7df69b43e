using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Floods of small writes, and the clients beside them.</summary>
public sealed class SmallWriteTests
{
    [Theory]
    [InlineData(4_000, 1, 0)]
    [InlineData(1_500, 3_000, 0)]
    [InlineData(1_500, 1, 3_000)]
    public void Others_pass_thousands_of_small_writes(int writes, int dataBytes, int identityBytes)
    {
        // One turn is long enough to fill the room.
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 8_000_000 });
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        if (identityBytes > 0)
        {
            greedy.AddAuth("digest", new string('u', identityBytes) + ":secret");
            greedy.Send();
            greedy.Next();
        }

        silo.AutoSync = false;
        string data = new('x', dataBytes);
        int[] row = [.. Enumerable.Range(0, writes).Select(_ => greedy.AddSet("/", data))];
        greedy.Send();
        other.AddCreate("/a");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        long passed = other.Next().Zxid;
        long[] zxids = [.. row.Select(_ => greedy.Next().Zxid)];
        int before = zxids.Count(zxid => zxid < passed);
        int most = CoordLimits.MaxPendingWriteBytes / Math.Max(256, dataBytes + identityBytes);
        Assert.InRange(before, most * 9 / 10, most);
        Assert.Equal(zxids.Order(), zxids);
    }

    [Fact]
    public void Many_sessions_together_have_little_more_under_way_than_one()
    {
        const int DataBytes = 3_900;
        var silo = new TestSilo();
        TestClient[] greedy = [.. Enumerable.Range(0, 400).Select(_ => silo.Join())];
        TestClient other = silo.Join();
        long first = silo.Replica.Raft.Log.LastIndex.Value;
        Flood(silo, greedy, writes: 4, dataBytes: DataBytes);
        long before = silo.Replica.Raft.Log.LastIndex.Value - first;
        Assert.InRange(before, 100, 2 * CoordLimits.MaxPendingWriteBytes / DataBytes);
        other.AddCreate("/a");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        Assert.Equal(first + before + 1, other.Next().Zxid);
        Assert.All(greedy, client => Assert.Equal(4, Enumerable.Range(0, 4).Count(_ => client.Next().Zxid > 0)));
    }

    [Fact]
    public void Thousands_of_lone_tiny_writes_do_not_all_go_at_once()
    {
        const int DataBytes = 900;
        var silo = new TestSilo();
        TestClient[] greedy = [.. Enumerable.Range(0, 3_000).Select(_ => silo.Join())];
        TestClient other = silo.Join();
        long first = silo.Replica.Raft.Log.LastIndex.Value;
        Flood(silo, greedy, writes: 1, DataBytes);
        other.AddCreate("/a");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        Assert.InRange(other.Next().Zxid - first, 1_000, 4 * CoordLimits.MaxPendingWriteBytes / DataBytes);
        Assert.All(greedy, static client => Assert.Equal(CoordErrorCode.Ok, client.Next().Code));
    }

    [Theory]
    [InlineData(20, 20)]
    [InlineData(100, 32)]
    [InlineData(1_000, 1)]
    public void A_short_burst_passes_a_flood_together_and_a_long_one_does_not(int sent, int passing)
    {
        var silo = new TestSilo();
        TestClient[] greedy = [.. Enumerable.Range(0, 400).Select(_ => silo.Join())];
        TestClient other = silo.Join();
        Flood(silo, greedy, writes: 4, dataBytes: 3_900);
        long flooded = silo.Replica.Raft.Log.LastIndex.Value;
        for (int i = 0; i < sent; i++)
        {
            other.AddSet("/", "x");
        }

        other.Send();
        Assert.Equal(passing, silo.Replica.Raft.Log.LastIndex.Value - flooded);
        silo.AutoSync = true;
        silo.Sync();
        Assert.Equal(sent, Enumerable.Range(0, sent).Count(_ => other.Next().Zxid > 0));
    }

    [Fact]
    public void Many_short_bursts_leave_room_for_a_larger_write()
    {
        var silo = new TestSilo();
        TestClient[] bursting = [.. Enumerable.Range(0, 300).Select(_ => silo.Join())];
        TestClient other = silo.Join();
        Flood(silo, bursting, writes: 32, dataBytes: 1);
        long flooded = silo.Replica.Raft.Log.LastIndex.Value;
        other.AddSet("/", new string('x', 2_000));
        other.Send();
        Assert.Equal(flooded + 1, silo.Replica.Raft.Log.LastIndex.Value);
    }

    [Fact]
    public void An_idle_session_may_write_while_another_member_asks_for_pauses()
    {
        var group = new TestGroup(3, 5);
        TestMember leader = group.StartAll();
        TestClient client = new TestClient(leader).Hello();
        group.RunUntil(() => client.HasFrame, "the welcome");
        Assert.True(client.Welcomed());
        byte[] pause = [(byte)EnvelopeKind.Pause, FeatureLevels.Latest];
        leader.Turn(replica => replica.PeerMessage(group.Follower(leader).Id, pause));
        LogIndex before = leader.Replica.Raft.Log.LastIndex;
        client.AddSet("/", new string('x', 2_000));
        client.AddSet("/", new string('x', 2_000));
        client.Send();
        Assert.Equal(before + 1, leader.Replica.Raft.Log.LastIndex);
    }

    [Fact]
    public void Who_hangs_up_gets_no_more_small_writes_past_the_others()
    {
        var silo = new TestSilo();
        TestClient other = silo.Join();
        TestClient[] greedy = [.. Enumerable.Range(0, 5).Select(_ => silo.Join())];
        long first = silo.Replica.Machine.LastApplied;
        silo.AutoSync = false;
        string data = new('x', 3_000);
        foreach (TestClient client in greedy)
        {
            for (int i = 0; i < 500; i++)
            {
                client.AddSet("/", data);
            }

            client.Send();
            silo.Turn(replica => replica.Disconnected(client));
        }

        other.AddCreate("/a");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        Assert.InRange(other.Next().Zxid - first, 150, 250);
    }

    // The disk stands still, so the writes stay under way.
    private static void Flood(TestSilo silo, TestClient[] clients, int writes, int dataBytes)
    {
        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            for (int i = 0; i < writes; i++)
            {
                client.AddSet("/", new string('x', dataBytes));
            }

            client.Send();
        }
    }
}
