using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>A client that does not read can pause a list for ever. So a limit must count what the list keeps.</summary>
public sealed class PausedListTests
{
    private readonly Harness _grid = new();

    [Fact]
    public void The_room_for_deleted_children_shrinks_when_later_deletions_release_them()
    {
        const int Children = 10_000;
        Fill("/p", Children + 1);
        LongRead first = Pause("/p");
        for (int i = 0; i < Children; i++)
        {
            _grid.Delete($"/p/{i}");
        }

        Pause("/p");
        first.Abandon();
        for (int i = 0; i < Children / 2; i++)
        {
            _grid.Create("/p/x");
            _grid.Delete("/p/x");
        }

        Assert.InRange(DepartedOf("/p")!.Capacity, 0, 100);
    }

    [Fact]
    public void A_folder_keeps_nothing_after_its_last_list()
    {
        Fill("/p", 2);
        (LongRead first, LongRead second) = (Pause("/p"), Pause("/p"));
        first.Abandon();
        Assert.NotNull(DepartedOf("/p"));
        second.Abandon();
        Assert.Null(DepartedOf("/p"));
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(10_000, 1)]
    public void The_list_that_has_kept_the_most_for_the_longest_must_end(int laterMs, long loser)
    {
        foreach (int session in (int[])[1, 2])
        {
            _grid.Time += laterMs;
            Fill($"/{session}", 2);
            _grid.SetData($"/{session}/0", new string('x', session * 10_000));
            Assert.Null(_grid.Machine.ShedDeparted(25_000, nowMs: _grid.Time));
            Pause($"/{session}", session);
            _grid.Delete($"/{session}/0");
        }

        Assert.Equal(loser, _grid.Machine.ShedDeparted(25_000, nowMs: _grid.Time));
    }

    [Fact]
    public void A_list_counts_the_folders_above_it_because_they_may_be_deleted()
    {
        string path = "";
        for (int depth = 0; depth < 200; depth++)
        {
            Fill(path += "/p", 1);
        }

        Assert.InRange(Pause(path).HeldBytes, 200 * 100, 200 * 300);
    }

    [Fact]
    public void A_recursive_list_counts_the_folders_that_it_has_found()
    {
        const int Folders = 1_000;
        for (int i = 0; i < Folders; i++)
        {
            Fill($"/{i}", 1);
        }

        var read = new LongRead(OpCode.ListRecursive, Body.PathInt("/", -1), 0, _grid.Who, new JuteWriter(), 1 << 20);
        for (int i = 0; i < Folders + 10; i++)
        {
            Assert.False(read.Run(_grid.Machine, allowance: 1));
        }

        Assert.InRange(read.HeldBytes - read.Reply.Length, 16 * Folders, 20 * Folders);
    }

    private DepartedChildren? DepartedOf(string path) =>
        _grid.Machine.Tree.Find(Harness.Bytes(path))!.Value.ChildTable!.Departed;

    private void Fill(string path, int children)
    {
        _grid.Create(path);
        for (int i = 0; i < children; i++)
        {
            _grid.Create($"{path}/{i}");
        }
    }

    private LongRead Pause(string path, long session = 0)
    {
        var read = new LongRead(
            OpCode.GetChildren, Body.PathWatch(path, false), session, _grid.Who, new JuteWriter(), 1 << 20);
        Assert.False(read.Run(_grid.Machine, allowance: 1));
        return read;
    }
}
