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

    [Theory]
    [InlineData(1, 1, 2)]
    [InlineData(10, 10, 10)]
    [InlineData(-1, 64, 800)]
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
    public void The_folders_above_a_path_that_is_too_long_for_a_znode_are_not_searched_for_watches()
    {
        string folder = "/" + new string('p', CoordLimits.MaxPathBytes);
        for (int session = 1; session <= 100; session++)
        {
            _grid.AddWatch(folder, mode: 1, session);
            _grid.AddWatch("/short", mode: 1, session);
        }

        Assert.Equal(100, _grid.Machine.Watches.WatchersOf("/short/a/b"u8));
        Assert.Equal(0, _grid.Machine.Watches.WatchersOf(System.Text.Encoding.UTF8.GetBytes(folder + "/a/b")));
    }

    [Fact]
    public void A_short_list_of_long_names_is_read_in_slices()
    {
        byte[] list = Body.PathWatch("/", watch: false);
        Assert.False(_grid.Machine.IsLongList(OpCode.GetChildren, list));
        _grid.Create("/" + new string('n', 256));
        Assert.True(_grid.Machine.IsLongList(OpCode.GetChildren, list));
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
