using Orleans.Coord.Server.Grid;

namespace Orleans.Coord.SiloHost.Tests;

public sealed class MemorySharesTests
{
    // What a namespace gets by default.
    private const long Member = 384L << 20;

    [Theory]
    [InlineData(1536, 0)]
    [InlineData(3000, 0)]
    [InlineData(6144, 0)]
    [InlineData(6144, 1000)]
    public void The_default_tree_and_all_members_that_a_silo_takes_fit_into_its_memory(long mebibytes, long treeSetting)
    {
        CoordSettings silo = Silo(mebibytes, treeSetting);
        var shares = new MemoryShares(silo);
        long offer = shares.Offer(treeBytes: 0, memberBytes: 0);
        Assert.InRange(offer, Member, silo.Memory.Bytes / 2);
        for (long members = Member; members <= offer; members += Member)
        {
            long tree = Math.Min(silo.UsableTreeBytes, shares.TreeLimit(members));
            Assert.True(MemoryPlan.BytesBesideTree(silo) + MemoryPlan.WithSnapshot(tree) + members <= mebibytes << 20);
            Assert.True(tree >= (treeSetting > 0 ? treeSetting << 20 : silo.UsableTreeBytes / 4));
            // A member that is rebuilt on the same silo still has room, however full the tree is.
            Assert.True(shares.Offer(tree, members) >= members);
        }
    }

    [Fact]
    public void Without_members_the_default_tree_keeps_its_limit_and_a_full_one_leaves_no_room_for_them()
    {
        CoordSettings silo = Silo(6144);
        var shares = new MemoryShares(silo);
        Assert.Equal(long.MaxValue, shares.TreeLimit(memberBytes: 0));
        Assert.True(shares.Offer(silo.UsableTreeBytes, memberBytes: 0) < Member);
    }

    [Theory]
    [InlineData(1536)]
    [InlineData(6144)]
    public void The_budgets_of_a_usual_member_fit_and_are_the_same_on_any_silo(long mebibytes)
    {
        (string What, long Bytes)[] parts = MemoryPlan.Parts(Silo(mebibytes).ForNamespace(2200, Member));
        Assert.Equal(MemoryPlan.Parts(Silo(Member >> 20)), parts);
        Assert.True(parts.Sum(part => part.Bytes) <= Member);
    }

    [Fact]
    public void A_silo_of_two_gibibytes_has_room_for_a_hundred_small_members()
    {
        CoordSettings silo = Silo(2048);
        Assert.True(new MemoryShares(silo).Offer(treeBytes: 0, memberBytes: 0) >= 100 * (4L << 20));
        CoordSettings small = silo.ForNamespace(0, 4 << 20);
        Assert.Equal(((4L << 20) / 3, 102), (small.UsableTreeBytes, small.MaxConnections));
    }

    private static CoordSettings Silo(long mebibytes, long treeMebibytes = 0)
    {
        var settings = new CoordSettings { MemoryBytes = mebibytes << 20, MaxTreeBytes = treeMebibytes << 20 };
        return MemoryDefaults.Fit(settings, _ => false);
    }
}
