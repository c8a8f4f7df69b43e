using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>Each folder of a deep path may be anywhere in memory. So each one counts as work.</summary>
public sealed class DeepPathTests
{
    private const int Depth = 250;
    private const long Walk = (Depth - 10) * ReadWork.Step;

    private readonly Harness _grid = new();
    private readonly string _first;
    private readonly string _second;

    public DeepPathTests() => (_first, _second) = (Chain("/a"), Chain("/b"));

    [Fact]
    public void A_write_that_fails_pays_for_its_walk()
    {
        byte[] write = Body.SetData(_first, [], 7);
        Assert.Equal(17, _grid.Machine.WeightOf(OpCode.SetData, write, identityBytes: 0));
        Assert.Equal(CoordErrorCode.BadVersion, _grid.Write(OpCode.SetData, write));
        Assert.InRange(_grid.Result.Work, Walk, 2 * Walk);
    }

    [Fact]
    public void A_read_pays_for_its_walk()
    {
        Assert.Equal(15, _grid.Machine.WeightOfRead(OpCode.Exists, Body.PathWatch(_first, false), identityBytes: 0));
        long before = _grid.Machine.ExtraWork;
        _grid.Read(OpCode.Exists, Body.PathWatch(_first, false));
        Assert.InRange(_grid.Machine.ExtraWork - before, Walk, 2 * Walk);
    }

    [Fact]
    public void A_multiRead_pauses_after_a_walk()
    {
        byte[] reads = Body.Multi(
            (OpCode.GetData, Body.PathWatch(_first, false)), (OpCode.GetData, Body.PathWatch(_second, false)));
        var read = new LongRead(OpCode.MultiRead, reads, 0, _grid.Who, new JuteWriter(), 10_000);
        Assert.False(read.Run(_grid.Machine, allowance: Walk));
        Assert.InRange(read.Work, Walk, 2 * Walk);
    }

    [Fact]
    public void A_write_pays_for_the_same_folders_among_the_quotas()
    {
        Chain("/zookeeper/quota/b");
        _grid.SetData(_first, "x");
        long plain = _grid.Result.Work;
        _grid.SetData(_second, "x");
        Assert.InRange(_grid.Result.Work - plain, Walk, 2 * Walk);
    }

    [Fact]
    public void A_write_weighs_watchers_that_have_left_and_their_watches_are_removed_first()
    {
        const int Recursive = 1;
        byte[] write = Body.SetData("/a/d", [], -1);
        for (int session = 1; session <= 160; session++)
        {
            for (int length = 2; length <= _first.Length; length += 2)
            {
                _grid.AddWatch(_first[..length], Recursive, session);
            }

            _grid.Machine.ForgetWatches(session);
        }

        Assert.Equal(21, _grid.Machine.WeightOf(OpCode.SetData, write, identityBytes: 0));
        _grid.Write(OpCode.SetData, write);
        _grid.Machine.Watches.RemoveSome(1000);
        Assert.InRange(_grid.Machine.Watches.Count, 38_000, 40_000);
        Assert.Equal(1, _grid.Machine.WeightOf(OpCode.SetData, write, identityBytes: 0));
    }

    [Fact]
    public void Empty_containers_are_found_a_few_at_a_time()
    {
        for (int i = 0; i < 300; i++)
        {
            _grid.Write(OpCode.CreateContainer, Body.Create($"{_first}/{i}", null, 4));
            _grid.Create($"{_first}/{i}/a");
            _grid.Delete($"{_first}/{i}/a");
        }

        List<byte[]> paths = [];
        Assert.True(_grid.Machine.CollectReapable(0, max: 1024, paths));
        Assert.InRange(paths.Count, 100, 150);
    }

    [Fact]
    public void A_restored_tree_has_the_same_sums_even_if_children_come_before_their_parents()
    {
        // New znodes get these slots in the opposite order.
        string[] fillers = [.. Enumerable.Range(0, 100).Select(i => $"/{i}")];
        Array.ForEach(fillers, path => _grid.Create(path));
        Array.ForEach(fillers, path => _grid.Delete(path));
        _grid.SetData(Chain("/a/c"), "data");
        CoordStateMachine restored = CoordStateMachine.Restore(Harness.Finish(_grid.Machine.BeginSnapshot()));
        Assert.All(["/", "/a", "/a/c", "/b/d"], path => Assert.Equal(Sums(_grid.Machine, path), Sums(restored, path)));

        static (int, long, uint, uint) Sums(CoordStateMachine machine, string path)
        {
            ChildTable table = machine.Tree.Find(Harness.Bytes(path))!.Value.ChildTable!;
            return (table.Below, table.BytesBelow, table.PathBytesBelow, table.NamesBelow);
        }
    }

    private string Chain(string path)
    {
        _grid.Create(path);
        for (int depth = 1; depth < Depth; depth++)
        {
            Assert.Equal(CoordErrorCode.Ok, _grid.Create(path += "/d"));
        }

        return path;
    }
}
