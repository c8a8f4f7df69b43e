using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>The replica knows before a read whether it will be expensive.</summary>
public sealed class ReadWeightTests
{
    private readonly Harness _grid = new();

    public ReadWeightTests() => _grid.Create("/p");

    [Theory]
    [InlineData(OpCode.GetChildren, 800, 1, 100)]
    [InlineData(OpCode.GetTurn, 800, 1, 100)]
    [InlineData(OpCode.GetChildren, 10, 16_000, 40)]
    public void A_read_of_children_weighs_by_their_number_and_their_names(OpCode op, int count, int length, int weight)
    {
        for (int i = 0; i < count; i++)
        {
            _grid.Create($"/p/{i}{new string('n', length)}");
        }

        Assert.Equal(weight, _grid.Machine.WeightOfRead(op, Body.Of(static w => w.WriteString("/p")), 0));
    }

    [Fact]
    public void A_look_at_the_history_weighs_as_much_as_one_answer_can_have()
    {
        const int BlockBytes = 8_192;
        _grid.Machine.LimitHistory(new ChangeLimits { BlockBytes = BlockBytes, MaxLooks = 20 });
        long start = _grid.Machine.LastApplied;
        string name = new('n', 1_000);
        for (int i = 0; i < 200; i++)
        {
            _grid.Create($"/p/{i}{name}");
        }

        long beforeRemoval = _grid.Machine.LastApplied;
        _grid.Write(OpCode.RemoveRecursive, Body.PathInt("/p", -1));

        // Two hundred small writes take many answers, but one large write takes one.
        Assert.InRange(Weigh(start), 4, 10);
        Assert.InRange(Weigh(beforeRemoval), 45, 55);
        Assert.Equal((0, 0), (Weigh(start - 1), Weigh(_grid.Machine.LastApplied)));
    }

    [Fact]
    public void The_newest_changes_and_long_identities_count_too()
    {
        long start = _grid.Machine.LastApplied;
        for (int i = 0; i < 40; i++)
        {
            _grid.Create($"/p/{i}{new string('n', 1_000)}");
        }

        Assert.Equal((10, 0), (Weigh(start), Weigh(_grid.Machine.LastApplied - 1)));
        Assert.InRange(Weigh(start, identityBytes: 3_200), 70, 72);
        Assert.Equal(7, _grid.Machine.WeightOfRead(OpCode.GetAcl, Body.Path("/p"), 16_000));
        Assert.Equal(3, _grid.Machine.WeightOfRead(OpCode.WhoAmI, default, 16_000));
    }

    private int Weigh(long since, int identityBytes = 0) => _grid.Machine.WeightOfRead(OpCode.GetChanges, Body.Of(w =>
    {
        w.WriteString("/");
        w.WriteInt(1);
        w.WriteLong(since);
    }), identityBytes);
}
