using System.Net;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Requests that do no harm alone, but would if hundreds of sessions sent them at the same moment.</summary>
public sealed class ThrongTests
{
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
        var silo = new TestSilo(TestSilo.DefaultOptions with { ApplyWork = 50_000 });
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
