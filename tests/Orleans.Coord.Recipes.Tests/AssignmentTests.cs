namespace Orleans.Coord.Recipes.Tests;

public sealed class AssignmentTests
{
    [Fact]
    public void Shares_differ_by_at_most_one_key_or_a_tenth()
    {
        foreach (int keys in Enumerable.Range(0, 130).Concat([500, 2000]))
        {
            foreach (int hosts in new[] { 1, 2, 3, 4, 7, 20 })
            {
                string[] names = Names($"host{keys}", hosts);
                Dictionary<string, string[]> orders = Assignment.Of(Names("key", keys), names);
                int[] shares = [.. names.Select(host => orders.Values.Count(order => order[0] == host))];
                Assert.Equal(keys, shares.Sum());
                Assert.InRange(shares.Max() - shares.Min(), 0, Math.Max(1, shares.Min() / 10));
                Assert.All(orders.Values, order => Assert.Equal(names.Order(), order.Order()));
            }
        }
    }

    [Theory]
    [InlineData(200, 3)]
    [InlineData(2000, 2)]
    [InlineData(10_000, 3)]
    [InlineData(10_000, 19)]
    public void When_a_host_comes_or_goes_little_more_than_its_share_moves(int keys, int hosts)
    {
        Dictionary<string, string[]> few = Assignment.Of(Names("key", keys), Names("host", hosts));
        Dictionary<string, string[]> more = Assignment.Of(Names("key", keys), Names("host", hosts + 1));
        int share = more.Values.Count(order => order[0] == $"host-{hosts}");
        Assert.InRange(few.Count(key => key.Value[0] != more[key.Key][0]), share, share * 1.25);
    }

    [Fact]
    public void A_further_key_moves_few_others()
    {
        int moved = Enumerable.Range(1, 300).Sum(keys =>
        {
            Dictionary<string, string[]> after = Assignment.Of(Names("key", keys + 1), Names("host", 3));
            return Assignment.Of(Names("key", keys), Names("host", 3)).Count(key => key.Value[0] != after[key.Key][0]);
        });
        Assert.InRange(moved, 0, 300);
    }

    // Hosts of two releases work side by side, so this result must never change.
    [Fact]
    public void Every_process_computes_the_same_in_whatever_order_it_has_the_lists()
    {
        Dictionary<string, string[]> orders = Assignment.Of(Names("key", 6).Reverse(), ["c", "a", "b", "a"]);
        Assert.Equal(
            "bac cab cab acb acb bca", string.Join(' ', Names("key", 6).Select(key => string.Concat(orders[key]))));
    }

    [Fact]
    public void Without_hosts_no_key_has_one() => Assert.Empty(Assignment.Of(["a"], [])["a"]);

    private static string[] Names(string prefix, int count) =>
        [.. Enumerable.Range(0, count).Select(number => $"{prefix}-{number}")];
}
