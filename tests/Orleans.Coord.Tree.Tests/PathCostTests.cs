using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>A path's length and depth count wherever work is weighed.</summary>
public sealed class PathCostTests
{
    private const int Names = 250;

    [Fact]
    public void Events_of_a_path_of_250_bytes_count_nearly_twice_or_more()
    {
        (long Weight, long Work) brief = CostsOf("/a"), longer = CostsOf("/".PadRight(250, 'a'));
        Assert.True(longer.Weight > 1.8 * brief.Weight);
        Assert.True(longer.Work > 1.8 * brief.Work);
    }

    [Fact]
    public void A_removal_in_a_deep_folder_weighs_about_what_it_uses_of_the_budget()
    {
        (Harness grid, string folder) = DeepFolder(ephemerals: 100);
        byte[] removal = Body.PathInt(folder, 101);
        int weight = grid.Machine.WeightOf(OpCode.RemoveRecursive, removal, identityBytes: 0);
        grid.Write(OpCode.RemoveRecursive, removal);
        Assert.InRange(grid.Machine.Budget.Znodes, weight / 2, 2 * weight);
    }

    [Theory]
    [InlineData(1, 16_000)]
    [InlineData(Names, 1)]
    public void A_removal_counts_the_long_paths_below_a_short_root_while_they_exist(int names, int letters)
    {
        var grid = new Harness();
        byte[] removal = Body.PathInt("/r", 20_000);
        string name = "/" + new string('n', letters), folder = "/r";
        grid.Create(folder);
        grid.Create("/r/short");
        for (int i = 0; i < names + 100; i++)
        {
            grid.Create(i < names ? folder += name : $"{folder}/{i}");
        }

        int weight = grid.Machine.WeightOf(OpCode.RemoveRecursive, removal, identityBytes: 0);
        grid.Write(OpCode.RemoveRecursive, Body.PathInt("/r" + name, 20_000));
        Assert.InRange(grid.Machine.Budget.Znodes, weight / 2, 2 * weight);
    }

    [Fact]
    public void A_list_of_ephemerals_for_operators_comes_in_pieces_of_bytes()
    {
        CoordStateMachine machine = DeepFolder(ephemerals: 100).Grid.Machine;
        Assert.Equal(10, machine.EphemeralPaths(1, skip: 0, 40_000).Count);
        Assert.Equal(3, machine.EphemeralPaths(1, skip: 97, 40_000).Count);
    }

    [Theory]
    [InlineData(100, 200)]
    [InlineData(480, 240)]
    [InlineData(3_000, 1_305)]
    public void A_removal_weighs_more_with_many_identities_even_if_its_subtree_is_yet_to_come(int bytes, int weight) =>
        Assert.Equal(weight, new Harness().Machine.WeightOf(OpCode.RemoveRecursive, Body.PathInt("/r", 20_000), bytes));

    [Fact]
    public void A_sliced_read_pays_for_the_bytes_of_its_path() => Assert.True(
        WorkOf(new Harness(), OpCode.ListRecursive, Body.PathInt("/".PadRight(500_000, 'a'), 1)) > 500_000);

    [Fact]
    public void A_read_pays_for_the_names_of_each_path_that_it_builds()
    {
        Harness grid = DeepFolder(ephemerals: 100).Grid;
        Assert.True(WorkOf(grid, OpCode.GetEphemerals, Body.Path("/none")) > 100 * Names * ReadWork.Visit);
        Assert.True(WorkOf(grid, OpCode.ListRecursive, Body.PathInt("/n", 1000)) > 100 * Names * ReadWork.Visit);
    }

    [Fact]
    public void A_watch_on_a_short_path_of_many_names_counts_as_several() =>
        Assert.Equal(4, WatchTable.CostOfChange(Harness.Bytes(string.Concat(Enumerable.Repeat("/n", 120)))));

    private static long WorkOf(Harness grid, OpCode op, byte[] body)
    {
        var read = new LongRead(op, body, 1, grid.Who, new JuteWriter(), maxReplyBytes: 1 << 20);
        read.Run(grid.Machine, long.MaxValue);
        return read.Work;
    }

    private static (Harness Grid, string Folder) DeepFolder(int ephemerals)
    {
        (Harness grid, string folder) = (new(), "");
        grid.Open(1);
        for (int i = 0; i < Names; i++)
        {
            grid.Create(folder += "/n");
        }

        for (int i = 0; i < ephemerals; i++)
        {
            grid.Create($"{folder}/{i}", flags: 1, session: 1);
        }

        return (grid, folder);
    }

    private static (long Weight, long Work) CostsOf(string path)
    {
        var grid = new Harness();
        grid.Create(path);
        for (int session = 1; session <= 1000; session++)
        {
            grid.AddWatch(path, 0, session);
        }

        byte[] write = Body.SetData(path, [], -1);
        grid.SetData(path, "");
        return (grid.Machine.WeightOf(OpCode.SetData, write, identityBytes: 0), grid.Result.Work);
    }
}
