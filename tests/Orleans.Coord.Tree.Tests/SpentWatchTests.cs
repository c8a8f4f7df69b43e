using Orleans.Coord.Jute;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Tree.Tests;

/// <summary>A large write leaves the removal of its one-shot watches to later turns. No client may notice.</summary>
public sealed class SpentWatchTests
{
    private const int Sessions = 100;
    private const int Paths = 100;

    // With this limit, even an entry's first watch waits for its removal.
    private const int FewEvents = 60;

    [Fact]
    public void The_watches_of_a_large_write_go_in_small_steps()
    {
        WatchTable watches = FireAll().Machine.Watches;
        Assert.Empty(watches.PathsOf(1));
        int steps = 0;
        for (; watches.IsRemoving; steps++)
        {
            watches.RemoveSome(1000);
        }

        Assert.InRange(steps, 7, 10);
        Assert.Equal((0, 0, 0, 0L), (watches.Count, watches.PathCount, watches.SessionCount, watches.Bytes));
    }

    [Fact]
    public void A_spent_watch_leaves_room_for_a_new_one_at_once()
    {
        Harness grid = FireAll();
        grid.Machine.Watches.Limits = new WatchLimits { MaxOfSession = 1 };
        Assert.Equal(NoNode, grid.Exists("/new", watch: true, session: 1));
        Assert.Equal(ThrottledOp, grid.Exists("/more", watch: true, session: 1));
    }

    [Fact]
    public void A_read_pays_for_the_spent_watches_that_it_removes()
    {
        Harness grid = FireAll();
        long before = grid.Machine.ExtraWork;
        grid.Exists($"/{Paths - 1}", watch: true, session: 1);
        Assert.True(grid.Machine.ExtraWork - before >= Sessions * ReadWork.Event);

        byte[] body = Body.SetWatches(grid.Machine.LastApplied, [$"/{Paths - 2}"], [], []);
        var read = new LongRead(OpCode.SetWatches, body, 1, grid.Who, new JuteWriter(), maxReplyBytes: 100);
        read.Run(grid.Machine, long.MaxValue);
        Assert.True(read.Work >= Sessions * ReadWork.Event);
    }

    [Theory]
    [InlineData(OpCode.SetWatches)]
    [InlineData(OpCode.GetChildren)]
    public void A_long_read_pays_for_spent_watches_even_if_it_is_refused(OpCode op)
    {
        Harness grid = FireAll();
        grid.Exists("/kept", watch: true, session: 1);
        grid.Machine.Watches.Limits = new WatchLimits { MaxOfSession = 1 };
        byte[] body = op == OpCode.SetWatches ? Body.SetWatches(0, [], ["/new"], []) : Body.PathWatch("/", true);
        var read = new LongRead(op, body, 1, grid.Who, new JuteWriter(), maxReplyBytes: 10_000);
        read.Run(grid.Machine, long.MaxValue);
        Assert.Equal(ThrottledOp, read.Code);
        Assert.True(read.Work >= Sessions * Paths / 2 * ReadWork.Event);
    }

    [Fact]
    public void Clients_see_the_same_as_if_each_watch_went_at_once()
    {
        for (int seed = 0; seed < 30; seed++)
        {
            Assert.Equal(Play(seed, CoordLimits.MaxEntryEvents), Play(seed, FewEvents));
        }
    }

    private static Harness FireAll()
    {
        var grid = new Harness();
        string[] paths = [.. Enumerable.Range(0, Paths).Select(static number => $"/{number}")];
        Array.ForEach(paths, path => grid.Create(path));
        for (int session = 1; session <= Sessions; session++)
        {
            Array.ForEach(paths, path => grid.Exists(path, watch: true, session));
        }

        grid.Multi([.. paths.Select(static path => (OpCode.SetData, Body.SetData(path, [], -1)))]);
        Assert.Equal(Sessions * Paths, grid.Result.Events.Count);
        return grid;
    }

    private static IEnumerable<string> Play(int seed, int maxEvents)
    {
        string[] paths = ["/a", "/a/b", "/a/c", "/d"];
        (Random random, Harness grid) = (new(seed), new());
        WatchTable watches = grid.Machine.Watches;
        (watches.MaxEvents, watches.Limits) = (maxEvents, new WatchLimits { MaxOfSession = 3 });
        for (int step = 0; step < 500; step++)
        {
            (string path, int session) = (paths[random.Next(paths.Length)], random.Next(1, 5));
            grid.Result.Reset();
            CoordErrorCode code = random.Next(20) switch
            {
                < 3 => grid.Create(path),
                < 5 => grid.Delete(path),
                < 7 => grid.SetData(path, "x"),
                < 12 => grid.Exists(path, watch: true, session),
                < 16 => grid.GetChildren(path, watch: true, session),
                16 => grid.AddWatch(path, random.Next(2), session),
                _ => grid.WatchOp(OpCode.RemoveWatches, Body.PathInt(path, random.Next(1, 4)), session),
            };
            watches.RemoveSome(random.Next(-20, 4));
            watches.Forget(random.Next(200));
            yield return $"seed {seed}: {code}, {string.Join(", ", grid.Events.Order())}, "
                + $"{watches.KindsOf(session, Harness.Bytes(path))}, {watches.PathsOf(session).Count()}, "
                + string.Concat(watches.SessionsOf(Harness.Bytes(path)).OrderBy(static pair => pair.Key));
        }

        watches.RemoveSome(int.MaxValue);
        yield return $"{watches.Count} {watches.Bytes}";
    }
}
