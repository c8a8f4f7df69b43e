using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>What happens when many clients speak in the same turn.</summary>
public sealed class CrowdedTurnTests
{
    [Fact]
    public void Short_logins_after_a_long_one_are_divided_over_turns()
    {
        const int Logins = 50;
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 500_000 });
        TestClient client = silo.Join();
        client.AddAuth("digest", new string('u', 10_000) + ":secret");
        client.Send();
        int before = client.Output.Length;
        for (int i = 0; i < Logins; i++)
        {
            client.AddAuth("digest", $"{i}:secret");
        }

        silo.RawTurn(client.SendIn);
        Assert.InRange((client.Output.Length - before) / WireFrames.ReplyHeaderBytes, 1, Logins - 1);
        silo.Sync();
        Assert.Equal((Logins * WireFrames.ReplyHeaderBytes, null), (client.Output.Length - before, client.Closed));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Large_reads_of_many_clients_at_once_are_divided_over_turns_too(bool areNew)
    {
        const int LargeBytes = 5_000;
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 10_000, MaxReplyBytes = 20_000 });
        TestClient first = silo.Join();
        first.AddCreate("/large", new string('x', LargeBytes));
        first.Send();
        var turn = new OpenTurn();
        TestClient[] clients = [.. Enumerable.Range(0, 60).Select(_ => new TestClient(turn))];
        if (!areNew)
        {
            turn.Run(silo, clients, client => client.Hello());
            silo.Sync();
            Assert.All(clients, client => Assert.True(client.Welcomed()));
        }

        turn.Run(silo, clients, client =>
        {
            _ = areNew ? client.Hello() : client;
            client.AddGet("/large");
            client.Send();
        });
        if (areNew)
        {
            long token = silo.Store.Sync();
            silo.RawTurn(replica => replica.Persisted(token));
        }

        Assert.InRange(clients.Count(client => client.Output.Length > LargeBytes), 1, 15);
        silo.Sync();
        Assert.All(clients, client =>
        {
            Assert.True(!areNew || client.Welcomed());
            Assert.Equal((LargeBytes, 0), (client.Next().Text.Length, client.Unreleased));
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Large_reads_behind_the_writes_of_many_clients_are_divided_over_turns(bool writeAgain)
    {
        const int LargeBytes = 900_000;
        var silo = new TestSilo();
        TestClient first = silo.Join();
        first.AddCreate("/large", new string('x', LargeBytes));
        first.Send();
        var turn = new OpenTurn();
        TestClient[] clients = turn.Join(silo);
        turn.Run(silo, clients, client =>
        {
            client.AddSet("/", "1");
            client.AddGet("/large");
            _ = writeAgain ? client.AddSet("/", "2") : 0;
            client.Send();
        });
        long token = silo.Store.Sync();
        silo.RawTurn(replica => replica.Persisted(token));

        Assert.InRange(clients.Count(client => client.Output.Length > LargeBytes), 1, 30);
        silo.Sync();
        Assert.All(clients, client =>
        {
            Assert.Equal((CoordErrorCode.Ok, LargeBytes), (client.Next().Code, client.Next().Text.Length));
            Assert.True(!writeAgain || client.Next().Code == CoordErrorCode.Ok);
        });
    }

    [Fact]
    public void A_list_that_changed_while_it_was_read_has_a_zxid_before_that_change()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 10_000 });
        var turn = new OpenTurn();
        TestClient[] clients = turn.Join(silo);
        (TestClient reader, TestClient writer, TestClient filler) = (clients[0], clients[1], silo.Join());
        for (int i = 0; i < 3_000; i++)
        {
            filler.AddCreate("/n-", mode: 2);
        }

        filler.Send();
        long filled = Enumerable.Range(0, 3_000).Max(_ => filler.Next().Zxid);
        turn.Run(silo, [reader, writer], client =>
        {
            _ = client == writer ? client.AddCreate("/late") : client.Add(OpCode.GetChildren, w =>
            {
                w.WriteString("/");
                w.WriteBool(true);
            });
            client.Send();
        });
        silo.Sync();

        // If the connection ends between these two frames, the client sets its watch again from the first one's zxid.
        Assert.Equal(filled, reader.Next().Zxid);
        Assert.Equal(((int)WatchEventType.NodeChildrenChanged, "/"), reader.Next().Event);
    }

    [Fact]
    public void A_multi_read_that_is_longer_than_a_turn_still_ends_in_its_first_slice()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        AddMultiRead(client, 6_000);
        client.Send();
        Assert.Equal((CoordErrorCode.Ok, 0), (client.Next().Code, silo.Replica.Counters.Pauses));
    }

    [Fact]
    public void Few_syncs_wait_for_the_leader_and_those_of_other_clients_pass_a_flood()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        (TestClient greedy, TestClient other) = (group.Join(leader), group.Join(leader));
        group.Loses = static (_, _, _) => true;
        for (int i = 0; i < 10_000; i++)
        {
            greedy.AddSync("/");
            greedy.Send();
        }

        Assert.Equal(CoordLimits.MaxWaitingSyncs, ((ClientSession)greedy.Attachment!).Barriers);
        other.AddSync("/");
        other.Send();
        Assert.Equal(1, ((ClientSession)other.Attachment!).Barriers);
    }

    [Theory]
    [InlineData(OpCode.Ping, 64)]
    [InlineData(OpCode.Sync, 1_000)]
    public void A_flood_of_questions_for_the_leader_takes_many_turns(OpCode op, int mostInTurn)
    {
        const int Questions = 20_000;
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { TurnWork = 500_000 });
        TestMember leader = group.StartAll();
        TestClient client = group.Join(leader);
        for (int i = 0; i < Questions; i++)
        {
            client.Add(op, op == OpCode.Sync ? static w => w.WriteString("/") : null);
        }

        // Without its followers, the leader answers none of them.
        group.Loses = static (_, _, _) => true;
        client.Send();
        var session = (ClientSession)client.Attachment!;
        Assert.InRange(session.WaitingPings + session.Barriers, 1, mostInTurn);
        group.Loses = null;
        for (int i = 0; i < Questions; i++)
        {
            Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        }
    }

    [Fact]
    public void Lost_writes_that_need_several_turns_are_sent_again_only_once()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { WindowWork = 100_000_000 });
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient[] clients = [.. Enumerable.Range(0, 16_000).Select(_ => new TestClient(follower).Hello())];
        group.RunUntil(() => clients.All(static client => client.HasFrame), "the welcomes");
        long before = leader.Replica.Raft.Log.LastIndex.Value;
        group.Loses = static (_, _, _) => true;
        foreach (TestClient client in clients)
        {
            Assert.True(client.Welcomed());
            client.AddSet("/", new string('x', 215));
            client.Send();
        }

        // While the disks stand still, no write is answered.
        long forwarded = 0;
        group.Loses = (_, _, bytes) => (forwarded += bytes[0] == (byte)EnvelopeKind.Forward ? bytes.Length : 0) < 0;
        Array.ForEach(group.Members, static member => member.IsDiskStuck = true);
        follower.Turn(replica => replica.PeerUnreachable(leader.Id));
        group.Run(300);
        Assert.Equal(before + clients.Length, leader.Replica.Raft.Log.LastIndex.Value);
        Assert.InRange(forwarded, (4 << 20) + 100_000, 5 << 20);
        Array.ForEach(group.Members, static member => member.IsDiskStuck = false);
        Assert.All(clients, client => Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code));
    }

    private static int AddMultiRead(TestClient client, int gets) => client.Add(OpCode.MultiRead, w =>
    {
        for (int i = 0; i < gets; i++)
        {
            MultiHeader.Write(w, OpCode.GetData, done: false);
            WatchedPathRequest.Write(w, "/", watch: false);
        }

        MultiHeader.Write(w, OpCode.Error, done: true);
    });

    private static int TurnsUntilAnswer(TestSilo silo, TestClient client)
    {
        int turns = 0;
        for (; !client.HasFrame && silo.Replica.WantsTurn; turns++)
        {
            silo.RawTurn(static _ => { });
        }

        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        return turns;
    }

    /// <summary>Lets many clients speak in one turn.</summary>
    private sealed class OpenTurn : ITurns
    {
        private Replica? _replica;

        public void Turn(Action<Replica> events) => events(_replica!);

        public TestClient[] Join(TestSilo silo)
        {
            TestClient[] clients = [.. Enumerable.Range(0, 60).Select(_ => new TestClient(this))];
            Run(silo, clients, static client => client.Hello());
            silo.Sync();
            Assert.All(clients, static client => Assert.True(client.Welcomed()));
            return clients;
        }

        public void Run(TestSilo silo, TestClient[] clients, Action<TestClient> speak) => silo.RawTurn(replica =>
        {
            _replica = replica;
            Array.ForEach(clients, speak);
        });
    }
}
