using System.Net;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Requests that do no harm alone, but would if hundreds of sessions sent them at the same moment.</summary>
public sealed class ThrongTests
{
    [Theory]
    [InlineData(OpCode.GetChanges)]
    [InlineData(OpCode.LinearizableRead)]
    public void Large_reads_between_two_writes_are_spread_over_many_turns(OpCode op)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { HeavyWriteZnodes = 200 });
        TestClient[] clients = Join(silo, 40);
        clients[0].AddCreate("/large", new string('x', 300_000));
        clients[0].Add(OpCode.Multi, w => Multi(w, 20, OpCode.Create, i => TestClient.WriteCreate(w, LongPath(i))));
        clients[0].Send();
        long since = clients[0].Next().Zxid;
        clients[0].Next();

        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            SendBetweenWrites(client, () => client.Add(op, WriteRead));
        }

        // All first writes are in the log, but only a few second ones. The other reads can still wait.
        Assert.InRange(Unapplied(silo), clients.Length, clients.Length + 4);
        silo.Sync();
        Assert.All(clients, static client => Assert.Equal(
            [CoordErrorCode.Ok, CoordErrorCode.Ok, CoordErrorCode.Ok],
            [client.Next().Code, client.Next().Code, client.Next().Code]));

        void WriteRead(JuteWriter w)
        {
            if (op == OpCode.GetChanges)
            {
                w.WriteString("/");
                w.WriteInt(1);
                w.WriteLong(since);
            }
            else
            {
                w.WriteInt((int)OpCode.GetData);
                w.WriteString("/large");
                w.WriteBool(false);
            }
        }
    }

    [Fact]
    public void Reads_between_two_writes_are_not_all_answered_if_their_znode_has_grown()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 250_000 });
        TestClient[] clients = Join(silo, 200);
        TestClient grower = silo.Join();
        TestClient honest = silo.Join();
        grower.AddCreate("/grows");
        grower.AddCreate("/large", new string('x', 100_000));
        grower.Send();

        silo.AutoSync = false;
        grower.AddSet("/grows", new string('x', 100_000));
        grower.Send();
        foreach (TestClient client in clients.Append(honest))
        {
            SendBetweenWrites(client, () => client.AddGet(client == honest ? "/large" : "/grows"));
        }

        silo.Sync();
        Assert.InRange(clients.Sum(static client => client.Output.Length), 1_000_000, 10_000_000);
        Assert.Contains("between two writes", clients[^1].Closed, StringComparison.Ordinal);
        Assert.Equal((null, null), (grower.Closed, honest.Closed));
    }

    [Fact]
    public void Reads_between_two_writes_that_have_each_grown_a_little_count_together()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 250_000 });
        TestClient[] clients = Join(silo, 100);
        (TestClient grower, TestClient honest) = (silo.Join(), silo.Join());
        grower.AddCreate("/grows");
        grower.Send();

        silo.AutoSync = false;
        grower.AddSet("/grows", new string('x', 60_000));
        grower.Send();
        foreach (TestClient client in clients.Append(honest))
        {
            SendBetweenWrites(client, () => Repeat(client == honest ? 1 : 10, () => client.AddGet("/grows")));
        }

        silo.Sync();
        Assert.InRange(clients.Sum(static client => client.Output.Length), 1_000_000, 20_000_000);
        Assert.Null(honest.Closed);
    }

    [Fact]
    public void A_write_waits_for_a_read_of_the_history_before_it()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        silo.AutoSync = false;
        SendBetweenWrites(client, () => client.Add(OpCode.GetChanges, w =>
        {
            w.WriteString("/");
            w.WriteInt(1);
            w.WriteLong(silo.Replica.Machine.LastApplied);
        }));
        Assert.Equal(1, Unapplied(silo));
        silo.Sync();
        Repeat(3, () => Assert.Equal(CoordErrorCode.Ok, client.Next().Code));
    }

    [Fact]
    public void Small_reads_between_the_writes_of_many_sessions_take_several_turns_and_close_nobody()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 50_000 });
        TestClient[] clients = Join(silo, 100);
        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            SendBetweenWrites(client, () => Repeat(25, () => client.AddGet("/")));
        }

        SyncOnce(silo);
        Assert.InRange(Unapplied(silo), clients.Length, 2 * clients.Length);
        silo.Sync();
        Assert.Equal(0, Unapplied(silo));
        Assert.All(clients, static client => Assert.Null(client.Closed));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Few_writes_are_under_way_if_many_small_reads_wait_before_each(int znodes)
    {
        const int Reads = 200;
        var silo = new TestSilo();
        TestClient[] clients = Join(silo, 30);
        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            Repeat(10, () =>
            {
                client.Add(OpCode.Multi, w => Multi(w, znodes, OpCode.Check, _ => Check(w)));
                Repeat(Reads, () => client.AddGet("/"));
            });
            client.Send();
        }

        while (silo.Replica.WantsTurn)
        {
            silo.RawTurn(static _ => { });
        }

        // No read waits before the first write of each client.
        Assert.InRange((Unapplied(silo) - clients.Length) * Reads, Reads, 8_192);
        silo.Sync();
        Assert.All(clients, static client => Assert.Equal((0, null), (client.Unreleased, client.Closed)));
    }

    [Fact]
    public void No_limit_refuses_multis_of_ten_thousand_creates_or_a_list_of_a_hundred_thousand_children()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.AddCreate("/a");
        client.Send();
        foreach (TestClient writer in Join(silo, 10))
        {
            writer.Add(OpCode.Multi, static w => Multi(
                w, 10_000, OpCode.Create, _ => TestClient.WriteCreate(w, "/a/child-", mode: 2)));
            writer.Send();
        }

        client.Add(OpCode.GetChildren, static w => WatchedPathRequest.Write(w, "/a", watch: false));
        client.Send();
        client.Next();
        Assert.Equal(100_000, new JuteReader(client.Next().Body).ReadInt());
    }

    [Fact]
    public void Multis_that_overwrite_large_data_and_fail_share_a_turn()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.AddCreate("/large", new string('x', 1_000_000));
        client.Send();
        silo.AutoSync = false;
        Repeat(500, () => client.Add(OpCode.Multi, static w => Multi(w, 2, OpCode.SetData, i =>
        {
            w.WriteString(i == 0 ? "/large" : "/none");
            w.WriteBuffer([]);
            w.WriteInt(-1);
        })));
        client.Send();
        Assert.Equal(500, Unapplied(silo));
        SyncOnce(silo);
        Assert.Equal(0, Unapplied(silo));
    }

    [Fact]
    public void A_client_that_reads_what_it_has_just_enlarged_is_not_closed_for_the_reads_of_others()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 250_000 });
        TestClient[] clients = Join(silo, 200);
        TestClient own = silo.Join();
        own.AddCreate("/own");
        own.Send();
        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            SendBetweenWrites(client, () => Repeat(100, () => client.AddGet("/")));
        }

        own.AddSet("/own", new string('x', 100_000));
        own.AddGet("/own");
        own.AddSet("/own", "small again");
        own.Send();
        silo.Sync();
        Assert.All(clients.Append(own), static client => Assert.Null(client.Closed));
    }

    [Fact]
    public void A_line_of_writes_that_never_ends_leaves_time_for_other_sessions_that_wait()
    {
        const int Rounds = 20;
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 100_000, HeavyWriteZnodes = 400 });
        TestClient[] clients = Join(silo, 200);
        (TestClient large, TestClient other) = (silo.Join(), silo.Join());
        silo.AutoSync = false;
        large.Add(OpCode.Multi, w => Multi(w, 400, OpCode.Check, _ => Check(w)));
        large.Send();
        // The login waits for the write before it.
        other.Add(OpCode.Check, Check);
        other.AddAuth("digest", "user:secret");
        other.Send();
        foreach (TestClient client in clients)
        {
            Repeat(Rounds, () =>
            {
                client.Add(OpCode.Multi, w => Multi(w, 2, OpCode.Check, _ => Check(w)));
                client.AddGet("/");
            });
            client.Send();
        }

        Repeat(6, () => SyncOnce(silo));
        Assert.Equal(CoordErrorCode.Ok, other.Next().Code);
        Assert.True(other.HasFrame);
    }

    [Fact]
    public void The_line_of_writes_fills_its_room_in_one_turn_whatever_the_order_of_its_sessions()
    {
        const int Room = 600;
        var silo = new TestSilo(TestSilo.DefaultOptions with { HeavyWriteZnodes = Room });
        TestClient[] clients = Join(silo, 2_000);
        silo.AutoSync = false;
        for (int i = 0; i < clients.Length; i++)
        {
            // The line takes them from both halves in turn.
            int checks = i < clients.Length / 2 ? 2 : 4;
            clients[i].Add(OpCode.Multi, w => Multi(w, checks, OpCode.Check, _ => Check(w)));
            clients[i].Send();
        }

        SyncOnce(silo);
        Assert.InRange(Unapplied(silo), Room / 4, Room / 2);
        silo.Sync();
        Assert.All(clients, static client => Assert.Equal(CoordErrorCode.Ok, client.Next().Code));
    }

    [Fact]
    public void One_client_cannot_make_a_turn_ask_all_waiting_sessions_again_and_again()
    {
        const int Rounds = 1_000;
        var silo = new TestSilo(TestSilo.DefaultOptions with { HeavyWriteZnodes = 4 });
        TestClient[] clients = Join(silo, 1_000);
        TestClient chain = silo.Join();
        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            client.Add(OpCode.Multi, w => Multi(w, 4, OpCode.Check, _ => Check(w)));
            client.Send();
        }

        // Each login waits for the sync before it, and a lone member answers that within the turn.
        for (int i = 0; i < Rounds; i++)
        {
            chain.AddSync("/");
            chain.AddAuth("digest", "user:secret");
        }

        int before = chain.Output.Length;
        chain.Send();
        int answers = FrameDecoder.Scan(chain.Output.Written[before..], 0, int.MaxValue).Frames;
        Assert.InRange(answers, 1, Rounds / 5);
        silo.Sync();
        Assert.Equal(2 * Rounds, FrameDecoder.Scan(chain.Output.Written[before..], 0, int.MaxValue).Frames);
    }

    [Fact]
    public void Padding_behind_the_end_of_a_session_does_not_reach_the_log()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.Add(OpCode.CloseSession, static w => w.WriteRaw(new byte[400_000]));
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        Assert.InRange(silo.Replica.Counters.MaxProposalBytes, 1, 200);
    }

    [Fact]
    public void A_write_that_reaches_a_limit_is_counted_and_the_log_names_the_limit()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { Children = 2 } });
        TestClient client = silo.Join();
        client.AddCreate("/a");
        client.AddCreate("/a");
        client.AddCreate("/b");
        client.AddSet("/a", "fine");
        client.Send();
        Assert.Equal(
            [CoordErrorCode.Ok, CoordErrorCode.NodeExists, CoordErrorCode.QuotaExceeded, CoordErrorCode.Ok],
            Enumerable.Range(0, 4).Select(_ => client.Next().Code));
        Assert.Equal(1, silo.Replica.Counters.RefusedWrites);
        Assert.Contains(nameof(CoordLimits.MaxChildren), Assert.Single(client.Refusals), StringComparison.Ordinal);
    }

    [Fact]
    public void The_log_tells_an_access_control_list_that_is_too_long_from_one_that_is_invalid()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { AclEntries = 1 } });
        TestClient client = silo.Join();
        string[][] lists = [["no colon"], ["a:b", "c:d"]];
        foreach (string[] ids in lists)
        {
            client.Add(OpCode.SetAcl, w =>
            {
                w.WriteString("/");
                w.WriteAcl([.. ids.Select(id => new Acl(Permissions.All, "digest", id))]);
                w.WriteInt(-1);
            });
        }

        client.Send();
        Assert.All(lists, _ => Assert.Equal(CoordErrorCode.InvalidAcl, client.Next().Code));
        Assert.Contains(nameof(CoordLimits.MaxAclEntries), Assert.Single(client.Refusals), StringComparison.Ordinal);
    }

    [Fact]
    public void The_end_of_a_session_that_takes_several_entries_is_not_a_refusal()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { Bytes = 1_000 } });
        TestClient client = silo.Join();
        Repeat(3, () => client.AddCreate("/owned-", new string('x', 600), mode: 3));
        client.Add(OpCode.CloseSession);
        client.Send();
        silo.Pass(1_000);
        Assert.Equal((0, 0), (silo.Replica.Machine.EphemeralCount, silo.Replica.Counters.RefusedWrites));
        Assert.Empty(client.Refusals);
    }

    [Fact]
    public void A_client_is_not_cut_because_others_have_read_much_between_their_writes()
    {
        var silo = new TestSilo();
        TestClient[] hogs = Join(silo, 29);
        TestClient honest = silo.Join();
        honest.AddCreate("/large", new string('x', 1_000_000));
        honest.Send();

        // Together, they leave less of the turn than the last read needs.
        silo.AutoSync = false;
        Array.ForEach(hogs, hog => SendBetweenWrites(hog, () => hog.AddGet("/" + new string('p', 100_000))));
        SendBetweenWrites(honest, () => honest.AddGet("/large"));
        silo.Sync();
        Assert.Null(honest.Closed);
        Assert.All(Enumerable.Range(0, 4), _ => Assert.Equal(CoordErrorCode.Ok, honest.Next().Code));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(16)]
    public void A_client_may_read_more_between_its_writes_than_one_turn_allows(int readsInARow)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 50_000 });
        TestClient client = silo.Join();
        client.AddCreate("/large", new string('x', 50_000));
        client.Send();
        client.AddSet("/", "");
        for (int i = 1; i <= 16; i++)
        {
            client.AddGet("/large");
            if (i % readsInARow == 0)
            {
                client.AddSet("/", "");
            }
        }

        client.Send();
        Assert.Null(client.Closed);
        Assert.All(
            Enumerable.Range(0, 18 + (16 / readsInARow)), _ => Assert.Equal(CoordErrorCode.Ok, client.Next().Code));
    }

    [Theory]
    [InlineData(150, 0)]
    [InlineData(300, 0)]
    [InlineData(0, 3_000)]
    public void Older_and_newer_clients_and_those_elsewhere_pass_a_throng_that_sends_the_same(int checks, int bytes)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { HeavyWriteZnodes = 200 });
        TestClient older = silo.Join();
        TestClient[] throng = Join(silo, checks > 0 ? 20 : 500);
        TestClient elsewhere = JoinFromElsewhere(silo);
        throng = [.. throng, .. Join(silo, throng.Length)];
        TestClient[] others = [older, elsewhere, silo.Join()];
        silo.AutoSync = false;
        foreach (TestClient client in throng.Concat(others))
        {
            _ = checks > 0
                ? client.Add(OpCode.Multi, w => Multi(w, checks, OpCode.Check, _ => Check(w)))
                : client.AddSet("/", new string('x', bytes));
            client.Send();
        }

        int underWay = (int)Unapplied(silo);
        Assert.InRange(underWay, 1, throng.Length / 2);
        silo.Sync();
        long[] zxids = [.. throng.Concat(others).Select(static client => client.Next().Zxid)];
        int[] places = [.. zxids.Select(own => zxids.Count(zxid => zxid < own))];
        Assert.All(places[throng.Length..], place => Assert.InRange(place, underWay, underWay + 4));
        Assert.All(places[..throng.Length], static (place, came) => Assert.InRange(place, 0, (2 * came) + 1));
    }

    [Theory]
    [InlineData(3_200, long.MaxValue, false)]
    [InlineData(3_200, long.MaxValue, true)]
    [InlineData(int.MaxValue, 1_000_000, false)]
    public void A_throng_that_takes_all_watches_leaves_some_for_another_address(int max, long maxBytes, bool areLocal)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with
        {
            Watches = new() { Max = max, MaxBytes = maxBytes },
            LocalSessions = areLocal,
        });
        TestClient[] clients = Join(silo, 200);
        int[] watches = [.. clients.Select(static client => TakeAll(client.AsSdk()))];
        Assert.Equal(0, watches[^1]);
        Assert.NotEqual(0, TakeAll(JoinFromElsewhere(silo)));

        silo.Turn(replica => replica.Disconnected(clients[0]));
        Assert.InRange(TakeAll(clients[^1]), watches[0] / 2, watches[0]);

        static int TakeAll(TestClient client) => Enumerable.Range(0, int.MaxValue).First(number =>
        {
            client.Add(OpCode.Exists, w =>
            {
                // A path that others watch too would take less room.
                w.WriteString($"/{client.SessionId}-{number}");
                w.WriteBool(true);
            });
            client.Send();
            return client.Next().Code == CoordErrorCode.ThrottledOp;
        });
    }

    [Fact]
    public void A_short_request_passes_idle_sessions_that_begin_a_flood_at_the_same_moment()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 100_000 });
        TestClient[] clients = Join(silo, 400);
        TestClient other = clients[200];
        silo.RawTurn(replica => Array.ForEach(clients, client =>
        {
            Repeat(client == other ? 1 : 20, () => client.AddGet("/"));
            client.SendIn(replica);
        }));
        silo.RawTurn(static _ => { });

        Assert.True(other.HasFrame);
        Assert.InRange(clients.Count(static client => client.HasFrame), 1, 100);
    }

    [Fact]
    public void A_long_request_does_not_wait_for_all_short_ones()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 20_000 });
        TestClient[] clients = Join(silo, 1_000);
        TestClient other = silo.Join();
        Array.ForEach(clients, static client => client.AddGet("/"));
        other.AddGet("/");
        other.AddSet("/", new string('x', 900_000));
        silo.RawTurn(replica => Array.ForEach([.. clients, other], client => client.SendIn(replica)));
        while (!other.HasFrame && silo.Replica.WantsTurn)
        {
            silo.RawTurn(static _ => { });
        }

        Assert.True(other.HasFrame);
        Assert.InRange(clients.Count(static client => client.HasFrame), 1, 500);
    }

    private static TestClient JoinFromElsewhere(TestSilo silo)
    {
        var client = new TestClient(silo) { RemoteEndPoint = IPEndPoint.Parse("192.0.2.1:1") };
        Assert.True(client.Hello().Welcomed());
        return client;
    }

    private static TestClient[] Join(TestSilo silo, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => silo.Join())];

    private static void SendBetweenWrites(TestClient client, Action addReads)
    {
        client.Add(OpCode.Check, Check);
        addReads();
        client.Add(OpCode.Check, Check);
        client.Send();
    }

    private static void SyncOnce(TestSilo silo)
    {
        long token = silo.Store.Sync();
        silo.RawTurn(token == 0 ? static _ => { } : replica => replica.Persisted(token));
    }

    private static void Repeat(int times, Action action)
    {
        for (int i = 0; i < times; i++)
        {
            action();
        }
    }

    private static long Unapplied(TestSilo silo) =>
        silo.Replica.Raft.Log.LastIndex.Value - silo.Replica.Machine.LastApplied;

    private static string LongPath(int number) => "/" + number + new string('n', 16_000);

    private static void Check(JuteWriter w)
    {
        w.WriteString("/");
        w.WriteInt(-1);
    }

    private static void Multi(JuteWriter w, int count, OpCode op, Action<int> body)
    {
        for (int i = 0; i <= count; i++)
        {
            w.WriteInt(i < count ? (int)op : -1);
            w.WriteBool(i == count);
            w.WriteInt(-1);
            if (i < count)
            {
                body(i);
            }
        }
    }
}
