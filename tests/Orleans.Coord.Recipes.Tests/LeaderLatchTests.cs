using System.Collections.Concurrent;

namespace Orleans.Coord.Recipes.Tests;

public sealed class LeaderLatchTests : IAsyncLifetime
{
    private CoordTestServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await CoordTestServer.StartAsync();

    public async ValueTask DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public async Task The_first_leads_until_it_resigns_and_then_the_next()
    {
        await using CoordDataSource a = _server.CreateDataSource();
        await using CoordDataSource b = _server.CreateDataSource();
        CoordLeaderLatch first = CoordLeaderLatch.Start(a, "/latch", "a");
        CoordHandle term = await first.WaitAsync();
        Assert.True(first.IsLeader);
        await using CoordLeaderLatch second = CoordLeaderLatch.Start(b, "/latch", "b");
        Task<CoordHandle> next = second.WaitAsync();
        Assert.False(second.IsLeader);
        await first.DisposeAsync();
        Assert.False(first.IsLeader);
        Assert.False(term.IsHeld);
        Assert.True((await next).FencingToken > term.FencingToken);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => first.WaitAsync());
    }

    [Fact]
    public async Task A_lost_session_is_told_and_the_next_one_stands_again()
    {
        var told = new ConcurrentQueue<string>();
        await using CoordDataSource source = _server.CreateDataSource();
        await using (CoordLeaderLatch latch = CoordLeaderLatch.Start(
            source, "/latch", "me", (_, _) => told.Enqueue("elected"), (_, _) => told.Enqueue("lost")))
        {
            CoordHandle term = await latch.WaitAsync();
            await _server.ExpireSessionAsync(source.Current);
            await Eventually.TrueAsync(() => told.Count == 3 && latch.IsLeader, "a second term");
            Assert.False(term.IsHeld);
            Assert.True(latch.Leadership!.FencingToken > term.FencingToken);
        }

        Assert.Equal(["elected", "lost", "elected", "lost"], told);
    }

    [Fact]
    public async Task Who_has_no_right_hears_so()
    {
        await using CoordClient owner = await _server.ConnectAsync();
        await owner.CreateAsync("/latch", acl: [new Acl(Permissions.Read, "world", "anyone")]);
        await using CoordDataSource source = _server.CreateDataSource();
        await using CoordLeaderLatch latch = CoordLeaderLatch.Start(source, "/latch", "me");
        CoordException refused = await Assert.ThrowsAsync<CoordException>(() => latch.WaitAsync());
        Assert.Equal(CoordErrorCode.NoAuth, refused.Code);
    }
}
