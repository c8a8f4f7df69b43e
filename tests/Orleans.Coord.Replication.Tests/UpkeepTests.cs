using System.Security.Cryptography;
using System.Text;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

public sealed class UpkeepTests
{
    [Fact]
    public void Snapshots_are_taken_while_serving_and_the_log_before_them_goes()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { SnapshotLogBytes = 20_000 });
        TestClient client = silo.Join();
        for (int i = 0; i < 2_000; i++)
        {
            client.AddCreate("/n" + i, "value " + i);
            client.Send();
        }

        Assert.NotNull(silo.Store.Latest);
        Assert.True(silo.Store.FirstIndex.Value > 100);
        ulong digest = silo.Replica.Machine.Digest;
        long applied = silo.Replica.Machine.LastApplied;
        silo.Restart();
        Assert.True(silo.Replica.Machine.LastApplied > applied);
        Assert.Equal(digest, silo.Replica.Machine.Digest);
        TestClient again = new TestClient(silo).Hello(client.SessionId, client.Password);
        Assert.True(again.Welcomed());
        again.AddGet("/n1999");
        again.Send();
        Assert.Equal("value 1999", again.Next().Text);
    }

    [Fact]
    public void A_disk_that_stays_nearly_full_gets_further_snapshots_after_deletes()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.AddCreate("/large", new string('x', 100_000));
        client.Send();
        silo.Turn(static replica => replica.DiskLow(true));
        client.AddDelete("/large");
        client.Send();
        client.Next();
        long deleted = client.Next().Zxid;
        Assert.InRange(silo.Store.Latest!.Index.Value, 1, deleted - 1);
        silo.Pass(61_000);
        Assert.InRange(silo.Store.Latest.Index.Value, deleted, long.MaxValue);
    }

    [Fact]
    public void Deletes_that_fail_leave_a_nearly_full_disk_its_room_for_a_snapshot()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { LowDiskLogBytes = 1_000_000 });
        TestClient client = silo.Join();
        client.AddCreate("/a");
        client.Send();
        client.Next();
        silo.Turn(static replica => replica.DiskLow(true));
        silo.Pass(1_000);
        for (int i = 0; i < 30; i++)
        {
            client.AddDelete("/" + new string('x', 100_000));
        }

        client.Send();
        CoordErrorCode[] codes = [.. Enumerable.Range(0, 30).Select(_ => client.Next().Code)];
        Assert.InRange(codes.Count(code => code == CoordErrorCode.NoNode), 10, 20);
        Assert.Equal(CoordErrorCode.SystemError, codes[^1]);
        silo.Pass(10_000);
        client = silo.Join();
        client.AddDelete("/a");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
    }

    [Fact]
    public void Repeats_of_a_numbered_write_wait_for_room_on_a_nearly_full_disk()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { LowDiskLogBytes = 1_000_000 });
        TestClient client = silo.Join(timeoutMs: 40_000);
        Repeat();
        silo.Turn(static replica => replica.DiskLow(true));
        silo.Pass(1_000);
        int answered = Enumerable.Range(0, 30).TakeWhile(_ => Repeat()).Count();
        Assert.InRange(answered, 10, 20);
        silo.Pass(10_000);
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);

        bool Repeat()
        {
            client.Add(OpCode.Numbered, static w =>
            {
                w.WriteLong(1);
                w.WriteLong(1);
                w.WriteInt((int)OpCode.Create);
                TestClient.WriteCreate(w, "/a", new string('x', 100_000));
            });
            client.Send();
            return client.HasFrame && client.Next().Code == CoordErrorCode.Ok;
        }
    }

    [Fact]
    public void The_end_of_a_session_takes_little_log_whatever_identities_it_has()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.AddAuth("digest", new string('u', 10_000) + ":x");
        client.Add(OpCode.CloseSession);
        client.Send();
        Assert.Equal((CoordErrorCode.Ok, CoordErrorCode.Ok), (client.Next().Code, client.Next().Code));
        var last = new List<Entry>();
        silo.Store.Read(silo.Store.LastIndex, silo.Store.LastIndex, int.MaxValue, last);
        Assert.InRange(Assert.Single(last).Payload.Length, 1, 64);
    }

    [Fact]
    public void Short_entries_that_take_long_make_a_snapshot_due_so_that_the_next_start_is_quick()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { SnapshotLogBytes = 500_000 });
        TestClient client = silo.Join();
        client.AddCreate("/a");
        for (int i = 0; i < 2_000; i++)
        {
            client.AddCreate($"/a/{i}");
        }

        client.Send();
        for (int i = 0; i < 50; i++)
        {
            client.Add(OpCode.Multi, static w =>
            {
                foreach (OpCode op in (OpCode[])[OpCode.RemoveRecursive, OpCode.Check])
                {
                    MultiHeader.Write(w, op, done: false);
                    w.WriteString("/a");
                    w.WriteInt(-1);
                }

                MultiHeader.Write(w, OpCode.Error, done: true);
            });
        }

        Assert.Null(silo.Store.Latest);
        client.Send();
        silo.Pass(2_000);
        Assert.NotNull(silo.Store.Latest);
    }

    [Fact]
    public void A_leader_whose_disk_hangs_keeps_few_entries_for_it_and_hands_over()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with
        {
            Raft = TestSilo.DefaultOptions.Raft with { MaxUnsyncedBytes = 1_000_000 },
        });
        TestMember leader = group.StartAll();
        TestClient client = group.Join(group.Follower(leader));
        leader.IsDiskStuck = true;
        for (int i = 0; i < 50; i++)
        {
            client.AddSet("/", new string('x', 100_000));
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
            Consensus.RaftLog log = leader.Replica.Raft.Log;
            Assert.True(group.Leader != leader || log.LastIndex - log.Stable <= 12);
        }

        Assert.NotEqual(leader, group.WaitForLeader());
    }

    [Fact]
    public void A_lone_member_without_work_sleeps()
    {
        var silo = new TestSilo();
        silo.Join();
        Assert.Equal(100, silo.Replica.TicksUntilDue(100));
    }

    [Theory]
    [InlineData(12_000, 6_000)]
    [InlineData(4_000, 60_000)]
    public void The_longer_nobody_writes_the_less_log_is_enough_for_a_snapshot(int bytes, int dueMs)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { SnapshotLogBytes = 20_000 });
        TestClient client = silo.Join();
        client.AddCreate("/a", new string('x', bytes));
        client.Send();
        silo.Pass(4_000);
        Assert.Null(silo.Store.Latest);
        silo.Pass(dueMs - 4_000);
        Assert.NotNull(silo.Store.Latest);
    }

    [Fact]
    public void A_snapshot_of_a_large_tree_leaves_time_for_clients()
    {
        (TestSilo silo, _) = InALongSnapshot();
        Assert.Equal(1, silo.Replica.TicksUntilDue(100));

        silo.Pass(2_000);
        Assert.Null(silo.Replica.Machine.RunningSnapshot);
        Assert.NotNull(silo.Store.Latest);
    }

    [Fact]
    public void A_snapshot_keeps_up_with_a_log_that_grows_quickly()
    {
        (TestSilo silo, TestClient client) = InALongSnapshot();

        // No time passes.
        client.AddSet("/n0", new string('x', 150_000));
        client.Send();
        Assert.Null(silo.Replica.Machine.RunningSnapshot);
        Assert.NotNull(silo.Store.Latest);
    }

    [Fact]
    public void Below_the_disk_reserve_writes_are_refused_and_deletes_reads_and_goodbyes_pass()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.AddCreate("/a", "1");
        client.Send();
        client.Next();

        silo.Turn(replica => replica.DiskLow(true));
        client.AddSet("/a", "2");
        client.AddGet("/a");
        client.AddDelete("/a");
        client.Send();
        Assert.Equal(CoordErrorCode.SystemError, client.Next().Code);
        Assert.Equal("1", client.Next().Text);
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);

        silo.Turn(replica => replica.DiskLow(false));
        client.AddCreate("/a", "3");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
    }

    [Fact]
    public void A_tree_that_fills_its_memory_takes_only_deletes_until_there_is_room()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxTreeBytes = 10_000 });
        TestClient client = silo.Join();
        client.AddCreate("/a", new string('x', 10_000));
        client.AddCreate("/b");
        client.Send();
        Assert.Equal((CoordErrorCode.Ok, CoordErrorCode.Ok), (client.Next().Code, client.Next().Code));
        client.AddCreate("/c");
        client.AddGet("/b");
        client.AddDelete("/a");
        client.Send();
        CoordErrorCode[] codes = [client.Next().Code, client.Next().Code, client.Next().Code];
        Assert.Equal([CoordErrorCode.SystemError, CoordErrorCode.Ok, CoordErrorCode.Ok], codes);
        client.AddCreate("/c");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
    }

    [Fact]
    public void A_disk_that_becomes_low_has_one_snapshot_taken_so_that_the_log_before_can_go()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.AddCreate("/a", "1");
        client.Send();
        client.Next();
        Assert.Null(silo.Store.Latest);
        silo.Turn(replica => replica.DiskLow(true));
        silo.Pass(1_000);
        Consensus.SnapshotMetadata taken = silo.Store.Latest!;
        Assert.Equal(silo.Replica.Machine.LastApplied, taken.Index.Value);
        client.AddDelete("/a");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        silo.Pass(1_000);
        Assert.Equal(taken, silo.Store.Latest);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(200)]
    public void A_full_log_makes_sessions_wait_and_loses_and_reorders_no_request(int requestsPerBatch)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with
        {
            Raft = new Consensus.RaftOptions { MaxUncommittedBytes = 4_000 },
        });
        TestClient client = silo.Join();
        silo.AutoSync = false;
        var xids = new List<int>();
        for (int i = 0; i < 200; i++)
        {
            xids.Add(client.AddCreate("/n" + i, "a value of some bytes"));
            xids.Add(client.AddGet("/n" + i));
            if (i % requestsPerBatch == 0)
            {
                client.Send();
            }
        }

        client.Send();
        Assert.False(client.HasFrame);
        silo.Sync();
        Assert.Equal(xids, xids.Select(_ => client.Next() is { Code: CoordErrorCode.Ok } r ? r.Xid : 0));
        Assert.Equal(0, client.Unreleased);
    }

    [Fact]
    public void An_empty_container_that_had_a_child_is_removed()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { ContainerCheckMs = 1_000 });
        TestClient client = silo.Join(40_000);
        AddContainer(client, "/c");
        client.AddCreate("/c/child");
        client.Send();
        silo.Pass(3_000);
        client.AddDelete("/c/child");
        client.Send();
        silo.Pass(3_000);
        client.AddGet("/c");
        client.Send();
        Assert.Equal(
            [CoordErrorCode.Ok, CoordErrorCode.Ok, CoordErrorCode.Ok, CoordErrorCode.NoNode],
            Enumerable.Range(0, 4).Select(_ => client.Next().Code));
    }

    [Fact]
    public void Empty_containers_wait_while_the_disk_has_no_room_for_deletes()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { LowDiskLogBytes = 100, ContainerCheckMs = 1_000 });
        TestClient client = silo.Join();
        AddContainer(client, "/c");
        client.AddCreate("/c/child");
        client.AddDelete("/c/child");
        client.Send();
        silo.Turn(static replica => replica.DiskLow(true));
        client.AddDelete("/" + new string('x', 200));
        client.Send();
        int count = silo.Replica.Machine.ZnodeCount;
        silo.Pass(5_000);
        Assert.Equal(count, silo.Replica.Machine.ZnodeCount);
        silo.Pass(10_000);
        Assert.Equal(count - 1, silo.Replica.Machine.ZnodeCount);
    }

    [Fact]
    public void Thousands_of_empty_containers_do_not_wait_for_one_check_after_the_other()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        int before = silo.Replica.Machine.ZnodeCount;
        for (int i = 0; i < 3_000; i++)
        {
            AddContainer(client, $"/c{i}");
            client.AddCreate($"/c{i}/child");
            client.AddDelete($"/c{i}/child");
        }

        client.Send();
        Assert.Equal(before + 3_000, silo.Replica.Machine.ZnodeCount);
        silo.Pass(TestSilo.DefaultOptions.ContainerCheckMs + 5_000);
        Assert.Equal(before, silo.Replica.Machine.ZnodeCount);
    }

    [Fact]
    public void The_super_user_passes_every_list()
    {
        string digest = "super:" + Convert.ToBase64String(Sha1("super:secret"));
        var silo = new TestSilo(TestSilo.DefaultOptions with { Authentication = new() { SuperDigest = digest } });
        TestClient owner = silo.Join();
        owner.Add(OpCode.Create, w =>
        {
            w.WriteString("/locked");
            w.WriteBuffer("x"u8);
            w.WriteInt(1);
            w.WriteInt((int)Permissions.All);
            w.WriteString("ip");
            w.WriteString("10.9.8.7");
            w.WriteInt(0);
        });
        owner.AddGet("/locked");
        owner.AddAuth("digest", "super:wrong");
        owner.AddGet("/locked");
        owner.AddAuth("digest", "super:secret");
        owner.AddGet("/locked");
        owner.Send();
        CoordErrorCode[] codes = [.. Enumerable.Range(0, 6).Select(_ => owner.Next().Code)];
        Assert.Equal(
            [CoordErrorCode.Ok, CoordErrorCode.NoAuth, CoordErrorCode.Ok, CoordErrorCode.NoAuth, CoordErrorCode.Ok,
                CoordErrorCode.Ok],
            codes);
    }

    [Fact]
    public void An_unknown_auth_scheme_is_refused_and_closes_the_connection()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.AddAuth("world", "anyone");
        client.AddCreate("/never");
        client.Send();
        Assert.Equal((-4, CoordErrorCode.AuthFailed), client.Next() is var r ? (r.Xid, r.Code) : default);
        Assert.NotNull(client.Closed);
        Assert.Equal(0, client.Unreleased);
    }

    [Fact]
    public void An_authentication_is_answered_under_its_own_number()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.Add(OpCode.Auth, w => WriteAuth(w, "bob:secret"), xid: 77);
        client.Send();
        Assert.Equal((77, CoordErrorCode.Ok), client.Next() is var r ? (r.Xid, r.Code) : default);
    }

    [Fact]
    public void Null_credentials_prove_nothing()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.Add(OpCode.Auth, w => WriteAuth(w, null));
        client.Send();
        Assert.Equal(CoordErrorCode.AuthFailed, client.Next().Code);
        Assert.NotNull(client.Closed);
    }

    [Fact]
    public void An_authentication_that_cannot_be_read_closes_the_connection_without_an_answer()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.Add(OpCode.Auth, w => w.WriteInt(0));
        client.Send();
        Assert.NotNull(client.Closed);
        Assert.False(client.HasFrame);
        Assert.Equal(0, client.Unreleased);
    }

    [Fact]
    public void The_log_packs_entries()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions);
        TestClient client = silo.Join();
        client.AddCreate("/n", "value");
        client.Send();
        Assert.True(silo.Store.MayPack);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_of_a_snapshot_that_is_written_over_goes_at_once_unless_a_backup_needs_it(bool hasBackup)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions);
        TestClient client = silo.Join();
        silo.Replica.KeepLogFrom(new LogIndex(1));
        silo.Turn(replica => replica.SnapshotSoon());
        client.AddCreate("/n", "value");
        client.Send();

        // The next snapshot never finishes.
        (silo.Store.IsChecking, silo.Store.ReplacesOldest, silo.Store.IsFull) = (true, true, true);
        silo.Replica.KeepLogFrom(hasBackup ? new LogIndex(1) : null);
        silo.Turn(replica => replica.SnapshotSoon());
        Assert.Equal((new LogIndex(1), 0), (silo.Store.FirstIndex, silo.Store.AbortedCount));

        silo.Store.IsChecking = false;
        silo.Turn(_ => { });
        Assert.Equal(hasBackup ? new LogIndex(1) : silo.Store.Latest!.Index.Next, silo.Store.FirstIndex);
    }

    [Fact]
    public void A_snapshot_that_fills_the_disk_does_not_ask_for_the_next_one()
    {
        var silo = new TestSilo();
        silo.Join();
        silo.Store.IsFull = true;
        silo.RawTurn(static replica => replica.SnapshotSoon());
        silo.RawTurn(static replica => replica.DiskLow(true));
        silo.Sync();
        silo.Turn(static replica => replica.DiskLow(false));
        Assert.Null(silo.Replica.OwnSnapshot);
        Assert.Equal(1, silo.Store.AbortedCount);
    }

    private static void WriteAuth(JuteWriter w, string? credentials)
    {
        w.WriteInt(0);
        w.WriteString("digest");
        w.WriteBufferOrNull(credentials is null ? null : Encoding.UTF8.GetBytes(credentials));
    }

#pragma warning disable CA5350 // The scheme's own hash.
    private static byte[] Sha1(string text) => SHA1.HashData(Encoding.UTF8.GetBytes(text));
#pragma warning restore CA5350

    private static void AddContainer(TestClient client, string path) =>
        client.Add(OpCode.CreateContainer, w => TestClient.WriteCreate(w, path, mode: 4));

    private static (TestSilo, TestClient) InALongSnapshot()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { SnapshotSliceZnodes = 2 });
        TestClient client = silo.Join();
        for (int i = 0; i < 1_000; i++)
        {
            client.AddCreate("/n" + i, "value");
        }

        client.Send();
        silo.Turn(replica => replica.SnapshotSoon());
        Assert.NotNull(silo.Replica.Machine.RunningSnapshot);
        return (silo, client);
    }
}
