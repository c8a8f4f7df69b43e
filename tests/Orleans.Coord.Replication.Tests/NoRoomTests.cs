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
    public void A_delete_counts_with_the_padding_of_its_sector()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { LowDiskLogBytes = 10_000 });
        silo.Store.PaddingBytes = 440;
        TestClient client = silo.Join();
        silo.Turn(static replica => replica.DiskLow(true));
        silo.Pass(1_000);
        IEnumerable<CoordErrorCode> codes =
            Enumerable.Range(0, 100).Select(_ => Answer(client, () => client.AddDelete("/none")));
        Assert.InRange(codes.Count(static code => code == CoordErrorCode.NoNode), 18, 22);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_flood_of_connects_neither_fills_a_low_disk_nor_keeps_others_out(bool returns)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { LowDiskLogBytes = 10_000 });
        (silo.Store.PaddingBytes, silo.Store.IsFull) = (4_000, true);
        (TestClient flooder, TestClient other) = (silo.Join(timeoutMs: 40_000), silo.Join(timeoutMs: 40_000));
        silo.Turn(static replica => replica.DiskLow(true));
        Assert.InRange(Flood(), 60, 80);
        Assert.True(new TestClient(silo).Hello(other.SessionId, other.Password).Welcomed());
        Assert.True(new TestClient(silo) { RemoteEndPoint = new(0x0200000A, 1) }.Hello().Welcomed());

        int later = 0;
        for (int second = 0; second < 600; second++)
        {
            silo.Pass(1_000);
            later += Flood(3);
        }

        Assert.InRange(later, 50, 150);
        silo.Turn(static replica => replica.DiskLow(false));
        Assert.Equal(500, Flood());

        int Flood(int count = 500) => Enumerable.Range(0, count).Count(
            _ => new TestClient(silo).Hello(returns ? flooder.SessionId : 12345, flooder.Password).HasFrame);
    }

    [Fact]
    public void The_store_learns_the_size_of_the_next_snapshot_before_it_is_taken()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        string parent = "/" + new string('p', 1_000);
        client.AddCreate(parent);
        for (int i = 0; i < 300; i++)
        {
            string path = $"{parent}/{i}{new string('n', 500)}";
            client.AddCreate(path, new string('x', 100));
            client.AddSet(path, new string('x', 500));
            client.Add(OpCode.SetAcl, w =>
            {
                w.WriteString(path);
                w.WriteInt(1);
                w.WriteInt((int)Permissions.All);
                w.WriteString("digest");
                w.WriteString($"{i}:{new string('a', 500)}");
                w.WriteInt(-1);
            });
            client.AddDelete(i % 2 == 0 ? path : "/none");
        }

        client.Send();
        long expected = silo.Store.ExpectedBytes;
        silo.Turn(static replica => replica.SnapshotSoon());
        silo.Pass(1_000);
        long bytes = silo.Store.ReadChunks(silo.Store.Latest!).Sum(static chunk => chunk.Length);
        Assert.InRange(expected, bytes * 0.95, bytes * 1.05);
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
            EntryLimits = new() { ResultBytes = 32 * Limit },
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

    [Fact]
    public void A_list_of_a_subtree_weighs_no_more_than_its_limit()
    {
        var silo = new TestSilo();
        TestClient owner = silo.Join();
        for (int i = 0; i < 800; i++)
        {
            owner.AddCreate($"/{i}");
        }

        owner.Send();
        Assert.Equal((2, 100), (WeightOf(limit: 16), WeightOf(limit: -1)));

        long WeightOf(int limit)
        {
            var body = new JuteWriter();
            body.WriteString("/");
            body.WriteInt(limit);
            return silo.Replica.Machine.WeightOfRead(OpCode.ListRecursive, body.Written, identityBytes: 0);
        }
    }

    [Fact]
    public void A_crowd_of_shorter_lists_does_not_pass_a_long_one_all_at_once()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 10_000, MaxReplyBytes = 400_000 });
        TestClient[] clients = [.. Enumerable.Range(0, 120).Select(_ => silo.Join())];
        TestClient owner = silo.Join();
        owner.AddCreate("/long");
        owner.AddCreate("/short");
        for (int i = 0; i < 8_000; i++)
        {
            owner.AddCreate($"/{(i < 6_000 ? "long" : "short")}/{i:D45}");
        }

        owner.Send();
        silo.AutoSync = false;
        Array.ForEach(clients[..20], static client => List(client, "/long"));
        for (int turn = 0; turn < 100_000 && !clients.Any(static client => client.HasFrame); turn++)
        {
            silo.Turn(static _ => { });
        }

        Array.ForEach(clients[20..], static client => List(client, "/short"));
        silo.Sync();
        Assert.All(clients, static client => Assert.True(client is { Closed: null, HasFrame: true }));

        static void List(TestClient client, string path)
        {
            client.Add(OpCode.GetChildren, w =>
            {
                w.WriteString(path);
                w.WriteBool(false);
            });
            client.Send();
        }
    }

    [Theory]
    [InlineData(OpCode.GetChildren, "00", false)]
    [InlineData(OpCode.GetChildren, "00", true)]
    [InlineData(OpCode.FilteredList, "0000", false)]
    [InlineData(OpCode.FilteredListWithStatsAndData, "00000001", false)]
    [InlineData(OpCode.ListRecursive, "FFFFFFFF", false)]
    public void A_crowd_that_lists_many_children_waits_for_memory_and_keeps_its_connections(
        OpCode op, string options, bool someStopReading)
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
            client.Add(op, w =>
            {
                w.WriteString("/a");
                w.WriteRaw(Convert.FromHexString(options));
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
