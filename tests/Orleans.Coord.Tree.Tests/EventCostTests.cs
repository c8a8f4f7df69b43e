using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>Each event carries its path. So a path's length counts wherever events are weighed.</summary>
public sealed class EventCostTests
{
    [Fact]
    public void Events_of_a_path_of_250_bytes_count_nearly_twice_or_more()
    {
        (long Weight, long Credit, long Work) brief = CostsOf("/a"), longer = CostsOf("/".PadRight(250, 'a'));
        Assert.True(longer.Weight > 1.8 * brief.Weight);
        Assert.True(longer.Credit > 1.8 * brief.Credit);
        Assert.True(longer.Work > 1.8 * brief.Work);
    }

    private static (long Weight, long Credit, long Work) CostsOf(string path)
    {
        var grid = new Harness();
        grid.Create(path);
        for (int session = 1; session <= 1000; session++)
        {
            grid.AddWatch(path, 0, session);
        }

        byte[] write = Body.SetData(path, [], -1);
        grid.SetData(path, "");
        return (
            grid.Machine.WeightOf(OpCode.SetData, write, identityBytes: 0),
            grid.Machine.Watches.Crowds.EventsOf(grid.Machine, OpCode.SetData, write, int.MaxValue),
            grid.Result.Work);
    }
}
