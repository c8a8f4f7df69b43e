namespace Orleans.Coord.Server.Tests;

/// <summary>The SDK's lists in pages, and its calls on znodes that it may not read.</summary>
public sealed class PagedListTests
{
    [Fact]
    public async Task A_list_that_fits_into_no_reply_is_read_in_pages()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync(static options =>
            (options.Settings["MaxFrameBytes"], options.Settings["MaxReplyBytes"]) = ("65536", "1048576"));
        await using CoordClient client = await server.ConnectAsync();
        string[] names = [.. Enumerable.Range(0, 300).Select(static i => $"{i:000}{new string('x', 8000)}")];
        await client.CreateAsync("/d");
        await Task.WhenAll(names.Select(name => client.CreateAsync("/d/" + name)));
        await Assert.ThrowsAsync<CoordException>(() => client.GetChildrenAsync("/d"));

        Assert.Equal(names, await client.EnumerateChildrenAsync("/d").ToArrayAsync());
        ZnodeChildrenPage page = await client.GetChildrenPageAsync("/d", after: "1", limit: 2);
        Assert.Equal(names[100..102], page.Names);
        Assert.Equal((true, 300), (page.HasMore, page.Stat.NumChildren));
        CoordException missing = await Assert.ThrowsAsync<CoordException>(() => client.GetChildrenPageAsync("/no"));
        Assert.Equal(CoordErrorCode.NoNode, missing.Code);
    }

    [Fact]
    public async Task A_path_is_made_below_a_znode_that_cannot_be_read()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        await client.CreateAsync("/drop", acl: [new Acl(Permissions.Create, "world", "anyone")]);
        CoordException closed = await Assert.ThrowsAsync<CoordException>(() => client.ExistsAsync("/drop"));
        Assert.Equal(CoordErrorCode.NoAuth, closed.Code);
        await client.EnsurePathAsync("/drop/a/b");
        Assert.NotNull(await client.ExistsAsync("/drop/a/b"));
    }
}
