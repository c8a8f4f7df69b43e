namespace Orleans.Coord.Replication.Tests;

/// <summary>Members of namespaces borrow from their silo's budgets.</summary>
public sealed class SharedBudgetTests
{
    private const long MiB = 1 << 20;

    private readonly ByteBudget _silo = new(64 * MiB);

    [Fact]
    public void One_namespace_gets_no_more_than_its_cap_and_makes_no_other_short()
    {
        (ByteBudget greedy, ByteBudget other) = (new(16 * MiB, _silo), new(16 * MiB, _silo));
        greedy.Add(16 * MiB);
        Assert.Equal((16 * MiB, 16 * MiB, 48 * MiB), (greedy.Limit, other.Limit, _silo.Limit));
        Assert.Equal((true, false, false), (greedy.IsShort, other.IsShort, _silo.IsShort));
    }

    [Fact]
    public void Many_namespaces_take_half_at_most_and_leave_each_other_a_minimum()
    {
        ByteBudget[] greedy = [.. Enumerable.Range(0, 10).Select(_ => new ByteBudget(16 * MiB, _silo))];
        Array.ForEach(greedy, static one => one.Add(one.Limit));
        Assert.InRange(greedy.Sum(static one => one.Bytes), 32 * MiB, 34 * MiB);
        Assert.Equal(32 * MiB, _silo.Limit);
        var quiet = new ByteBudget(16 * MiB, _silo);
        quiet.Add(100_000);
        Assert.False(quiet.IsShort);
    }

    [Fact]
    public void What_the_default_tree_holds_is_not_lent()
    {
        _silo.Add(60 * MiB);
        Assert.Equal(4 * MiB, new ByteBudget(16 * MiB, _silo).Limit);
    }

    [Fact]
    public void A_stopped_member_gives_all_back_even_if_its_connections_close_later()
    {
        var member = new ByteBudget(16 * MiB, _silo);
        member.Add(10 * MiB);
        member.Repay();
        member.Add(-4 * MiB);
        Assert.Equal(64 * MiB, _silo.Limit);
    }
}
