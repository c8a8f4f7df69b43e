using Orleans.Coord.Jute;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Tree.Tests;

/// <summary>Access control lists take time and memory, and both are counted.</summary>
public sealed class ListCostTests
{
    [Fact]
    public void A_multi_whose_lists_would_take_a_gigabyte_is_refused()
    {
        Harness grid = WithLongName(FeatureLevels.Latest);
        Assert.Equal(Ok, grid.Multi(Creates(9_000, i => Auth(4 * i, count: 4))));
        Assert.Equal(4, grid.Machine.ZnodeCount);
        Assert.InRange(grid.Machine.Budget.AclBytes, CoordLimits.MaxWriteAclBytes / 2, CoordLimits.MaxWriteAclBytes);
        Assert.Equal(new CoordStateMachine().MemoryBytes, grid.Machine.MemoryBytes);
    }

    [Fact]
    public void An_entry_from_before_the_limit_has_the_same_effect_as_ever()
    {
        Harness grid = WithLongName(FeatureLevels.Lists - 1);
        grid.Multi(Creates(100, i => Auth(4 * i, count: 4)));
        Assert.Equal(104, grid.Machine.ZnodeCount);
        Assert.True(grid.Machine.Budget.AclBytes > CoordLimits.MaxWriteAclBytes);
    }

    [Fact]
    public void Ten_thousand_znodes_with_one_long_list_are_one_write()
    {
        Harness grid = WithLongName(FeatureLevels.Latest);
        grid.Multi(Creates(10_000, _ => Auth(0, count: 4)));
        Assert.Equal(10_004, grid.Machine.ZnodeCount);
    }

    [Fact]
    public void A_request_full_of_ordinary_lists_is_one_write()
    {
        var grid = new Harness();
        (OpCode, byte[])[] creates = Creates(
            10_000, i => [new Acl(Permissions.All, "ip", $"10.0.{i / 256}.{i % 256}"), Acl.ReadOnly, Acl.Open]);
        Assert.InRange(Body.Multi(creates).Length, 1_000_000, 1_100_000);
        grid.Multi(creates);
        Assert.Equal(10_004, grid.Machine.ZnodeCount);
    }

    [Fact]
    public void The_same_request_of_another_caller_makes_another_list()
    {
        var grid = new Harness();
        foreach (string user in (string[])["ann", "bob"])
        {
            grid.Who = new CallerIdentities("127.0.0.1");
            grid.Who.Add("digest", user + ":p");
            Assert.Equal(Ok, grid.Create("/" + user, acl: Auth(31, count: 1)));
        }

        Assert.Equal((NoAuth, Ok), (grid.GetData("/ann"), grid.GetData("/bob")));
    }

    [Fact]
    public void Lists_count_towards_the_memory_of_the_tree_while_they_are_in_use()
    {
        Harness grid = WithLongName(FeatureLevels.Latest);
        long empty = grid.Machine.MemoryBytes;
        grid.Multi(Creates(10, i => Auth(4 * i, count: 4)));
        Assert.InRange(grid.Machine.MemoryBytes - empty, 1_280_000, 1_300_000);
        Assert.Equal(
            grid.Machine.MemoryBytes,
            CoordStateMachine.Restore(Harness.Finish(grid.Machine.BeginSnapshot())).MemoryBytes);
        grid.Multi([.. Enumerable.Range(0, 10).Select(i => (OpCode.Delete, Body.PathInt($"/{i}", -1)))]);
        Assert.Equal(empty, grid.Machine.MemoryBytes);
    }

    private static Harness WithLongName(byte level)
    {
        var grid = new Harness { Level = level };
        grid.Who.Add("digest", new string('u', 16_000) + ":p");
        return grid;
    }

    // Any number is accepted as rights, and entries with different ones are no duplicates.
    private static Acl[] Auth(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(static rights => new Acl((Permissions)rights, "auth", ""))];

    private static (OpCode, byte[])[] Creates(int count, Func<int, Acl[]> acl) =>
        [.. Enumerable.Range(0, count).Select(i => (OpCode.Create, Body.Create($"/{i}", null, 0, acl(i))))];
}
