using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Large writes take several entries, and the writes of others pass between them.</summary>
public sealed class LargeWriteTests
{
    private const int Bytes = 20_000;
    private const int Entries = 100;

    private static readonly ReplicaOptions _options =
        TestSilo.DefaultOptions with { MaxEntryBytes = 5 * Bytes / Entries };

    [Theory]
    [InlineData(4_000, 250, CoordErrorCode.Ok)]
    [InlineData(5_000, 250, CoordErrorCode.BadArguments)]
    [InlineData(140_000, 1, CoordErrorCode.BadArguments)]
    public void A_multi_in_a_large_frame_may_name_only_so_many_znodes(int checks, int depth, CoordErrorCode code)
    {
        TestClient client = new TestSilo().Join();
        client.Add(OpCode.Multi, w => WriteChecks(w, checks, string.Concat(Enumerable.Repeat("/a", depth))));
        client.Send();
        Assert.Equal(code, client.Next().Code);
    }

    [Fact]
    public void A_path_that_only_a_large_frame_can_carry_cannot_be_watched()
    {
        TestClient client = new TestSilo().Join();
        client.Add(OpCode.AddWatch, static w =>
        {
            w.WriteString(new string('/', CoordLimits.MaxWatchedPathBytes + 1));
            w.WriteInt(1);
        });
        client.Send();
        Assert.Equal(CoordErrorCode.ThrottledOp, client.Next().Code);
    }

    [Fact]
    public void Many_sessions_with_one_large_result_each_take_bounded_memory_and_leave_room_for_small_ones()
    {
        const int Limit = 100_000;
        var silo = new TestSilo(TestSilo.DefaultOptions with { EntryLimits = new() { ResultBytes = Limit } });
        static CoordErrorCode Write(TestClient client, int checks)
        {
            client.Add(OpCode.Numbered, w =>
            {
                w.WriteLong(1);
                w.WriteLong(1);
                w.WriteInt((int)OpCode.Multi);
                WriteChecks(w, checks, "/");
            });
            client.Send();
            return client.Next().Code;
        }

        TestClient[] clients = [.. Enumerable.Range(0, 50).Select(_ => silo.Join())];
        CoordErrorCode[] codes = [.. clients.Select(client => Write(client, checks: 2_000))];
        Assert.Equal((CoordErrorCode.Ok, CoordErrorCode.ThrottledOp), (codes[0], codes[^1]));
        Assert.InRange(silo.Replica.Machine.Sessions.ResultBytes, 2 * Limit, 3 * Limit);
        Assert.Equal(CoordErrorCode.Ok, Write(clients[^1], checks: 10));
        Assert.Equal(CoordErrorCode.Ok, Write(clients[0], checks: 2_000));
    }

    // Each new session once got an equal share, and the earlier ones kept their larger shares.
    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public void Sessions_that_hoard_small_results_one_after_the_other_take_bounded_memory(int pipeline)
    {
        const int Limit = 500_000;
        var silo = new TestSilo(TestSilo.DefaultOptions with
        {
            Memory = new MemoryScale(MemoryScale.AmpleBytes / 16),
            EntryLimits = new() { ResultBytes = 32 * Limit },
        });
        for (int session = 0; session < 30; session++)
        {
            TestClient client = silo.Join();
            long before = silo.Replica.Machine.Sessions.ResultBytes;
            for (int number = 1; number <= 100; number++)
            {
                client.Add(OpCode.Numbered, w =>
                {
                    w.WriteLong(number);
                    w.WriteLong(1);
                    w.WriteInt((int)OpCode.Create);
                    TestClient.WriteCreate(w, $"/{session}-{number}{new string('x', 1_500)}", "");
                });
                if (number % pipeline == 0)
                {
                    client.Send();
                }
            }

            Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
            Assert.InRange(silo.Replica.Machine.Sessions.ResultBytes - before, 1, before < 2 * Limit ? Limit : 4096);
        }

        Assert.InRange(silo.Replica.Machine.Sessions.ResultBytes, 2 * Limit, 3 * Limit);
    }

    // Such a path ended the estimate of the result early, so that large results passed for small ones.
    [Fact]
    public void A_short_write_with_too_many_slashes_keeps_no_result()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.Add(OpCode.Numbered, w =>
        {
            w.WriteLong(1);
            w.WriteLong(1);
            w.WriteInt((int)OpCode.Multi);
            WriteChecks(w, 1, new string('/', (CoordLimits.MaxWriteNames / 8) + 1));
        });
        client.Send();
        Assert.Equal((CoordErrorCode.BadArguments, 0), (client.Next().Code, silo.Replica.Machine.Sessions.ResultBytes));
    }

    [Fact]
    public void Others_pass_a_large_write_and_its_own_session_does_not()
    {
        var silo = new TestSilo(_options);
        TestClient bulk = silo.Join();
        TestClient other = silo.Join();
        silo.AutoSync = false;
        bulk.AddCreate("/large", new string('x', Bytes));
        bulk.AddCreate("/after");
        bulk.Send();
        other.AddCreate("/small");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();

        long large = Created(bulk);
        Assert.InRange(large - Created(other), Entries * 8 / 10, Entries + 1);
        Assert.Equal(large + 1, Created(bulk));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_large_write_happens_once_if_the_leader_crashes_in_the_middle(bool isRepeated)
    {
        var group = new TestGroup(3, 21, _options);
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient client = group.Join(follower);
        client.AddCreate("/large", new string('x', Bytes));
        client.AddSet("/large", new string('y', Bytes));
        client.Send();
        group.RunUntil(() => follower.Replica.Machine.IsCollecting, "some parts");
        if (isRepeated)
        {
            // A new leader begins anew, whether the parts are still there or not.
            leader.Crash();
            group.RunUntil(() => group.Leader is { } next && next != leader, "another leader");
            leader.Start();
        }

        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        client.AddGet("/large");
        client.Send();
        Reply reply = group.Next(client);
        Assert.Equal(Bytes, reply.Body.Count(letter => letter == 'y'));
        RequireSameState(group);
    }

    [Fact]
    public void Snapshots_are_taken_between_large_writes_that_never_end()
    {
        const int Clients = 3;
        const int Rounds = 10;
        var group = new TestGroup(3, 22, _options with { SnapshotLogBytes = Bytes });
        group.StartAll();
        TestClient[] clients = [.. group.Members.Take(Clients).Select(member => group.Join(member, timeoutMs: 40_000))];
        foreach ((int number, TestClient client) in clients.Index())
        {
            client.AddCreate($"/{number}");
            for (int i = 0; i < Rounds; i++)
            {
                client.AddSet($"/{number}", new string((char)('a' + i), Bytes));
            }

            client.Send();
        }

        foreach (TestClient client in clients)
        {
            for (int i = 0; i <= Rounds; i++)
            {
                Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
            }
        }

        Assert.All(group.Members, member =>
        {
            Assert.InRange(member.Store.Latest!.Index.Value, Entries * Rounds, long.MaxValue);
            member.Crash();
            member.Start();
        });
        RequireSameState(group);
    }

    private static long Created(TestClient client)
    {
        Reply reply = client.Next();
        Assert.Equal(CoordErrorCode.Ok, reply.Code);
        return reply.Zxid;
    }

    private static void RequireSameState(TestGroup group) => group.RunUntil(
        () => group.Members.Select(m => m.Replica.Machine.Digest).Distinct().Count() == 1
            && group.Members.All(m => m.Replica.Machine.LastApplied == m.Replica.Raft.Log.LastIndex.Value),
        "the same state everywhere");

    private static void WriteChecks(JuteWriter writer, int count, string path)
    {
        for (int i = 0; i < count; i++)
        {
            MultiHeader.Write(writer, OpCode.Check, done: false);
            writer.WriteString(path);
            writer.WriteInt(-1);
        }

        MultiHeader.Write(writer, OpCode.Error, done: true);
    }
}
