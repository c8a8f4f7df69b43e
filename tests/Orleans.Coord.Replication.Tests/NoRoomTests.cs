using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>What happens to requests when there is no room for them on the disk or in memory.</summary>
public sealed class NoRoomTests
{
    private static ReplicaOptions WithSuperUser => TestSilo.DefaultOptions with
    {
        Authentication = new() { SuperDigest = Tree.CallerIdentities.DigestId(TestGroup.SuperUser) },
    };

    [Fact]
    public void An_administrator_can_delete_when_others_have_used_up_the_room_for_deletes()
    {
        var silo = new TestSilo(WithSuperUser with { LowDiskLogBytes = 1_000 });
        (TestClient client, TestClient admin) = (silo.Join(), silo.Join());
        Assert.Equal(CoordErrorCode.Ok, Answer(admin, () => admin.AddAuth("digest", TestGroup.SuperUser)));
        Assert.Equal(CoordErrorCode.Ok, Answer(client, () => client.AddCreate("/a")));
        silo.Turn(static replica => replica.DiskLow(true));
        silo.Pass(1_000);
        Assert.Equal(CoordErrorCode.NoNode, Answer(client, () => client.AddDelete("/" + new string('x', 2_000))));
        Assert.Equal(CoordErrorCode.SystemError, Answer(client, () => client.AddDelete("/a")));
        Assert.Equal(CoordErrorCode.SystemError, Answer(admin, () => admin.AddCreate("/b")));
        for (int i = 0; i < 20; i++)
        {
            silo.Join();
        }

        Assert.Equal(CoordErrorCode.Ok, Answer(admin, () => admin.AddDelete("/a")));
        Answer(admin, () => admin.AddDelete("/" + new string('x', 2_000)));
        Assert.Equal(CoordErrorCode.SystemError, Answer(admin, () => admin.AddDelete("/a")));
    }

    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 12)]
    public void While_no_snapshot_fits_only_deletes_that_shrink_the_tree_get_new_room(bool shrinks, int logged)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { LowDiskLogBytes = 35_000 });
        TestClient client = silo.Join(timeoutMs: 40_000);
        string[] paths = [.. Enumerable.Range(0, 12).Select(static i => $"/{i}{new string('x', 10_000)}")];
        Array.ForEach(shrinks ? paths : [], path => Answer(client, () => client.AddCreate(path)));
        silo.Store.IsFull = true;
        silo.Turn(static replica => replica.DiskLow(true));
        Assert.Equal(logged, paths.Count(path => DeleteLater(path) != CoordErrorCode.SystemError));

        silo.Store.IsFull = false;
        silo.Join();
        Assert.Equal(CoordErrorCode.NoNode, DeleteLater("/none"));

        CoordErrorCode DeleteLater(string path)
        {
            silo.Pass(11_000);
            return Answer(client, () => client.AddDelete(path));
        }
    }

    [Fact]
    public void A_full_tree_lets_an_owner_open_a_list_and_an_administrator_close_one()
    {
        var silo = new TestSilo(WithSuperUser with { MaxTreeBytes = 10_000 });
        (TestClient client, TestClient admin) = (silo.Join(), silo.Join());
        Assert.Equal(CoordErrorCode.Ok, Answer(admin, () => admin.AddAuth("digest", TestGroup.SuperUser)));
        Assert.Equal(CoordErrorCode.Ok, Answer(client, () => client.AddCreate("/a", new string('x', 10_000))));
        Assert.Equal(CoordErrorCode.SystemError, SetRights(client, Permissions.Admin));
        Assert.Equal(1, silo.Replica.Counters.RefusedWrites);
        Assert.Equal(CoordErrorCode.Ok, SetRights(admin, Permissions.Admin));
        Assert.Equal(CoordErrorCode.NoAuth, Answer(client, () => client.AddDelete("/a")));
        Assert.Equal(CoordErrorCode.Ok, SetRights(client, Permissions.All));
        Assert.Equal(CoordErrorCode.Ok, Answer(client, () => client.AddDelete("/a")));

        static CoordErrorCode SetRights(TestClient who, Permissions rights) => Answer(who, () => who.Add(
            OpCode.SetAcl, w => WriteSetAcl(w, [new Acl(rights, "world", "anyone")])));
    }

    [Fact]
    public void A_silo_with_little_memory_keeps_fewer_results_and_accepts_their_confirmation()
    {
        const int Limit = 20_000;
        var silo = new TestSilo(TestSilo.DefaultOptions with
        {
            Memory = new MemoryScale(MemoryScale.AmpleBytes / 16),
            EntryLimits = new() { ResultBytes = 16 * Limit },
        });
        (TestClient hoarder, TestClient other) = (silo.Join(), silo.Join());
        int kept = Enumerable.Range(1, 100).Count(number => Write(hoarder, number, lowest: 1) == CoordErrorCode.Ok);
        Assert.InRange(silo.Replica.Machine.Sessions.ResultBytes, Limit, Limit + 2_000);
        Assert.Equal(CoordErrorCode.ThrottledOp, Write(hoarder, 101, lowest: 1));
        Assert.Equal(CoordErrorCode.Ok, Write(hoarder, kept, lowest: 1));
        Assert.Equal(CoordErrorCode.Ok, Write(other, 1, lowest: 1));
        Assert.Equal(CoordErrorCode.Ok, Write(hoarder, 102, lowest: 102));

        static CoordErrorCode Write(TestClient who, int number, int lowest) => Answer(who, () => who.Add(
            OpCode.Numbered, w =>
            {
                w.WriteLong(number);
                w.WriteLong(lowest);
                w.WriteInt((int)OpCode.Create);
                TestClient.WriteCreate(w, $"/{who.SessionId}-{number}{new string('x', 1_000)}", "");
            }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_crowd_that_lists_many_children_waits_for_memory_and_keeps_its_connections(bool someStopReading)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 10_000, MaxReplyBytes = 200_000 });
        TestClient owner = silo.Join();
        owner.AddCreate("/a");
        for (int i = 0; i < 3_000; i++)
        {
            owner.AddCreate($"/a/{i:D45}");
        }

        owner.Send();
        TestClient[] clients = [.. Enumerable.Range(0, 40).Select(_ => silo.Join())];
        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            client.Add(OpCode.GetChildren, static w =>
            {
                w.WriteString("/a");
                w.WriteBool(false);
            });
            client.Send();
        }

        for (int turn = 0; turn < 100_000 && !clients.Any(static client => client.HasFrame); turn++)
        {
            silo.Turn(static _ => { });
        }

        int stopped = someStopReading ? 20 : 0;
        Array.ForEach(clients[..stopped], static client => client.IsOutputFull = true);
        silo.Sync();
        Assert.All(clients, static client => Assert.Null(client.Closed));
        Assert.All(clients[stopped..], client => Assert.Equal(3_000, new JuteReader(client.Next().Body).ReadInt()));
    }

    [Fact]
    public void Results_of_failed_deletes_do_not_outgrow_the_room_for_a_snapshot()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { LowDiskLogBytes = 100_000 });
        silo.Join();
        silo.Turn(static replica => replica.DiskLow(true));
        for (int i = 0; i < 20; i++)
        {
            silo.Pass(11_000);
            TestClient client = silo.Join(timeoutMs: 40_000);
            CoordErrorCode code = Answer(client, () => client.Add(OpCode.Numbered, WriteFailingDeletes));
            if (code != CoordErrorCode.Ok)
            {
                Assert.Equal(CoordErrorCode.SystemError, code);
                Assert.InRange(silo.Replica.Machine.Sessions.ResultBytes, 100_000, 160_000);
                Assert.Equal(CoordErrorCode.NoNode, Answer(client, () => client.AddDelete("/none")));
                return;
            }
        }

        Assert.Fail("No write was refused.");

        static void WriteFailingDeletes(JuteWriter w)
        {
            w.WriteLong(1);
            w.WriteLong(1);
            w.WriteInt((int)OpCode.Multi);
            for (int i = 0; i < 4_000; i++)
            {
                MultiHeader.Write(w, OpCode.Delete, done: false);
                NumberedPathRequest.Write(w, "/x", -1);
            }

            MultiHeader.Write(w, OpCode.Error, done: true);
        }
    }

    [Theory]
    [InlineData(3, 1_000, CoordErrorCode.BadArguments)]
    [InlineData(3, 4, CoordErrorCode.Ok)]
    [InlineData(8, 1_000, CoordErrorCode.BadArguments)]
    public void A_list_that_would_grow_to_megabytes_never_enters_the_log_of_an_old_level(
        byte level, int entries, CoordErrorCode expected)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { FeatureLevel = level });
        TestClient client = silo.Join();
        Assert.Equal(CoordErrorCode.Ok, Answer(client, () => client.AddAuth("digest", new string('u', 15_000) + ":x")));
        long before = silo.Store.LastIndex.Value;
        Acl[] list = [.. Enumerable.Range(1, entries).Select(static bits => new Acl((Permissions)bits, "auth", ""))];
        Assert.Equal(expected, Answer(client, () => client.Add(OpCode.SetAcl, w => WriteSetAcl(w, list))));
        Assert.Equal(expected == CoordErrorCode.Ok, silo.Store.LastIndex.Value > before);
    }

    private static CoordErrorCode Answer(TestClient client, Action add)
    {
        add();
        client.Send();
        return client.Next().Code;
    }

    private static void WriteSetAcl(JuteWriter w, Acl[] list)
    {
        w.WriteString("/");
        w.WriteAcl(list);
        w.WriteInt(-1);
    }
}
