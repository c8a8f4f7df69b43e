using Orleans.Coord.Jute;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Tree.Tests;

/// <summary>Short requests that meet something large. Either they stay cheap, or their weight shows the cost.</summary>
public sealed class HiddenCostTests
{
    private const int Recursive = 1;
    private readonly Harness _grid = new();

    [Fact]
    public void A_multi_that_fails_gets_large_data_back_without_a_copy()
    {
        string large = new('x', 1_000_000);
        _grid.Create("/large", data: large);
        byte[] multi = Body.Multi(
            (OpCode.SetData, Body.SetData("/large", [], -1)), (OpCode.Check, Body.PathInt("/none", -1)));
        long before = GC.GetAllocatedBytesForCurrentThread();
        _grid.Write(OpCode.Multi, multi);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, large.Length / 10);
        Assert.Equal((large, 0), (_grid.Data("/large"), _grid.Stat("/large").Version));
        Assert.Equal(_grid.Replay().Digest, _grid.Machine.Digest);
    }

    [Fact]
    public void A_write_that_fires_thousands_of_watches_allocates_little_besides_their_paths()
    {
        const int Znodes = 10_000;
        const int PathBytes = 32;
        string[] paths = [.. Enumerable.Range(0, Znodes).Select(static number => $"/{number}")];
        _grid.Open(1);
        foreach (string path in paths)
        {
            _grid.Create(path);
            _grid.AddWatch(path, Recursive, session: 1);
        }

        byte[] multi = Body.Multi([.. paths.Select(static path => (OpCode.SetData, Body.SetData(path, [], -1)))]);
        long Allocated()
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            _grid.Write(OpCode.Multi, multi);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        // The first write makes the lists grow.
        Allocated();
        long watched = Allocated();
        Assert.Equal(Znodes, _grid.Result.Events.Count);
        _grid.Machine.Watches.Forget(1);
        _grid.Machine.Watches.RemoveSome(int.MaxValue);
        Assert.InRange(watched - Allocated(), 0, Znodes * (PathBytes + 8));
    }

    [Theory]
    [InlineData(OpCode.GetEphemerals)]
    [InlineData(OpCode.FilteredListWithStatsAndData)]
    public void A_long_list_makes_no_object_for_each_znode(OpCode op)
    {
        const int Znodes = 20_000;
        const int Ephemeral = 1;
        _grid.Open(1);
        _grid.Create("/a");
        for (int number = 0; number < Znodes; number++)
        {
            _grid.Create($"/a/{number}", Ephemeral, session: 1);
        }

        // No watch, all kinds, with stats, with data. The first read makes the reply's buffer grow.
        byte[] request = op == OpCode.GetEphemerals ? Body.Path("/a") : [.. Body.Path("/a"), 0, 0, 1, 1];
        _grid.Read(op, request, session: 1);
        long before = GC.GetAllocatedBytesForCurrentThread();
        _grid.Read(op, request, session: 1);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Znodes * 3 * sizeof(int));
        Assert.Equal(Znodes, new JuteReader(_grid.Reply.Written).ReadInt());
    }

    [Theory]
    [InlineData(1, 1, 2)]
    [InlineData(10, 10, 10)]
    [InlineData(-1, 200, 1300)]
    public void A_removal_weighs_more_than_its_subtree_has_now(int limit, int alone, int inMulti)
    {
        byte[] removal = Body.PathInt("/not-yet", limit);
        byte[] multi = Body.Multi((OpCode.RemoveRecursive, removal), (OpCode.Check, Body.PathInt("/none", -1)));
        Assert.Equal((alone, inMulti), (Weight(OpCode.RemoveRecursive, removal), Weight(OpCode.Multi, multi)));
    }

    [Fact]
    public void A_write_below_a_recursive_watch_weighs_the_other_watchers_there()
    {
        Watch("/a", sessions: 320);
        byte[] write = Body.SetData("/a/b/c", [], -1);
        Assert.Equal(1, Weight(OpCode.SetData, write));
        Assert.Equal(Ok, _grid.AddWatch("/a", Recursive, session: 1));
        Assert.Equal(21, Weight(OpCode.SetData, write));
    }

    [Fact]
    public void A_crowd_weighs_more_per_watcher_but_only_for_writes_that_reach_it()
    {
        Watch("/a", sessions: 2000);
        Assert.InRange(Weight(OpCode.SetData, Body.SetData("/a", [], -1)), 400, 410);
        Assert.InRange(Weight(OpCode.Delete, Body.PathInt("/a/b", -1)), 400, 410);
        Assert.Equal(1, Weight(OpCode.SetData, Body.SetData("/a/b", [], -1)));
        Assert.Equal(1, Weight(OpCode.Check, Body.PathInt("/a", -1)));
    }

    [Fact]
    public void Watchers_of_a_long_path_weigh_more()
    {
        string path = "/" + new string('p', 2560);
        Watch(path, sessions: 320);
        Assert.InRange(Weight(OpCode.SetData, Body.SetData(path, [], -1)), 220, 230);
    }

    [Fact]
    public void Few_watches_of_very_long_paths_are_removed_bit_by_bit()
    {
        for (int i = 0; i < 10; i++)
        {
            _grid.Exists($"/{i}{new string('p', 500_000)}", watch: true, session: 1);
        }

        // The end of a session with few watches does not do that work either.
        _grid.Exists("/short", watch: true, session: 2);
        _grid.Machine.ForgetWatches(1);
        _grid.Machine.ForgetWatches(2);
        Assert.Equal(10, _grid.Machine.Watches.Count);
        _grid.Machine.Watches.RemoveSome(1000);
        Assert.Equal(9, _grid.Machine.Watches.Count);
    }

    [Fact]
    public void A_removal_weighs_no_more_than_its_limit()
    {
        _grid.Create("/f");
        for (int i = 0; i < 200; i++)
        {
            _grid.Create($"/f/{i}");
        }

        Assert.Equal(201, Weight(OpCode.RemoveRecursive, Body.PathInt("/f", -1)));
        Assert.Equal(100, Weight(OpCode.RemoveRecursive, Body.PathInt("/f", 100)));
    }

    [Fact]
    public void Recursive_watches_at_many_long_folders_count_as_work()
    {
        string path = "/" + new string('p', 10_000);
        for (int depth = 0; depth < 100; depth++, path += "/a")
        {
            _grid.Create(path);
            _grid.AddWatch(path, Recursive, session: 1);
        }

        _grid.Create(path);
        Assert.Single(_grid.Result.Events);
        // Comparing the folders reads a megabyte.
        Assert.InRange(_grid.Result.Work, 1_000_000, 2_000_000);
    }

    [Theory]
    [InlineData("X{0}")]
    [InlineData("/{0}/")]
    public void Watches_that_only_look_like_the_folders_of_a_znode_cost_its_change_nothing(string decoy)
    {
        string path = "/" + new string('p', 10_000);
        for (int depth = 0; depth < 100; depth++, path += "/a")
        {
            _grid.Create(path);
            _grid.AddWatch(string.Format(null, decoy, path[1..]), Recursive, session: 1);
        }

        _grid.Create(path);
        Assert.InRange(_grid.Result.Work, 1, 100_000);
    }

    [Fact]
    public void Watchers_that_may_not_see_a_change_count_as_work()
    {
        _grid.Create("/x", acl: WriteOnly());
        _grid.Who = Crowd();
        for (int session = 1; session <= 10; session++)
        {
            _grid.AddWatch("/x", Recursive, session);
        }

        _grid.Who = new CallerIdentities("127.0.0.1");
        Assert.Equal(Ok, _grid.SetData("/x", ""));
        Assert.Empty(_grid.Result.Events);
        Assert.Equal(10, _grid.Result.Judged.Count);
        Assert.InRange(_grid.Result.Work, 1_000_000, 2_000_000);
    }

    [Theory]
    [InlineData("ip", "127.0.0.1", 400)]
    [InlineData("world", "anyone", 1600)]
    public void One_write_judges_only_so_many_short_lists_for_its_watchers(string scheme, string id, int events)
    {
        _grid.Create("/f");
        for (int i = 0; i < 200; i++)
        {
            Acl[] own = [new(Permissions.All, scheme, id), new(Permissions.All, "ip", $"::{i}")];
            _grid.Create($"/f/{i}", acl: own);
        }

        for (int session = 1; session <= 8; session++)
        {
            _grid.AddWatch("/f", Recursive, session);
        }

        // The events alone would fit.
        _grid.Machine.Watches.MaxEvents = 2_000;
        Assert.Equal(Ok, _grid.Write(OpCode.RemoveRecursive, Body.PathInt("/f", -1)));
        Assert.InRange(_grid.Result.Events.Count, events, events + 200);
    }

    [Fact]
    public void An_old_list_pays_for_each_child_that_has_left_a_slot_since()
    {
        const int Rounds = 500;
        _grid.Create("/f");
        _grid.Create("/f/a");
        _grid.Create("/f/b");
        _grid.Create("/f/stays");
        LongRead old = Pause();
        for (int round = 0; round < Rounds; round++)
        {
            LongRead newer = Pause();
            Assert.Equal((Ok, Ok), (_grid.Delete("/f/a"), _grid.Delete("/f/b")));
            _grid.Create("/f/a");
            _grid.Create("/f/b");
            newer.Abandon();
        }

        Assert.True(old.Run(_grid.Machine, long.MaxValue));
        Assert.InRange(old.Work, Rounds * ReadWork.Visit, int.MaxValue);

        LongRead Pause()
        {
            var read = new LongRead(OpCode.GetChildren, Body.PathWatch("/f", false), 0, _grid.Who, new(), 1000);
            Assert.False(read.Run(_grid.Machine, allowance: 1));
            return read;
        }
    }

    [Fact]
    public void The_index_of_a_million_containers_never_grows_at_once()
    {
        IndexedSet slots = new ZnodeTree().Reapable;
        for (int slot = 0; slot < 1_000_000; slot++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.True(slots.Add(slot) && GC.GetAllocatedBytesForCurrentThread() - before < 8 << 20);
        }

        Assert.True(slots.Remove(7) && slots.Remove(999_999) && !slots.Contains(7) && slots[7] == 999_998);
    }

    [Fact]
    public void One_change_judges_only_so_many_watchers_with_many_identities()
    {
        _grid.Create("/x", acl: WriteOnly());
        _grid.AddWatch("/x", Recursive, session: 1);
        _grid.Who = Crowd();
        for (int session = 2; session <= 2_000; session++)
        {
            _grid.AddWatch("/x", Recursive, session);
        }

        _grid.SetData("/x", "");
        Assert.InRange(_grid.Result.Judged.Count, 100, 500);
        Assert.InRange(_grid.Result.Overrun.Count, 1_500, 1_900);
        Assert.DoesNotContain(1, _grid.Result.Overrun);
    }

    [Fact]
    public void The_longest_list_of_addresses_costs_no_ordinary_watcher_its_connection()
    {
        _grid.Create("/x", acl: [.. Enumerable.Range(0, CoordLimits.MaxAclEntries)
            .Select(i => new Acl(Permissions.All, "ip", $"127.0.{i / 256}.{i % 256}"))]);
        for (int session = 1; session <= 20_000; session++)
        {
            _grid.AddWatch("/x", Recursive, session);
        }

        Assert.Equal(Ok, _grid.SetData("/x", ""));
        Assert.Equal((20_000, 0), (_grid.Result.Events.Count, _grid.Result.Overrun.Count));
    }

    [Theory]
    [InlineData(1_000, false, Ok)]
    [InlineData(2, true, Ok)]
    [InlineData(1_000, true, HistoryLost)]
    public void The_history_of_one_write_is_judged_only_so_often(
        int lists, bool hasManyIdentities, CoordErrorCode expected)
    {
        for (int i = 0; i < lists; i++)
        {
            _grid.Create($"/{i}", acl: [.. WriteOnly()[..4], new(Permissions.Read, "digest", $"own-{i}:x")]);
        }

        long since = _grid.Machine.LastApplied;
        _grid.Multi(
            [.. Enumerable.Range(0, 20_000).Select(i => (OpCode.SetData, Body.SetData($"/{i % lists}", [], -1)))]);
        _grid.Who = hasManyIdentities ? Crowd() : _grid.Who;
        byte[] request = [.. Body.PathInt("/", 1), .. Body.Of(w => w.WriteLong(since))];
        Assert.Equal(expected, _grid.Read(OpCode.GetChanges, request));
        Assert.Equal(expected == HistoryLost, _grid.Reply.Length == 0);
    }

    [Fact]
    public void The_history_of_a_path_that_nobody_may_watch_is_refused()
    {
        string path = "/" + new string('p', CoordLimits.MaxWatchedPathBytes);
        Assert.Equal(BadArguments, _grid.Read(OpCode.GetChanges, [.. Body.PathInt(path, 1), .. new byte[8]]));
    }

    [Fact]
    public void A_watch_of_a_text_that_is_no_path_hears_nothing()
    {
        _grid.Create("/a");
        _grid.AddWatch("Xa", Recursive, session: 1);
        _grid.AddWatch("/a", Recursive, session: 2);
        _grid.Create("/a/b");
        Assert.Equal(["2 NodeCreated /a/b"], _grid.Events);
        _grid.Machine.ForgetWatches(2);
        _grid.Machine.ForgetWatches(1);
        _grid.AddWatch("/a", Recursive, session: 3);
        _grid.AddWatch("/a", Recursive, session: 4);
        _grid.Machine.ForgetWatches(3);
        _grid.Create("/a/c");
        Assert.Equal(["4 NodeCreated /a/c"], _grid.Events);
    }

    [Fact]
    public void Thousands_of_sessions_that_leave_together_lose_their_watches_bit_by_bit()
    {
        const int Sessions = 1000;
        const int Each = 50;
        for (int i = 0; i < Each; i++)
        {
            Watch($"/{i}", Sessions);
        }

        for (int session = 1; session <= Sessions; session++)
        {
            _grid.Machine.ForgetWatches(session);
        }

        Assert.InRange(_grid.Machine.Watches.Count, Sessions * Each / 2, Sessions * Each);
        _grid.Create("/0");
        Assert.Empty(_grid.Events);
        _grid.Machine.Watches.RemoveSome(int.MaxValue);
        Assert.Equal(0, _grid.Machine.Watches.Count);
    }

    [Fact]
    public void A_recursive_watch_costs_more_for_each_name_of_its_path()
    {
        const int Names = 100_000;
        long before = _grid.Machine.ExtraWork;
        Assert.Equal(Ok, _grid.AddWatch(string.Concat(Enumerable.Repeat("/a", Names)), Recursive, session: 1));
        Assert.InRange(_grid.Machine.ExtraWork - before, Names * 50, Names * 500);
    }

    [Fact]
    public void The_history_costs_more_for_a_caller_with_a_long_identity()
    {
        const int Changes = 100;
        Acl[] ListOf(int number) =>
            [.. Enumerable.Range(0, 8).Select(i => new Acl(Permissions.All, "digest", $"user{number}-{i}:x"))];
        long since = _grid.Machine.LastApplied;
        _grid.Multi([.. Enumerable.Range(0, Changes).Select(
            i => (OpCode.Create, Body.Create($"/{i}", null, 0, ListOf(i))))]);
        _grid.Who.Add("digest", new string('u', 16_000) + ":x");
        long before = _grid.Machine.ExtraWork;
        Assert.Equal(Ok, _grid.Read(OpCode.GetChanges, [.. Body.PathInt("/", 1), .. Body.Of(w => w.WriteLong(since))]));
        // Each list hashes the identity.
        Assert.InRange(_grid.Machine.ExtraWork - before, Changes * 10_000, Changes * 100_000);
    }

    [Fact]
    public void A_recursive_list_of_a_small_folder_takes_little_memory()
    {
        _grid.Create("/f");
        _grid.Create("/f/a");
        byte[] request = Body.PathInt("/f", 10);
        _grid.Read(OpCode.ListRecursive, request);
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(Ok, _grid.Read(OpCode.ListRecursive, request));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 8 << 10);
    }

    [Fact]
    public void An_unfinished_read_keeps_no_access_control_list_for_its_next_slice()
    {
        Acl[] list = [.. Enumerable.Range(0, 7).Select(i => new Acl(Permissions.All, "ip", $"127.0.0.{i}"))];
        _grid.Create("/a", acl: list);
        byte[] reads = Body.Multi([.. Enumerable.Repeat((OpCode.GetChildren, Body.PathWatch("/a", false)), 10)]);
        long WorkOf(long allowance)
        {
            var read = new LongRead(OpCode.MultiRead, reads, 0, _grid.Who, new JuteWriter(), 10_000);
            while (!read.Run(_grid.Machine, allowance))
            {
            }

            return read.Work;
        }

        // It judges the list again.
        Assert.True(WorkOf(allowance: 1) > WorkOf(long.MaxValue));
    }

    [Fact]
    public void Access_control_lists_with_the_same_hash_are_kept_apart()
    {
        // Two of 32 bits are the same after about 80,000 tries.
        var seen = new Dictionary<int, byte[]>();
        byte[] second = [];
        for (int i = 0; seen.TryAdd(BytesComparer.Instance.GetHashCode(second), second); i++)
        {
            second = Body.Of(w => Body.WriteAcl(w, new Acl(Permissions.All, "digest", $"user{i}:x")));
        }

        byte[][] both = [seen[BytesComparer.Instance.GetHashCode(second)], second];
        foreach (int kept in (int[])[0, 1])
        {
            var table = new AclTable();
            AclList[] lists = [table.Intern(both[0]), table.Intern(both[1])];
            Assert.Equal(3, All(table).Distinct().Count());
            AclTable.Acquire(lists[kept]);
            table.DropUnused();
            Assert.Equal((lists[kept], null), (table.Find(both[kept]), table.Find(both[1 - kept])));
            table.Release(lists[kept]);
            table.DropUnused();
            Assert.Equal([table.Open], All(table));
        }

        static IEnumerable<AclList?> All(AclTable table)
        {
            for (UnsavedAcls left = table.BeginSnapshot(); left.Count > 0;)
            {
                yield return left.Take();
            }
        }
    }

    [Fact]
    public void Empty_containers_with_long_paths_are_found_a_few_at_a_time()
    {
        const int Containers = 100;
        string folder = "/" + new string('p', 16_000);
        _grid.Create(folder);
        for (int i = 0; i < Containers; i++)
        {
            Assert.Equal(Ok, _grid.Write(OpCode.CreateContainer, Body.Create($"{folder}/{i}", null, 4)));
            _grid.Create($"{folder}/{i}/a");
            _grid.Delete($"{folder}/{i}/a");
        }

        List<byte[]> paths = [];
        Assert.True(_grid.Machine.CollectReapable(0, max: 1024, paths));
        Assert.InRange(paths.Count, 30, 40);
        while (paths.Count < Containers && _grid.Machine.CollectReapable(0, max: 1024, paths))
        {
        }

        Assert.Equal(Containers, paths.Select(path => Harness.Text(path)).Distinct().Count());
    }

    [Fact]
    public void A_report_ignores_a_long_quota_right_after_a_start_too()
    {
        _grid.Create("/zookeeper/quota/q");
        _grid.Create("/zookeeper/quota/q/zookeeper_limits", data: "count=5" + new string(',', 2000));
        CoordStateMachine started = CoordStateMachine.Restore(Harness.Finish(_grid.Machine.BeginSnapshot()));
        Assert.Equal(_grid.Machine.Quotas, started.Quotas);
    }

    [Fact]
    public void The_history_reuses_its_memory_if_every_other_change_has_a_long_access_control_list()
    {
        IEnumerable<Acl> users = Enumerable.Range(0, 1023).Select(i => new Acl(Permissions.All, "digest", $"{i,43}:x"));
        Assert.Equal(Ok, _grid.Create("/a", acl: [new Acl(Permissions.All, "world", "anyone"), .. users]));
        _grid.Create("/b");
        byte[] multi = Body.Multi(
            [.. Enumerable.Range(0, 2000).Select(i => (OpCode.SetData, Body.SetData($"/{"ab"[i % 2]}", [], -1)))]);
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(Ok, _grid.Write(OpCode.Multi, multi));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 16 << 20);
        Assert.Equal(1000, _grid.Stat("/a").Version);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_delete_never_copies_a_whole_crowded_bucket_for_a_list(bool pauses)
    {
        const int Children = 10_000;
        _grid.Create("/p");
        ulong folder = _grid.Machine.Tree.Find("/p"u8)!.Value.PathHash;
        string[] names = [.. Enumerable.Range(0, int.MaxValue).Select(i => $"{i}")
            .Where(name => TreeHash.Bytes(Harness.Bytes(name), folder) >> 57 == 0).Take(Children)];
        _grid.Multi([.. names.Select(name => (OpCode.Create, Body.Create("/p/" + name, null, 0)))]);
        // The write after a large one allocates smaller buffers.
        _grid.SetData("/p", "");
        var read = new LongRead(OpCode.GetChildren, Body.PathWatch("/p", false), 0, _grid.Who, _grid.Reply, 1 << 20);
        Assert.Equal(!pauses, read.Run(_grid.Machine, pauses ? 1 : long.MaxValue));
        long before = GC.GetAllocatedBytesForCurrentThread();
        _grid.Delete("/p/" + names[0]);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Children);
        Assert.InRange(_grid.Result.Work, 0, Children);
    }

    [Theory]
    [InlineData(3, 1, 1)]
    [InlineData(255, 4_000, 4_100)]
    public void A_reconfig_weighs_the_pairs_of_its_members(int members, int least, int most)
    {
        var body = new JuteWriter();
        body.WriteString(string.Join(',', Enumerable.Range(1, members).Select(id => $"{id}=h{id}:1:2;1")));
        body.WriteInt(-1);
        body.WriteInt(-1);
        body.WriteLong(-1);
        Assert.InRange(Weight(OpCode.Reconfig, body.Written.ToArray()), least, most);
    }

    [Fact]
    public void A_multi_splits_only_so_many_full_tables_and_pays_for_it()
    {
        int[] folders = [.. Enumerable.Range(0, 600)];
        _grid.Multi([.. folders.Select(folder => Create($"/{folder}"))]);
        for (int child = 0; child <= ChildBucket.MaxCount; child++)
        {
            _grid.Multi([.. folders.Select(folder => Create($"/{folder}/{child}"))]);
        }

        Assert.InRange(_grid.Machine.Tree.Moved, ZnodeStore.MaxMoved, ZnodeStore.MaxMoved + ChildBucket.MaxCount);
        Assert.True(_grid.Result.Work > ZnodeStore.MaxMoved * ReadWork.Visit);
        Assert.Equal(ChildBucket.MaxCount + 1, _grid.Stat("/599").NumChildren);

        static (OpCode, byte[]) Create(string path) => (OpCode.Create, Body.Create(path, null, 0));
    }

    [Fact]
    public void A_short_list_of_long_names_is_read_in_slices()
    {
        byte[] list = Body.PathWatch("/", watch: false);
        Assert.False(_grid.Machine.IsLongList(OpCode.GetChildren, list));
        _grid.Create("/" + new string('n', 256));
        Assert.True(_grid.Machine.IsLongList(OpCode.GetChildren, list));
    }

    // Anybody may write, and seven users may read.
    private static Acl[] WriteOnly() =>
    [
        new(Permissions.Write, "world", "anyone"),
        .. Enumerable.Range(0, 7).Select(i => new Acl(Permissions.Read, "digest", $"{i}:x")),
    ];

    private static CallerIdentities Crowd()
    {
        var who = new CallerIdentities("127.0.0.1");
        for (int i = 0; i < 60; i++)
        {
            who.Add("digest", $"{i}{new string('u', 230)}:x");
        }

        return who;
    }

    private int Weight(OpCode op, byte[] body) => _grid.Machine.WeightOf(op, body, identityBytes: 0);

    private void Watch(string path, int sessions)
    {
        for (int session = 1; session <= sessions; session++)
        {
            Assert.Equal(NoNode, _grid.Exists(path, watch: true, session));
        }
    }
}
