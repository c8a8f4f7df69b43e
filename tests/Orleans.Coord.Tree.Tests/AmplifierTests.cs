using Orleans.Coord.Jute;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Tree.Tests;

/// <summary>
/// Small requests that would do very much: each is refused, or what it does is small. Entries of old logs, from before
/// the limits, must not stop a member either.
/// </summary>
public sealed class AmplifierTests
{
    private const int LongName = 1_000_000;
    private const int Children = 2_160;

    [Fact]
    public void A_subtree_below_a_very_long_path_can_be_removed_whatever_the_paths_add_up_to()
    {
        var grid = new Harness { Level = FeatureLevels.Restore };
        string folder = MakeLongFolder(grid, children: 0);
        Fill(grid, folder, ZnodeKind.Persistent);
        // All paths together are longer than any buffer can be.
        Assert.Equal(Ok, grid.Write(OpCode.RemoveRecursive, Body.PathInt(folder, -1)));
        Assert.Equal(4, grid.Machine.ZnodeCount);
    }

    [Fact]
    public void A_session_whose_ephemerals_have_very_long_paths_can_end()
    {
        var grid = new Harness { Level = FeatureLevels.Restore };
        string folder = MakeLongFolder(grid, children: 0);
        grid.Open(7);
        Fill(grid, folder, ZnodeKind.Ephemeral);
        Assert.Equal(Ok, grid.Expire(7, 1));
        Assert.Equal(5, grid.Machine.ZnodeCount);
        Assert.False(grid.Result.IsEndUnfinished);
    }

    [Fact]
    public void What_is_there_from_before_the_limits_goes_in_pieces()
    {
        var old = new Harness { Level = FeatureLevels.Restore };
        string folder = MakeLongFolder(old, children: 200);
        var grid = new Harness(old.Machine);
        Assert.Equal(NotEmpty, grid.Write(OpCode.RemoveRecursive, Body.PathInt(folder, -1)));
        for (int i = 0; i < 200; i++)
        {
            Assert.Equal(Ok, grid.Delete($"{folder}/{i}"));
        }

        Assert.Equal(Ok, grid.Write(OpCode.RemoveRecursive, Body.PathInt(folder, -1)));
    }

    [Fact]
    public void Many_checks_of_a_long_list_by_somebody_with_many_identities_judge_it_once()
    {
        var grid = new Harness { Level = FeatureLevels.Restore };
        Assert.Equal(Ok, grid.Create("/a", acl: Digests(40_000, "u")));
        for (int i = 0; i < 50; i++)
        {
            grid.Who.Add("digest", $"somebody{i}:p");
        }

        Assert.Equal(Ok, grid.Multi([.. Enumerable.Range(0, 500).Select(_ => (OpCode.Check, Body.PathInt("/a", -1)))]));
        Assert.InRange(grid.Machine.Budget.Judgements, 1, 500);
    }

    [Fact]
    public void A_list_of_auth_entries_does_not_grow_with_the_callers_identities()
    {
        var grid = new Harness();
        for (int i = 0; i < 50; i++)
        {
            grid.Who.Add("digest", $"somebody{i}:p");
        }

        // Each entry differs by its permissions, so that none is a duplicate.
        Acl[] acl = [.. Enumerable.Range(0, 60_000).Select(i => new Acl((Permissions)(32 * i), "auth", ""))];
        Assert.Equal(InvalidAcl, grid.Create("/a", acl: acl));
    }

    [Fact]
    public void Statistics_of_a_quota_are_counted_without_a_look_at_the_subtree()
    {
        var grid = new Harness();
        grid.Create("/a");
        for (int i = 0; i < 100; i++)
        {
            grid.Create($"/a/{i}", data: "12345");
        }

        grid.Create("/zookeeper/quota/a");
        grid.Create("/zookeeper/quota/a/zookeeper_limits", data: "count=1000,bytes=1000");
        (OpCode, byte[])[] again =
        [
            (OpCode.Create, Body.Create("/zookeeper/quota/a/zookeeper_stats", [], 0)),
            (OpCode.Delete, Body.PathInt("/zookeeper/quota/a/zookeeper_stats", -1)),
        ];
        Assert.Equal(Ok, grid.Multi([.. Enumerable.Repeat(again, 100).SelectMany(pair => pair), again[0]]));
        Assert.Equal("count=101,bytes=501", grid.Data("/zookeeper/quota/a/zookeeper_stats"));
        Assert.InRange(grid.Machine.Budget.Znodes, 1, 201);
    }

    [Theory]
    [InlineData(FeatureLevels.Bounded, 1024)]
    [InlineData(FeatureLevels.ShortQuotas - 1, 1024)]
    [InlineData(FeatureLevels.ShortQuotas, 128)]
    public void The_text_of_a_quota_is_not_read_if_it_is_too_long_to_be_one(byte level, int mostBytes)
    {
        string longest = "count=1,bytes=-1=;countHardLimit=1".PadRight(mostBytes, ',');
        var grid = new Harness { Options = CommandOptions.EnforceQuota, Level = level };
        grid.Create("/a");
        grid.Create("/zookeeper/quota/a");
        grid.Create("/zookeeper/quota/a/zookeeper_stats");
        grid.Create("/zookeeper/quota/a/zookeeper_limits", data: longest);
        Assert.Equal(QuotaExceeded, grid.Create("/a/b"));
        grid.SetData("/zookeeper/quota/a/zookeeper_limits", longest + ",");
        Assert.Equal(Ok, grid.Create("/a/b"));
    }

    [Fact]
    public void The_longest_numbers_fit_into_the_text_of_a_quota()
    {
        var longest = new QuotaFigures(long.MinValue, long.MinValue, long.MinValue, long.MinValue);
        Assert.InRange(longest.ToBytes().Length, 0, CoordLimits.MaxQuotaBytes);
    }

    [Fact]
    public void A_table_of_children_shrinks_when_they_go()
    {
        var grid = new Harness();
        grid.Create("/a");
        for (int i = 0; i < 10_000; i++)
        {
            grid.Create($"/a/{i}", data: null);
        }

        Znode node = grid.Machine.Tree.Find("/a"u8)!.Value;
        int full = node.ChildTable!.PlaceCount();
        for (int i = 1; i < 10_000; i++)
        {
            grid.Delete($"/a/{i}");
        }

        Assert.InRange(node.ChildTable!.PlaceCount(), 4, full / 100);
        Assert.Equal(["0"], grid.Children("/a"));
    }

    [Fact]
    public void The_history_of_changes_does_not_keep_long_lists_alive_without_counting_them()
    {
        var grid = new Harness();
        grid.Machine.LimitHistory(new ChangeLimits { MaxBytes = 1 << 20, MaxListBytes = 1 << 20 });
        for (int i = 0; i < 500; i++)
        {
            Assert.Equal(Ok, grid.Create($"/{i}", acl: Digests(500, $"u{i}.")));
        }

        // 500 lists of 70 kB each are far more than the history may take.
        Assert.True(grid.Machine.HistoryHorizon > grid.Machine.LastApplied - 50);
    }

    [Fact]
    public void Events_of_one_entry_are_bounded_and_who_watches_little_is_not_cut()
    {
        var grid = new Harness();
        grid.Machine.Watches.MaxEvents = 40;
        grid.Create("/a");
        for (long greedy = 1; greedy <= 5; greedy++)
        {
            grid.AddWatch("/", 1, greedy);
        }

        grid.Exists("/a/3", watch: true, session: 99);
        grid.Multi([.. Enumerable.Range(0, 300).Select(i => (OpCode.Create, Body.Create($"/a/{i}", [], 0)))]);
        Assert.InRange(grid.Result.EventCost, 30, 80);
        Assert.NotEmpty(grid.Result.Overrun);
        Assert.DoesNotContain(99, grid.Result.Overrun);
        Assert.Contains("99 NodeCreated /a/3", grid.Events);
        Assert.All(grid.Result.Overrun, id => Assert.Empty(grid.Machine.Watches.PathsOf(id)));
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(60, true)]
    public void Judging_many_long_lists_for_watchers_counts_as_many_events(int lists, bool isTooMuch)
    {
        var grid = new Harness();
        grid.Machine.Watches.MaxEvents = 1_000;
        for (int i = 0; i < lists; i++)
        {
            // Without the entry for everybody, which would make judging needless.
            grid.Create($"/{i}", acl: [.. Digests(500, $"u{i}.")[..^1], new Acl(Permissions.All, "ip", "127.0.0.1")]);
        }

        for (int i = 1; i < 40; i++)
        {
            Assert.True(grid.Who.TryAdd("digest", $"watcher{i}:{new string('x', 28)}"));
        }

        grid.AddWatch("/", 1, 7);
        grid.AddWatch("/", 1, 8);
        grid.Who = new CallerIdentities("127.0.0.1");
        grid.AddWatch("/", 1, 9);
        // An entry judges each list once for each session, however often the lists take turns.
        grid.Multi([.. Enumerable.Range(0, 120).Select(i => (OpCode.SetData, Body.SetData($"/{i % lists}", [], -1)))]);
        Assert.Equal(isTooMuch ? [7, 8] : [], grid.Result.Overrun.Order());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Sessions_that_wait_for_other_events_cost_an_entry_nothing(bool isRecursive)
    {
        const int Sessions = 1_000;
        const int Changes = 1_000;
        var grid = new Harness();
        grid.Create("/p");
        grid.Create("/q");
        for (int session = 1; session <= Sessions; session++)
        {
            grid.GetData("/p", watch: true, session);
        }

        grid.AddWatch("/p", isRecursive ? 1 : 0, Sessions + 1);
        grid.Multi([.. Enumerable.Range(0, 2 * Changes).Select(
            i => (OpCode.Create, Body.Create($"/{"pq"[i % 2]}/{i}", null, 0)))]);
        Assert.Equal(Changes, grid.Result.Events.Count);
        Assert.InRange(grid.Machine.Budget.Visits, 0, 2);
        grid.SetData("/p", "new");
        Assert.Equal(Sessions + 1, grid.Result.Events.Count);
    }

    [Fact]
    public void A_list_with_data_copies_little_in_one_slice_and_tells_what_it_holds()
    {
        const int Megabyte = 1_000_000;
        var grid = new Harness();
        grid.Create("/p");
        for (int i = 0; i < 20; i++)
        {
            grid.Create($"/p/{i}", data: new string('x', Megabyte));
        }

        byte[] request = [.. Body.PathWatch("/p", watch: false), 0, 1, 1];
        var read = new LongRead(OpCode.FilteredListWithStatsAndData, request, 0, grid.Who, grid.Reply, 64 * Megabyte);
        for (int slices = 1; slices <= 20; slices++)
        {
            Assert.False(read.Run(grid.Machine, allowance: Megabyte / 2));
            Assert.Equal(slices, read.HeldBytes / Megabyte);
        }

        Assert.True(read.Run(grid.Machine, long.MaxValue));
        Assert.Equal(20, grid.Reply.Length / Megabyte);
    }

    [Fact]
    public void A_list_that_finds_nothing_holds_the_children_that_it_has_not_looked_at()
    {
        var grid = new Harness();
        grid.Create("/p");
        grid.Multi([.. Enumerable.Range(0, Children).Select(i => (OpCode.Create, Body.Create($"/p/{i}", null, 0)))]);
        byte[] ephemerals = [.. Body.PathWatch("/p", watch: false), 2];
        var read = new LongRead(OpCode.FilteredList, ephemerals, 0, grid.Who, grid.Reply, LongName);
        Assert.False(read.Run(grid.Machine, allowance: 1));
        Assert.InRange(read.HeldBytes, Children * sizeof(int), 4 * Children * sizeof(int));
        int least = read.HeldBytes;
        while (!read.Run(grid.Machine, allowance: 1))
        {
            least = read.HeldBytes;
        }

        Assert.InRange(least, 0, Children);
    }

    [Fact]
    public void Deleted_children_count_for_the_unfinished_list_that_contains_them_and_not_for_the_tree()
    {
        var grid = new Harness();
        grid.Create("/p");
        long empty = grid.Machine.MemoryBytes;
        grid.Create("/p/a", data: new string('x', LongName));
        grid.Create("/p/b", data: new string('x', LongName));
        var read = new LongRead(OpCode.GetChildren, Body.PathWatch("/p", false), 0, grid.Who, grid.Reply, LongName);
        Assert.False(read.Run(grid.Machine, allowance: 1));
        Assert.InRange(AllocatedBy(() => grid.Delete("/p/a")), 0, LongName / 2);
        grid.Delete("/p/b");
        Assert.Equal(empty, grid.Machine.MemoryBytes);
        Assert.Equal(0, grid.Machine.ShedDeparted(2 * LongName, nowMs: 0));
        Assert.Null(grid.Machine.ShedDeparted(3 * LongName, nowMs: 0));
        read.Abandon();
        Assert.Null(grid.Machine.ShedDeparted(0, nowMs: 0));
    }

    [Fact]
    public void The_access_control_lists_of_children_that_an_unfinished_list_keeps_are_counted()
    {
        const int Children = 100;
        const int IdBytes = 300;
        var grid = new Harness();
        grid.Create("/p");
        for (int i = 0; i < Children; i++)
        {
            Assert.Equal(Ok, grid.Create($"/p/{i}", acl: Digests(1, i + new string('u', IdBytes))));
        }

        var read = new LongRead(OpCode.GetChildren, Body.PathWatch("/p", false), 0, grid.Who, grid.Reply, LongName);
        Assert.False(read.Run(grid.Machine, allowance: 1));
        for (int i = 0; i < Children; i++)
        {
            grid.Delete($"/p/{i}");
        }

        Assert.Equal(0, grid.Machine.ShedDeparted(Children * 2 * IdBytes, nowMs: 0));
    }

    [Fact]
    public void A_running_snapshot_does_not_copy_the_large_data_of_a_znode_that_gets_a_child()
    {
        var grid = new Harness();
        grid.Create("/p", data: new string('x', LongName));
        ulong digest = grid.Machine.Digest;
        TreeSnapshot snapshot = grid.Machine.BeginSnapshot();
        Assert.InRange(AllocatedBy(() => grid.Create("/p/child")), 0, LongName / 2);
        grid.SetData("/p", "other");
        Assert.Equal(digest, CoordStateMachine.Restore(Harness.Finish(snapshot)).Digest);
    }

    [Fact]
    public void A_report_of_quotas_is_short_however_many_there_are_and_however_long_their_paths()
    {
        var grid = new Harness();
        for (int i = 0; i < 100; i++)
        {
            string quota = $"/zookeeper/quota/{i}{new string('q', 16_000)}";
            grid.Create(quota);
            grid.Create(quota + "/zookeeper_limits", data: "count=1");
        }

        Assert.InRange(grid.Machine.Quotas.Count(), 10, 20);
        Assert.Equal(7, grid.Machine.Tree.Root.SelfAndBelow(most: 7).Count());
    }

    [Fact]
    public void A_session_is_attached_for_ever()
    {
        var grid = new Harness();
        grid.Open(7);
        Assert.True(grid.Machine.Sessions.TryGet(7, out Session? session));
        session.Generation = int.MaxValue;
        Assert.Equal(Ok, grid.Attach(7));
        Assert.Equal(1, session.Generation);
    }

    [Fact]
    public void A_clock_that_once_ran_far_ahead_does_not_rule_all_later_times()
    {
        var grid = new Harness { Time = 1_000_000 };
        grid.Create("/a");
        grid.Time = long.MaxValue;
        grid.Create("/b");
        grid.Time = 1_001_000;
        grid.Create("/c");
        Assert.Equal(1_001_000, grid.Stat("/c").Ctime);
        // A little behind is no reason to turn time back.
        grid.Time -= CoordLimits.MaxTimeLagMs;
        grid.Create("/d");
        Assert.Equal(1_001_000, grid.Stat("/d").Ctime);
        grid.Time = long.MinValue;
        Assert.Equal(Ok, grid.Create("/e"));
        Assert.Equal(1, grid.Stat("/e").Ctime);
        Assert.Equal(grid.Machine.Digest, grid.Replay().Digest);
    }

    private static Acl[] Digests(int count, string users) =>
        [.. Enumerable.Range(0, count).Select(i => new Acl(Permissions.All, "digest", $"{users}{i}:p")), Acl.Open];

    private static long AllocatedBy(Action action)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private static string MakeLongFolder(Harness grid, int children)
    {
        string folder = "/" + new string('f', LongName - 1);
        Assert.Equal(Ok, grid.Create(folder));
        for (int i = 0; i < children; i++)
        {
            Assert.Equal(Ok, grid.Create($"{folder}/{i}", data: null));
        }

        grid.Log.Clear();
        return folder;
    }

    // Straight into the tree: two thousand requests of a megabyte would be most of the test.
    private static void Fill(Harness grid, string folder, ZnodeKind kind)
    {
        ZnodeTree tree = grid.Machine.Tree;
        Znode parent = tree.Find(Harness.Bytes(folder))!.Value;
        long owner = kind == ZnodeKind.Ephemeral ? 7 : 0;
        for (int i = 0; i < Children; i++)
        {
            tree.Create(
                parent, Harness.Bytes($"{i}"), null, tree.Acls.Open, kind, owner,
                new Change(grid.Machine.LastApplied, 1));
        }
    }
}
