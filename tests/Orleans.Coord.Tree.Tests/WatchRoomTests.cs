using System.Runtime.CompilerServices;
using System.Text;

namespace Orleans.Coord.Tree.Tests;

/// <summary>How sessions share the room for watches.</summary>
public sealed class WatchRoomTests
{
    private static readonly CallerIdentities _who = new("127.0.0.1");
    private readonly WatchTable _table = new();

    [Theory]
    [InlineData(100_000, long.MaxValue)]
    [InlineData(int.MaxValue, 25_000_000)]
    public void Sessions_that_take_all_they_can_leave_room_for_others(int max, long maxBytes)
    {
        _table.Limits = new WatchLimits { Max = max, MaxBytes = maxBytes };
        int[] taken = [.. Enumerable.Range(1, 1000).Select(session => Fill(session))];

        Assert.InRange(taken[0], 85_000, 87_500);
        Assert.All(taken[..30], count => Assert.True(count >= 100));
        Assert.Equal(0, taken[^1]);
        Assert.True(_table.Count <= max && _table.Bytes <= maxBytes);
    }

    [Theory]
    [InlineData(60, 100)]
    [InlineData(1256, 1100)]
    public void A_further_watcher_of_a_path_takes_less_room(int length, int bytes)
    {
        _table.Limits = new WatchLimits { MaxBytes = 1100 * bytes };
        for (int session = 0; session <= 900; session++)
        {
            Assert.True(_table.HasRoom(session, new byte[length]));
            _table.Add(session, _who, new byte[length], WatchKinds.Data);
        }

        Assert.Equal(250 + length + (900 * bytes), _table.Bytes);
    }

    [Fact]
    public void A_client_that_reconnects_gets_the_room_of_its_old_watches_at_once()
    {
        _table.Limits = new WatchLimits { Max = 10_000 };
        int before = Fill(1);
        _table.Forget(1);
        Assert.Equal(before, Fill(1));
    }

    [Fact]
    public void Hopeless_requests_remove_only_few_watches_of_sessions_that_have_left()
    {
        _table.Limits = new WatchLimits { MaxOfSession = 10_000 };
        int all = Fill(1) + Fill(2);
        _table.Forget(1);
        Assert.All(Enumerable.Range(0, 100), _ => Assert.False(_table.HasRoom(2, "/more"u8)));
        Assert.Equal(512, all - _table.Count);
        _table.RemoveSome(0);
        Assert.False(_table.HasRoom(2, "/more"u8));
        Assert.Equal(768, all - _table.Count);
    }

    [Fact]
    public void The_removal_of_a_session_goes_on_after_its_other_watches_have_moved()
    {
        byte[][] paths = [.. Enumerable.Range(0, 200).Select(i => Harness.Bytes($"/{i}"))];
        foreach (long session in (long[])[1, 2])
        {
            Array.ForEach(paths, path => _table.Add(session, new CallerIdentities(""), path, WatchKinds.Data));
        }

        _table.Forget(2);
        _table.RemoveSome(50);
        Assert.All(paths, path => Assert.True(_table.Remove(1, path, WatchKinds.Data)));
        Assert.Equal(150, _table.Count);
        _table.RemoveSome(150);
        Assert.Equal((0, false), (_table.Count, _table.IsRemoving));
    }

    [Fact]
    public void Watches_that_come_and_go_in_any_order_match_a_plain_set()
    {
        var random = new Random(1);
        var model = new HashSet<(long Session, int Path)>();
        for (int step = 0; step < 200_000; step++)
        {
            (long session, int path) = (1 + random.Next(60), random.Next(60));
            // It fills and empties in turn, so that its tables grow and shrink.
            if (random.Next(20) < (step / 20_000 % 2 == 0 ? 19 : 1))
            {
                _table.Add(session, _who, PathOf(path), WatchKinds.Data);
                model.Add((session, path));
            }
            else
            {
                Assert.Equal(model.Remove((session, path)), _table.Remove(session, PathOf(path), WatchKinds.Data));
            }

            if (step % 500 == 0)
            {
                Assert.Equal(
                    model.Where(watch => watch.Path == path).Select(watch => watch.Session).Order(),
                    _table.SessionsOf(PathOf(path)).Select(watch => watch.Key).Order());
            }
        }

        Assert.Equal(model.Count, _table.Count);
    }

    [Fact]
    public void A_path_finds_its_watchers_of_each_kind_while_they_change()
    {
        var index = new WatchIndex();
        Watcher[] watchers = [.. Enumerable.Range(0, 40).Select(id => new Watcher(id, "") { Who = new("") })];
        var model = new WatchKinds[watchers.Length];
        var random = new SplitMix64(5);
        List<Watcher> found = [];
        for (int round = 0; round < 5_000; round++)
        {
            WatchedPath path = index.Intern("/a"u8);
            int id = random.Below(watchers.Length);
            index.Set(watchers[id], path, model[id] = (WatchKinds)(1 + random.Below(15)));
            if (random.Below(3) == 0)
            {
                index.Remove(watchers[id], path);
                model[id] = WatchKinds.None;
            }

            var wanted = (WatchKinds)random.Below(16);
            index.List(path, wanted, found);
            Assert.Equal(watchers.Where(one => (model[one.SessionId] & wanted) != 0), found.OrderBy(w => w.SessionId));
            Assert.Equal(model, watchers.Select(one => index.KindsOf(one, path)));
            Assert.Equal(model.Count(one => one.HasFlag(WatchKinds.PersistentRecursive)), index.CountRecursiveAt(path));
        }
    }

    [Fact]
    public void A_session_keeps_no_room_for_watches_that_are_gone()
    {
        const int Many = 10_000;
        _table.Limits = new WatchLimits { MaxOfSession = Many };
        Fill(2);
        Fill(1);
        byte[][] paths = [.. Enumerable.Range(1, Many - 1).Select(PathOf)];
        Array.ForEach(paths, path => _table.Remove(1, path, WatchKinds.Data));

        // Only a table that has shrunk has to grow again.
        long before = GC.GetAllocatedBytesForCurrentThread();
        Array.ForEach(paths, path => _table.Add(1, _who, path, WatchKinds.Data));
        Assert.True(GC.GetAllocatedBytesForCurrentThread() - before > Many * sizeof(long));
    }

    [Fact]
    public void Paths_of_all_lengths_keep_their_bytes_while_others_come_and_go()
    {
        var random = new Random(2);
        string[] paths = [.. Enumerable.Range(0, 10_000).Select(static number => $"/{number}".PadRight(number % 1100))];
        paths[0] = "";
        var model = new HashSet<string>();
        for (int round = 0; round < 8; round++)
        {
            foreach (string path in random.GetItems(paths, 15_000))
            {
                if (random.Next(10) < (round % 2 == 0 ? 9 : 1))
                {
                    _table.Add(1, _who, Encoding.UTF8.GetBytes(path), WatchKinds.Data);
                    model.Add(path);
                }
                else
                {
                    Assert.Equal(model.Remove(path), _table.Remove(1, Encoding.UTF8.GetBytes(path), WatchKinds.Data));
                }
            }

            Assert.Equal(model.Count, _table.PathCount);
            Assert.True(model.SetEquals(_table.PathsOf(1).Select(Encoding.UTF8.GetString)));
        }
    }

    [Fact]
    public void A_list_of_watches_skips_those_that_go_meanwhile()
    {
        _table.Limits = new WatchLimits { MaxOfSession = 3 };
        Fill(1);
        var listed = new List<byte[]>();
        foreach (byte[] path in _table.PathsOf(1))
        {
            listed.Add(path);
            // The other session's path takes the number that has become free.
            _table.Remove(1, PathOf(1), WatchKinds.Data);
            _table.Add(2, _who, PathOf(9), WatchKinds.Data);
        }

        Assert.Equal([PathOf(0), PathOf(2)], listed);
    }

    [Fact]
    public void A_watch_of_a_new_path_gives_the_garbage_collector_no_object()
    {
        const int Kept = 100;
        byte[][] paths = [.. Enumerable.Range(100_000, 50_000).Select(PathOf)];
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = Kept; i < paths.Length; i++)
        {
            _table.Add(1, _who, paths[i], WatchKinds.Data);
            _table.Remove(1, paths[i - Kept], WatchKinds.Data);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2 * paths.Length);
    }

    [Fact]
    public void No_watch_makes_the_table_of_all_paths_grow_at_once()
    {
        for (int i = 0; i < 200_000; i++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            _table.Add(i / 1000, _who, PathOf(i), WatchKinds.Data);
            Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 512 << 10);
        }
    }

    [Fact]
    public void Watches_that_wait_for_their_removal_keep_no_identities()
    {
        WeakReference identities = WatchAndLeave();
        GC.Collect();
        Assert.True(_table.IsRemoving && !identities.IsAlive);

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference WatchAndLeave()
        {
            var who = new CallerIdentities("127.0.0.1");
            _table.Add(1, who, new byte[100_000], WatchKinds.Data);
            _table.Forget(1);
            return new WeakReference(who);
        }
    }

    [Theory]
    [InlineData(2)]
    [InlineData(1000)]
    [InlineData(5000)]
    public void Paths_keep_their_watchers_and_kinds_while_hundreds_come_and_go(int length)
    {
        var random = new Random(3);
        byte[][] paths = [.. "abc".Select(letter => Encoding.UTF8.GetBytes(new string(letter, length)))];
        (int Session, byte[] Path, WatchKinds Kinds)[] watches =
            [.. Enumerable.Range(0, 2000).Select(i => (i / 3, paths[i % 3], (WatchKinds)random.Next(1, 16)))];
        Array.ForEach(watches, watch => _table.Add(watch.Session, _who, watch.Path, watch.Kinds));
        random.Shuffle(watches);
        foreach ((int session, byte[] path, WatchKinds kinds) in watches)
        {
            Assert.Contains(new(session, kinds), _table.SessionsOf(path));
            Assert.True(_table.Remove(session, path, kinds));
        }

        Assert.Equal((0, 0, 0), (_table.PathCount, _table.SessionCount, _table.Bytes));
    }

    private static byte[] PathOf(int number) => Encoding.UTF8.GetBytes($"/{number}");

    private int Fill(long session)
    {
        int count = 0;
        for (; _table.HasRoom(session, PathOf(count)); count++)
        {
            _table.Add(session, _who, PathOf(count), WatchKinds.Data);
        }

        return count;
    }
}
