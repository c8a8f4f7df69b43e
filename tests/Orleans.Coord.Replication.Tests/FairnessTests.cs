using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>
/// What one client asks for keeps no other waiting, takes no more memory than is allowed, and ends nobody.
/// </summary>
public sealed class FairnessTests
{
    private const string LongName = "a-child-whose-name-is-of-ordinary-length-";

    private static readonly ReplicaOptions Small = TestSilo.DefaultOptions with
    {
        TurnWork = 10_000,
        MaxReplyBytes = 20_000,
    };

    [Theory]
    [InlineData(OpCode.FilteredList)]
    [InlineData(OpCode.FilteredListWithStatsAndData)]
    [InlineData(OpCode.ListRecursive)]
    [InlineData(OpCode.GetEphemerals)]
    [InlineData(OpCode.MultiRead)]
    public void A_long_read_goes_on_in_later_turns_and_answers_the_same(OpCode op)
    {
        var silo = new TestSilo(Small with { MaxReplyBytes = 1 << 20 });
        TestClient client = silo.Join();
        Fill(client, 300);
        var whole = new JuteWriter();
        JuteWriter request = BodyOf(op);
        CoordErrorCode code = silo.Replica.Machine.Read(
            op, request.Written, client.SessionId, new CallerIdentities("127.0.0.1"), whole);
        Assert.Equal(CoordErrorCode.Ok, code);

        long pauses = silo.Replica.Counters.Pauses;
        client.Add(op, w => w.WriteRaw(BodyOf(op).Written));
        client.Send();
        Reply reply = client.Next();
        Assert.Equal((CoordErrorCode.Ok, 0), (reply.Code, client.Unreleased));
        Assert.Equal(whole.Written.ToArray(), reply.Body);
        Assert.True(silo.Replica.Counters.Pauses > pauses, "it took one turn only");
    }

    [Fact]
    public void Others_are_answered_while_a_long_read_goes_on()
    {
        var silo = new TestSilo(Small with { MaxReplyBytes = 1 << 20 });
        TestClient hog = silo.Join();
        Fill(hog, 300);
        TestClient other = silo.Join();
        silo.AutoSync = false;
        hog.Add(OpCode.MultiRead, w => w.WriteRaw(BodyOf(OpCode.MultiRead).Written));
        hog.Send();
        Assert.False(hog.HasFrame);
        other.AddGet("/a");
        other.Send();
        Assert.Equal("data", other.Next().Text);
        Assert.False(hog.HasFrame);
        silo.Sync();
        Assert.Equal(CoordErrorCode.Ok, hog.Next().Code);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_client_whose_replies_have_filled_its_output_gets_no_more_until_it_reads(bool writesBetween)
    {
        const int Size = 100_000;
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 200_000 });
        TestClient slow = silo.Join();
        slow.AddCreate("/large", new string('x', Size));
        slow.Send();
        silo.AutoSync = false;
        for (int i = 0; i < 4; i++)
        {
            if (writesBetween)
            {
                slow.AddSet("/", "data");
            }

            slow.AddGet("/large");
        }

        slow.Send();
        int before = slow.Output.Length;

        // A connection counts the replies of a turn only when that turn ends.
        slow.IsOutputFull = true;
        silo.Sync();

        // The reads between writes that are already under way are still answered.
        Assert.Equal(writesBetween ? 2 : 0, (slow.Output.Length - before) / Size);
        slow.IsOutputFull = false;
        silo.Turn(replica => replica.Drained(slow));
        silo.Sync();
        Assert.Equal((0, null), (slow.Unreleased, slow.Closed));
        Assert.True(slow.Output.Length > 4 * Size);
    }

    [Fact]
    public void Requests_behind_a_long_read_stay_in_order_writes_too()
    {
        var silo = new TestSilo(Small with { MaxReplyBytes = 1 << 20 });
        TestClient client = silo.Join();
        Fill(client, 300);
        client.AddSet("/a", "1");
        client.Add(OpCode.MultiRead, w => w.WriteRaw(GetsOf("/a", 400)));
        client.AddSet("/a", "2");
        client.AddGet("/a");
        client.Add(OpCode.MultiRead, w => w.WriteRaw(GetsOf("/a", 1)));
        client.Send();
        silo.Sync();
        Assert.Equal(1, StatVersion(client.Next()));
        Assert.Equal(400, CountOf(client.Next(), "1"));
        Assert.Equal(2, StatVersion(client.Next()));
        Assert.Equal("2", client.Next().Text);
        Assert.Equal(1, CountOf(client.Next(), "2"));
        Assert.False(client.HasFrame);
    }

    [Fact]
    public void Others_pass_a_row_of_repeats_of_a_numbered_write()
    {
        var silo = new TestSilo();
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        silo.AutoSync = false;
        const int Row = 5;
        for (int i = 0; i < Row; i++)
        {
            greedy.Add(OpCode.Numbered, static w =>
            {
                w.WriteLong(1);
                w.WriteLong(1);
                w.WriteInt((int)OpCode.Create);
                TestClient.WriteCreate(w, "/once");
            });
        }

        greedy.Send();
        other.AddCreate("/a");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();

        long first = greedy.Next().Zxid;
        Assert.Equal(first + 1, other.Next().Zxid);
        Assert.All(Enumerable.Range(1, Row - 1), _ => Assert.Equal(first, greedy.Next().Zxid));
    }

    [Fact]
    public void A_list_that_has_grown_while_its_request_waited_obeys_the_limit_on_replies()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxReplyBytes = 1000 });
        TestClient client = silo.Join();
        client.AddCreate("/" + new string('n', 2000));
        client.Add(OpCode.GetChildren, static w =>
        {
            w.WriteString("/");
            w.WriteBool(false);
        });
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        Assert.Equal(CoordErrorCode.BadArguments, client.Next().Code);
    }

    [Fact]
    public void Many_small_reads_are_divided_over_turns_too()
    {
        var silo = new TestSilo(Small);
        TestClient client = silo.Join();
        Fill(client, 1);
        int[] xids = [.. Enumerable.Range(0, 1000).Select(_ => client.AddGet("/a"))];
        client.Send();
        silo.Sync();
        Assert.All(xids, xid => Assert.Equal(xid, client.Next().Xid));
        Assert.True(silo.Replica.Counters.Pauses > 3);
        Assert.Equal(0, client.Unreleased);
    }

    [Fact]
    public void Answered_questions_to_the_leader_are_divided_over_turns_too()
    {
        var silo = new TestSilo(Small);
        TestClient client = silo.Join();
        // One turn has time to receive all of them, but not to answer them too.
        int syncs = (int)(Small.TurnWork / Cost.Keep) * 9 / 10;
        int[] xids = [.. Enumerable.Range(0, syncs).Select(_ => client.AddSync("/"))];
        int before = client.Output.Length;
        silo.AutoSync = false;
        client.Send();
        int atOnce = client.Output.Length - before;
        silo.Sync();
        Assert.All(xids, xid => Assert.Equal(xid, client.Next().Xid));
        Assert.InRange(atOnce, 1, (client.Output.Length - before) / 2);
    }

    [Fact]
    public void Who_waits_again_and_again_does_not_do_all_of_it_in_one_turn()
    {
        var silo = new TestSilo(Small);
        TestClient client = silo.Join();
        long before = silo.Replica.Raft.Log.LastIndex.Value;
        for (int i = 0; i < 300; i++)
        {
            // The write waits for the answer before it, which comes in the same turn.
            client.AddSync("/");
            client.AddSet("/", "x");
        }

        silo.AutoSync = false;
        client.Send();
        Assert.InRange(silo.Replica.Raft.Log.LastIndex.Value - before, 1, 150);
        silo.Sync();
        Assert.Equal(300, silo.Replica.Raft.Log.LastIndex.Value - before);
    }

    [Theory]
    [InlineData(OpCode.GetChildren)]
    [InlineData(OpCode.GetChanges)]
    [InlineData(OpCode.GetTurn)]
    public void Reads_with_short_answers_that_take_long_are_divided_over_turns_too(OpCode op)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 1_000_000 });
        TestClient client = silo.Join();
        for (int i = 0; i < 1000; i++)
        {
            client.AddCreate("/" + i);
        }

        client.Send();
        int before = client.Output.Length;
        long pauses = silo.Replica.Counters.Pauses;
        for (int i = 0; i < 50; i++)
        {
            client.Add(op, w =>
            {
                w.WriteString(op == OpCode.GetChanges ? "/none" : "/");
                w.WriteRaw(new byte[op == OpCode.GetChanges ? 12 : op == OpCode.GetTurn ? 5 : 1]);
            });
        }

        client.Send();
        Assert.True(silo.Replica.Counters.Pauses > pauses + 2, "it took few turns only");
        Assert.True(client.Output.Length - before < 500_000, "the answers are not short");
    }

    [Theory]
    [InlineData(OpCode.MultiRead)]
    [InlineData(OpCode.FilteredListWithStatsAndData)]
    [InlineData(OpCode.ListRecursive)]
    [InlineData(OpCode.GetEphemerals)]
    public void A_reply_that_grows_too_large_is_refused_and_not_built(OpCode op)
    {
        var silo = new TestSilo(Small);
        TestClient client = silo.Join();
        Fill(client, 1200);
        client.Add(op, w => w.WriteRaw(BodyOf(op).Written));
        client.AddGet("/a");
        client.Send();
        silo.Sync();
        Reply refused = client.Next();
        Assert.Equal((CoordErrorCode.BadArguments, 0), (refused.Code, refused.Body.Length));
        Assert.Equal("data", client.Next().Text);
        Assert.Equal(1, silo.Replica.Counters.RefusedReplies);
        Assert.Contains("MaxReplyBytes", Assert.Single(client.Refusals), StringComparison.Ordinal);
    }

    [Fact]
    public void A_change_during_a_watched_list_is_told_right_after_it()
    {
        var silo = new TestSilo(Small with { MaxReplyBytes = 1 << 20 });
        TestClient client = silo.Join();
        Fill(client, 600);
        TestClient other = silo.Join();
        silo.AutoSync = false;
        client.Add(OpCode.FilteredListWithStatsAndData, w => w.WriteRaw(List("/a", watch: true).Written));
        client.Send();
        Assert.False(client.HasFrame);
        other.AddCreate("/a/late");
        other.Send();
        silo.Sync();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        Assert.Equal((4, "/a"), client.Next().Event);
        Assert.Equal(0, silo.Replica.Machine.Watches.Count);
    }

    [Fact]
    public void The_watches_of_a_reconnect_are_set_in_slices()
    {
        var silo = new TestSilo(Small);
        TestClient client = silo.Join();
        client.Add(OpCode.SetWatches, w => w.WriteRaw(Watches(3000)));
        client.AddGet("/");
        client.Send();
        silo.Sync();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        Assert.Equal(3000, silo.Replica.Machine.Watches.Count);
        silo.AutoSync = false;
        silo.RawTurn(replica => replica.Disconnected(client));
        Assert.True(silo.Replica.WantsTurn, "all were removed at once");
        silo.Sync();
        Assert.Equal((0, 0L), (silo.Replica.Machine.Watches.Count, silo.Replica.Machine.Watches.Bytes));
    }

    [Fact]
    public void Watches_of_who_has_left_fire_no_more_and_new_ones_of_the_same_session_do()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.Add(OpCode.SetWatches, w => w.WriteRaw(Watches(3000)));
        client.Send();
        silo.AutoSync = false;
        silo.RawTurn(replica => replica.Disconnected(client));
        Assert.NotEqual(0, silo.Replica.Machine.Watches.Count);
        silo.AutoSync = true;
        TestClient again = new TestClient(silo).Hello(client.SessionId, client.Password);
        Assert.True(again.Welcomed());
        again.Add(OpCode.Exists, w =>
        {
            w.WriteString("/w7");
            w.WriteBool(true);
        });
        again.AddCreate("/w7");
        again.AddCreate("/w8");
        again.Send();
        Assert.Equal(CoordErrorCode.NoNode, again.Next().Code);
        Assert.Equal((1, "/w7"), again.Next().Event);
        Assert.Equal("/w7", again.Next().Text);
        Assert.Equal("/w8", again.Next().Text);
        Assert.False(again.HasFrame);
    }

    [Fact]
    public void Watches_beyond_the_limit_are_refused()
    {
        var silo = new TestSilo(
            TestSilo.DefaultOptions with { Watches = new WatchLimits { MaxOfSession = 2, Max = 3 } });
        TestClient client = silo.Join().AsSdk();
        TestClient other = silo.Join().AsSdk();
        foreach (string path in new[] { "/w0", "/w1", "/w0", "/w2" })
        {
            AddExists(client, path);
        }

        client.Send();
        CoordErrorCode[] codes = [.. Enumerable.Range(0, 4).Select(_ => client.Next().Code)];
        Assert.Equal(
            [CoordErrorCode.NoNode, CoordErrorCode.NoNode, CoordErrorCode.NoNode, CoordErrorCode.ThrottledOp], codes);

        // Three in all.
        AddExists(other, "/w0");
        AddExists(other, "/w1");
        other.Send();
        Assert.Equal((CoordErrorCode.NoNode, CoordErrorCode.ThrottledOp), (other.Next().Code, other.Next().Code));
        Assert.Equal(2, silo.Replica.Counters.RefusedWatches);
        Assert.Contains("more watches", Assert.Single(client.Refusals), StringComparison.Ordinal);
        Assert.Null(client.Closed);

        // A client does not look at the answer of this one.
        other.Add(OpCode.SetWatches, w => w.WriteRaw(Watches(3)));
        other.Send();
        Assert.Contains("more watches", other.Closed);
    }

    [Fact]
    public void A_request_whose_serving_throws_ends_its_connection_only()
    {
        var options = TestSilo.DefaultOptions with
        {
            Authentication = new AuthenticationOptions { Providers = [new BrokenProvider()] },
        };
        var silo = new TestSilo(options);
        TestClient client = silo.Join();
        TestClient other = silo.Join();
        client.AddAuth("broken", "x");
        client.AddGet("/");
        client.Send();
        Assert.False(client.HasFrame);
        Assert.Contains("NotSupportedException", client.Closed);
        Assert.Equal((1L, 0), (silo.Replica.Counters.Faults, client.Unreleased));
        other.AddGet("/");
        other.Send();
        Assert.Equal(CoordErrorCode.Ok, other.Next().Code);
    }

    private static void AddExists(TestClient client, string path) => client.Add(OpCode.Exists, w =>
    {
        w.WriteString(path);
        w.WriteBool(true);
    });

    private static void Fill(TestClient client, int children)
    {
        client.AddCreate("/a", "data");
        for (int i = 0; i < children; i++)
        {
            client.AddCreate("/a/" + LongName + i, "some data", mode: i % 2);
        }

        client.Send();
        for (int i = 0; i <= children; i++)
        {
            Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        }
    }

    private static JuteWriter BodyOf(OpCode op)
    {
        var body = new JuteWriter();
        switch (op)
        {
            case OpCode.MultiRead:
                body.WriteRaw(GetsOf("/a", 400));
                break;
            case OpCode.ListRecursive:
                body.WriteString("/");
                body.WriteInt(int.MaxValue);
                break;
            case OpCode.GetAllChildrenNumber or OpCode.GetEphemerals:
                body.WriteString("/a");
                break;
            case OpCode.FilteredList:
                body.WriteString("/a");
                body.WriteBool(false);
                body.WriteByte(1);
                break;
            default:
                return List("/a", watch: false);
        }

        return body;
    }

    private static JuteWriter List(string path, bool watch)
    {
        var body = new JuteWriter();
        body.WriteString(path);
        body.WriteBool(watch);
        body.WriteByte(0);
        body.WriteBool(true);
        body.WriteBool(true);
        return body;
    }

    private static byte[] GetsOf(string path, int count)
    {
        var body = new JuteWriter();
        for (int i = 0; i < count; i++)
        {
            body.WriteInt((int)OpCode.GetData);
            body.WriteBool(false);
            body.WriteInt(-1);
            body.WriteString(path);
            body.WriteBool(false);
        }

        body.WriteInt(-1);
        body.WriteBool(true);
        body.WriteInt(-1);
        return body.Written.ToArray();
    }

    private static byte[] Watches(int count)
    {
        var body = new JuteWriter();
        body.WriteLong(0);
        body.WriteInt(0);
        body.WriteInt(count);
        for (int i = 0; i < count; i++)
        {
            body.WriteString("/w" + i);
        }

        body.WriteInt(0);
        return body.Written.ToArray();
    }

    private static int StatVersion(Reply reply) => new JuteReader(reply.Body).ReadStat().Version;

    // How often a multiRead's answer has this data.
    private static int CountOf(Reply reply, string data)
    {
        var reader = new JuteReader(reply.Body);
        int count = 0;
        while (reader.ReadInt() == (int)OpCode.GetData)
        {
            reader.ReadBool();
            reader.ReadInt();
            count += System.Text.Encoding.UTF8.GetString(reader.ReadBuffer()) == data ? 1 : 0;
            reader.ReadStat();
        }

        return count;
    }

    private sealed class BrokenProvider : IAuthenticationProvider
    {
        public string Scheme => "broken";

        public IReadOnlyList<string>? Authenticate(IClientConnection connection, ReadOnlySpan<byte> credentials) =>
            throw new NotSupportedException("a defect");
    }
}
