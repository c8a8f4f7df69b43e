namespace Orleans.Coord.Recipes.Tests;

public sealed class ZnodeNameTests : WithOneServer
{
    [Fact]
    public async Task Each_text_gets_a_lock_of_its_own()
    {
        string[] ids =
        [
            "", "#", ".", "..", "%2E", "a/b", "a%2Fb", "A/B", "📦", "\0", new('ü', 50_000), new('ü', 50_001),
        ];
        foreach (string id in ids)
        {
            Assert.NotNull(await Source.CreateLock($"/orders/{ZnodeName.From(id)}").TryAcquireAsync());
        }

        await ChildrenAsync("/orders", ids.Length);
        Assert.Equal("order-7%2F1", ZnodeName.From("order-7/1"));
    }

    [Theory]
    [InlineData("orders", "begins with a slash")]
    [InlineData("/orders/📦", "cannot contain U+1F4E6. ZnodeName.From")]
    [InlineData("/orders/a\n", "cannot contain U+000A")]
    [InlineData("/orders/", "cannot be empty")]
    [InlineData("/orders/../a", "'..'. ZnodeName.From")]
    public async Task The_error_for_a_bad_path_says_why(string path, string why)
    {
        Assert.Contains(why, Assert.Throws<ArgumentException>(() => Source.CreateLock(path)).Message);
        Assert.Contains(why, (await Assert.ThrowsAsync<ArgumentException>(() => Other.ExistsAsync(path))).Message);
    }
}
