using System.Globalization;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Writes that take long to apply, and ends of sessions that take more than one entry.</summary>
public sealed class HeavyWriteTests
{
    [Fact]
    public void Others_pass_a_row_of_writes_that_take_long()
    {
        var silo = new TestSilo();
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        Fill(greedy, CoordLimits.HeavyWriteZnodes + 1);
        other.AddCreate("/a");
        other.Send();
        Assert.Equal(CoordErrorCode.Ok, other.Next().Code);

        // Each removes all, finds that it must not, and takes it back: much work for a few bytes.
        const int Row = 5;
        silo.AutoSync = false;
        for (int i = 0; i < Row; i++)
        {
            greedy.Add(OpCode.Multi, RemoveInVain);
        }

        greedy.Send();
        other.AddSet("/a", "1");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();

        long[] row = [.. Enumerable.Range(0, Row).Select(_ => greedy.Next().Zxid)];
        long passed = other.Next().Zxid;
        Assert.Equal(row[0] + 1, passed);
        Assert.Equal(row.Order(), row);
        Assert.False(greedy.HasFrame);
    }

    [Fact]
    public void Connections_that_hang_up_do_not_pile_up_in_the_line()
    {
        var silo = new TestSilo();
        TestClient[] staying = [silo.Join(), silo.Join(), silo.Join()];
        Fill(staying[0], CoordLimits.HeavyWriteZnodes + 1);
        TestClient[] leaving = [.. Enumerable.Range(0, 500).Select(_ => silo.Join())];
        WeakReference[] sessions = [.. leaving.Select(static client => new WeakReference(client.Attachment))];
        silo.AutoSync = false;
        foreach (TestClient client in staying.Concat(leaving))
        {
            client.Add(OpCode.Multi, RemoveInVain);
            client.Send();
            silo.RawTurn(static _ => { });
            if (!staying.Contains(client))
            {
                silo.Turn(replica => replica.Disconnected(client));
            }
        }

        GC.Collect();
        Assert.InRange(sessions.Count(static session => session.IsAlive), 0, 100);
        silo.Sync();
        long[] row = [.. staying.Select(static client => client.Next().Zxid)];
        Assert.Equal(row.Order(), row);
    }

    [Fact]
    public void Who_hangs_up_gets_no_second_long_write_past_the_others()
    {
        var silo = new TestSilo();
        TestClient greedy = silo.Join();
        TestClient again = silo.Join();
        TestClient other = silo.Join();
        Fill(greedy, CoordLimits.HeavyWriteZnodes + 1);
        other.AddCreate("/a");
        other.Send();
        other.Next();

        silo.AutoSync = false;
        greedy.Add(OpCode.Multi, RemoveInVain);
        greedy.Send();
        silo.Turn(replica => replica.Disconnected(greedy));
        again.Add(OpCode.Multi, RemoveInVain);
        again.Send();
        other.AddSet("/a", "1");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();

        long passed = other.Next().Zxid;
        Assert.Equal(passed + 1, again.Next().Zxid);
    }

    [Fact]
    public void Answers_leave_before_a_write_that_takes_long()
    {
        var silo = new TestSilo();
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        Fill(greedy, 2000);
        silo.AutoSync = false;
        other.AddCreate("/a");
        other.Send();
        greedy.Add(OpCode.Multi, RemoveInVain);
        greedy.Send();

        long token = silo.Store.Sync();
        silo.RawTurn(replica => replica.Persisted(token));
        Assert.Equal(CoordErrorCode.Ok, other.Next().Code);
        Assert.False(greedy.HasFrame);
        Assert.True(silo.Replica.WantsTurn);

        // A read in the same turn does not put it off again.
        other.AddGet("/a");
        other.Send();
        Assert.True(greedy.HasFrame);
        Assert.Equal(CoordErrorCode.Ok, other.Next().Code);
    }

    [Fact]
    public void The_others_hear_of_a_write_that_takes_long_before_the_leader_applies_it()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestClient client = group.Join(leader);
        Fill(client, 2000);
        group.RunUntil(() => leader.Replica.Machine.ZnodeCount > 2000, "a subtree to remove");

        bool hasLeft = false;
        leader.Flushed = () => hasLeft |= leader.Replica.Raft.Log.Commit.Value > leader.Replica.Machine.LastApplied;
        client.Add(OpCode.RemoveRecursive, w =>
        {
            w.WriteString("/f");
            w.WriteInt(int.MaxValue);
        });
        client.Send();
        group.RunUntil(() => leader.Replica.Machine.ZnodeCount < 2000, "the removal");
        Assert.True(hasLeft);
    }

    [Fact]
    public void Others_pass_a_row_of_large_writes()
    {
        var silo = new TestSilo();
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        greedy.AddCreate("/a");
        greedy.Send();
        greedy.Next();
        silo.AutoSync = false;
        string large = new('x', 1 << 20);
        for (int i = 0; i < 8; i++)
        {
            greedy.AddSet("/a", large);
        }

        greedy.Send();
        other.AddCreate("/b");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        long passed = other.Next().Zxid;
        Assert.Equal(1, Enumerable.Range(0, 8).Count(_ => greedy.Next().Zxid < passed));
    }

    [Fact]
    public void Others_pass_a_row_of_writes_of_which_many_are_told()
    {
        const int Watchers = 1_000;
        var silo = new TestSilo();
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        greedy.AddCreate("/a");
        greedy.Send();
        greedy.Next();
        for (int i = 0; i < Watchers; i++)
        {
            TestClient watcher = silo.Join();
            watcher.Add(OpCode.AddWatch, w =>
            {
                w.WriteString("/");
                w.WriteInt(1);
            });
            watcher.Send();
        }

        silo.AutoSync = false;
        int[] row = [.. Enumerable.Range(0, 200).Select(_ => greedy.AddSet("/a", ""))];
        greedy.Send();
        other.AddCreate("/b");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        long passed = other.Next().Zxid;
        int before = row.Count(_ => greedy.Next().Zxid < passed);
        Assert.InRange(before, 1, 8 * CoordLimits.HeavyWriteZnodes / Watchers);
    }

    [Fact]
    public void What_another_member_decided_is_told_to_thousands_in_several_turns()
    {
        var group = new TestGroup(3);
        HideCrowds(group);
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient[] watchers = [.. Enumerable.Range(0, 400).Select(_ => JoinAndWatch(group, follower))];
        const int Writes = 500;
        TestClient writer = group.Join(leader);
        for (int i = 0; i < Writes; i++)
        {
            writer.AddSet("/", "");
        }

        writer.Send();
        group.RunUntil(
            () => leader.Replica.Machine.LastApplied - follower.Replica.Machine.LastApplied is > 0 and < Writes
                && follower.Replica.Raft.Log.Commit.Value > follower.Replica.Machine.LastApplied,
            "a turn that leaves some for the next one");
        Assert.True(follower.Replica.WantsTurn);
        group.RunUntil(
            () => follower.Replica.Machine.LastApplied == leader.Replica.Machine.LastApplied, "the follower to follow");
        foreach (TestClient watcher in watchers)
        {
            Assert.Equal(Writes, Enumerable.Range(0, Writes).Count(_ => watcher.Next().Xid == -1));
        }
    }

    [Theory]
    [InlineData(100_000, false)]
    [InlineData(10_000, true)]
    public void Who_watches_what_others_change_too_fast_for_this_member_is_cut_and_others_are_not(int most, bool isCut)
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { MaxLateEvents = most });
        HideCrowds(group);
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient other = group.Join(follower);
        TestClient[] watchers = [.. Enumerable.Range(0, 100).Select(_ => JoinAndWatch(group, follower))];
        TestClient writer = group.Join(leader);
        for (int i = 0; i < 800; i++)
        {
            writer.AddSet("/", "");
        }

        writer.Send();
        group.RunUntil(
            () => follower.Replica.Machine.LastApplied == leader.Replica.Machine.LastApplied
                && leader.Replica.Raft.Log.LastIndex.Value == leader.Replica.Machine.LastApplied,
            "the follower to follow");
        Assert.All(watchers, watcher => Assert.Equal(isCut, watcher.Closed is not null));
        Assert.Null(other.Closed);
    }

    [Fact]
    public void Who_is_judged_at_length_for_changes_that_it_may_not_see_is_cut_and_others_are_not()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { MaxLateEvents = 10_000 });
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient plain = JoinAndWatch(group, follower);
        TestClient costly = group.Join(follower);
        costly.AddAuth("digest", new string('u', 15_000) + ":x");
        Watch(group, costly);
        TestClient writer = group.Join(leader);
        writer.Add(OpCode.SetAcl, static w =>
        {
            w.WriteString("/");
            w.WriteAcl([new Acl(Permissions.Write, "world", "anyone"), new Acl(Permissions.Read, "digest", "a:b")]);
            w.WriteInt(-1);
        });
        for (int i = 0; i < 800; i++)
        {
            writer.AddSet("/", "");
        }

        writer.Send();
        group.RunUntil(() => costly.Closed is not null, "the costly watcher to be cut");
        Assert.Null(plain.Closed);
    }

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(1, 8_000, true)]
    [InlineData(200, 1, true)]
    public void Long_paths_and_nested_watches_count_as_several_late_events(int depth, int nameBytes, bool isCut)
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { MaxLateEvents = 400 });
        TestMember leader = group.StartAll();
        TestClient other = group.Join(group.Follower(leader));
        TestClient watcher = group.Join(group.Follower(leader));
        TestClient writer = group.Join(leader);
        string path = "";
        for (int i = 0; i < depth; i++)
        {
            path += "/" + new string('n', nameBytes);
            writer.AddCreate(path);
        }

        writer.Send();
        group.Run(500);
        for (int i = 1; i <= depth; i++)
        {
            Watch(group, watcher, path[..(i * (1 + nameBytes))]);
        }

        for (int i = 0; i < 100; i++)
        {
            writer.AddSet(path, "");
        }

        writer.Send();
        group.Run(500);
        Assert.Equal((isCut, null), (watcher.Closed is not null, other.Closed));
    }

    [Fact]
    public void Writers_wait_for_a_member_that_cannot_tell_its_watchers_as_fast()
    {
        const int Writes = 5_000;
        var group = new TestGroup(
            3, options: TestSilo.DefaultOptions with { ApplyWork = 100_000, MaxLateEvents = 300_000 });
        HideCrowds(group);
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient[] watchers = [.. Enumerable.Range(0, 100).Select(_ => JoinAndWatch(group, follower))];
        TestClient writer = group.Join(leader);
        for (int i = 0; i < Writes; i++)
        {
            writer.AddSet("/", "");
        }

        writer.Send();
        for (int i = 0; i < Writes; i++)
        {
            group.Next(writer);
        }

        group.RunUntil(
            () => follower.Replica.Machine.LastApplied == leader.Replica.Machine.LastApplied, "the follower to follow");
        Assert.All(watchers, watcher => Assert.Null(watcher.Closed));
    }

    [Fact]
    public void A_long_write_that_was_lost_with_its_client_stops_nobody()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient lost = group.Join(follower);
        TestClient next = group.Join(follower);
        Fill(lost, CoordLimits.HeavyWriteZnodes + 1);
        group.RunUntil(
            () => follower.Replica.Machine.ZnodeCount > CoordLimits.HeavyWriteZnodes, "a subtree to remove");

        group.Loses = (from, _, _) => from == follower.Id;
        lost.Add(OpCode.Multi, RemoveInVain);
        lost.Send();
        follower.Turn(replica => replica.Disconnected(lost));
        group.Loses = null;
        next.Add(OpCode.Multi, RemoveInVain);
        next.Send();
        group.RunUntil(() => next.HasFrame, "the next long write");
    }

    [Fact]
    public void A_small_subtree_is_no_reason_to_wait()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        TestClient other = silo.Join();
        Fill(client, 10);
        silo.AutoSync = false;
        client.Add(OpCode.Multi, RemoveInVain);
        client.Add(OpCode.Multi, RemoveInVain);
        client.Send();
        other.AddCreate("/a");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        long first = client.Next().Zxid;
        Assert.Equal(first + 1, client.Next().Zxid);
        Assert.Equal(first + 2, other.Next().Zxid);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_end_of_a_session_goes_on_until_its_last_ephemeral_is_gone(bool says)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { Znodes = 3 } });
        TestClient client = silo.Join(4_000);
        TestClient other = silo.Join(40_000);
        for (int i = 0; i < 20; i++)
        {
            client.AddCreate($"/e{i}", mode: 1);
        }

        client.Send();
        Assert.Equal(20, silo.Replica.Machine.EphemeralCount);
        long before = silo.Replica.Machine.LastApplied;
        if (says)
        {
            client.Add(OpCode.CloseSession);
            client.Send();
        }
        else
        {
            silo.Pass(6_000);
        }

        Assert.NotNull(client.Closed);
        Assert.Equal((0, 1), (silo.Replica.Machine.EphemeralCount, silo.Replica.Machine.Sessions.Count));
        Assert.Equal(before + 7, silo.Replica.Machine.LastApplied);
        Assert.Null(other.Closed);
    }

    [Fact]
    public void Nobody_waits_for_many_sessions_that_end_together()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { EndZnodes = 2 } });
        TestClient other = silo.Join();
        TestClient[] clients = [.. Enumerable.Range(0, 5).Select(_ => silo.Join())];
        foreach (TestClient client in clients)
        {
            for (int i = 0; i < 20; i++)
            {
                client.AddCreate("/e", mode: 3);
            }

            client.Send();
        }

        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            client.Add(OpCode.CloseSession);
            client.Send();
        }

        // Between two of this client's writes, one entry at most goes on with one of the ends.
        other.AddCreate("/a");
        other.Send();
        SyncOnce();
        long last = other.Next().Zxid;
        int writes = 0;
        for (; silo.Replica.Machine.Sessions.Count > 1; writes++)
        {
            other.AddSet("/a", "1");
            other.Send();
            SyncOnce();
            long zxid = other.Next().Zxid;
            Assert.InRange(zxid, last + 1, last + 2);
            last = zxid;
        }

        Assert.InRange(writes, 5 * 9, 5 * 11);
        void SyncOnce()
        {
            long done = silo.Store.Sync();
            silo.RawTurn(replica => replica.Persisted(done));
        }
    }

    [Fact]
    public void A_new_leader_goes_on_with_an_end_that_it_finds()
    {
        var group = new TestGroup(
            3, options: TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { Znodes = 1 } });
        TestMember leader = group.StartAll();
        TestClient client = group.Join(leader);
        for (int i = 0; i < 50; i++)
        {
            client.AddCreate($"/e{i}", mode: 1);
        }

        client.Add(OpCode.CloseSession);
        client.Send();
        group.RunUntil(() => leader.Replica.Machine.EphemeralCount is > 0 and < 50, "an end that has begun");
        leader.Crash();
        TestMember next = group.WaitForLeader();
        group.RunUntil(() => next.Replica.Machine.EphemeralCount == 0, "the end of the session");
        Assert.Equal(0, next.Replica.Machine.Sessions.Count);
    }

    [Fact]
    public void Who_watches_for_more_than_one_write_may_tell_is_cut_and_others_are_not()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxEntryEvents = 10 });
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        greedy.Add(OpCode.AddWatch, w =>
        {
            w.WriteString("/");
            w.WriteInt(1);
        });
        greedy.Send();
        other.AddGet("/f", watch: true);
        other.Send();
        Fill(other, 100);
        Assert.Contains("triggered too many of its watches", greedy.Closed, StringComparison.Ordinal);
        Assert.Null(other.Closed);
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(2_000, true)]
    public void An_event_of_a_long_path_counts_as_several(int length, bool isCut)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxEntryEvents = 10 });
        TestClient watcher = silo.Join();
        TestClient other = silo.Join();
        watcher.Add(OpCode.AddWatch, w =>
        {
            w.WriteString("/");
            w.WriteInt(1);
        });
        watcher.Send();
        other.AddCreate("/" + new string('n', length));
        other.Send();
        Assert.Equal(isCut, watcher.Closed is not null);
    }

    // Otherwise credits would prevent the burst.
    private static void HideCrowds(TestGroup group) =>
        group.Loses = static (_, _, bytes) => bytes[0] == (byte)EnvelopeKind.Crowds;

    private static TestClient JoinAndWatch(TestGroup group, TestMember member) => Watch(group, group.Join(member));

    private static TestClient Watch(TestGroup group, TestClient watcher, string path = "/")
    {
        watcher.Add(OpCode.AddWatch, w =>
        {
            w.WriteString(path);
            w.WriteInt(1);
        });
        watcher.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(watcher).Code);
        return watcher;
    }

    private static void Fill(TestClient client, int znodes)
    {
        client.AddCreate("/f");
        client.Send();
        for (int done = 0; done < znodes; done += 1000)
        {
            int from = done;
            client.Add(OpCode.Multi, w =>
            {
                for (int i = from; i < Math.Min(znodes, from + 1000); i++)
                {
                    WriteHeader(w, OpCode.Create, done: false);
                    TestClient.WriteCreate(w, "/f/" + i.ToString(CultureInfo.InvariantCulture));
                }

                WriteHeader(w, (OpCode)(-1), done: true);
            });
            client.Send();
        }

        while (client.HasFrame)
        {
            client.Next();
        }
    }

    private static void RemoveInVain(JuteWriter w)
    {
        WriteHeader(w, OpCode.RemoveRecursive, done: false);
        w.WriteString("/f");
        w.WriteInt(-1);
        WriteHeader(w, OpCode.Check, done: false);
        w.WriteString("/none");
        w.WriteInt(-1);
        WriteHeader(w, (OpCode)(-1), done: true);
    }

    private static void WriteHeader(JuteWriter w, OpCode op, bool done)
    {
        w.WriteInt((int)op);
        w.WriteBool(done);
        w.WriteInt(-1);
    }
}
