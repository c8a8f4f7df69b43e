namespace Orleans.Coord.Recipes.Tests;

/// <summary>What a lock's way from one holder to the next costs, and that it stays right.</summary>
public sealed class LockHandOverTests : IAsyncLifetime
{
    private const string Path = "/locks/a";
    private const string List = nameof(ICoordClient.TryGetChildrenAsync);
    private const string Watch = nameof(ICoordClient.TryGetAndWatchAsync);
    private readonly List<CoordClient> _clients = [];
    private CoordTestServer? _server;

    private CoordTestServer Server => _server!;

    public async ValueTask InitializeAsync() => _server = await CoordTestServer.StartAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (CoordClient client in _clients)
        {
            await client.DisposeAsync();
        }

        await Server.DisposeAsync();
    }

    [Fact]
    public async Task Contenders_of_one_session_list_the_path_once_each()
    {
        const int Waiters = 5;
        (ICoordClient client, CountingClient counts) = await NewAsync();
        var mutex = new CoordLock(client, Path);
        CoordHandle holder = await mutex.AcquireAsync();
        long token = holder.FencingToken;
        var waiting = new List<Task<CoordHandle>>();
        for (int i = 1; i <= Waiters; i++)
        {
            waiting.Add(mutex.AcquireAsync());
            await Eventually.TrueAsync(() => counts[Watch] == 1 + (2 * i), "the waiter has set its watches");
        }

        int lists = counts[List];
        foreach (Task<CoordHandle> waiter in waiting)
        {
            await holder.DisposeAsync();
            holder = await waiter;
            Assert.True(holder.FencingToken > token);
            token = holder.FencingToken;
        }

        Assert.Equal(lists, counts[List]);
        await holder.DisposeAsync();
        // Two for each waiter, and one for each holder that held for long.
        Assert.InRange(counts[Watch], 1 + (2 * Waiters), 1 + (3 * Waiters));
    }

    [Fact]
    public async Task Who_is_next_but_one_lists_the_path_while_the_next_holds_the_lock_and_not_at_the_hand_over()
    {
        (ICoordClient first, _) = await NewAsync();
        (ICoordClient second, CountingClient seconds) = await NewAsync();
        (ICoordClient third, CountingClient thirds) = await NewAsync();
        CoordHandle holder = await new CoordLock(first, Path).AcquireAsync();
        Task<CoordHandle> next = new CoordLock(second, Path).AcquireAsync();
        await Eventually.TrueAsync(() => seconds[Watch] == 2, "the waiter has set its watches");
        Task<CoordHandle> last = new CoordLock(third, Path).AcquireAsync();
        await Eventually.TrueAsync(() => thirds[Watch] == 3, "the waiter has set its watches");
        int lists = seconds[List];
        await holder.DisposeAsync();
        holder = await next;
        Assert.Equal(lists, seconds[List]);

        await Eventually.TrueAsync(() => thirds[Watch] == 5, "the waiter has set its watches");
        lists = thirds[List];
        await holder.DisposeAsync();
        await (await last).DisposeAsync();
        Assert.Equal(lists, thirds[List]);
    }

    [Fact]
    public async Task A_waiter_whose_place_another_hand_deletes_is_not_granted_by_its_forerunners_end()
    {
        (ICoordClient client, CountingClient counts) = await NewAsync();
        (ICoordClient other, CountingClient others) = await NewAsync();
        CoordHandle holder = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> robbed = new CoordLock(other, Path).AcquireAsync();
        await Eventually.TrueAsync(() => others[Watch] == 2, "the waiter has set its watches");
        Task<CoordHandle> behind = new CoordLock(client, Path).AcquireAsync();
        await Eventually.TrueAsync(() => counts[Watch] == 4, "the waiter has set its watches");
        IReadOnlyList<string> names = (await client.GetChildrenAsync(Path)).Names;
        string place = WaitersOf(names)[1];
        CoordTransaction both = client.CreateTransaction().Delete($"{Path}/{place}").Delete(holder.Path);
        await both.CommitAsync();

        CoordHandle granted = await behind;
        Assert.NotNull(await client.ExistsAsync(granted.Path));
        await Eventually.TrueAsync(async () => (await client.GetChildrenAsync(Path)).Names.Count == 2, "a new place");
        Assert.False(robbed.IsCompleted);
        await granted.DisposeAsync();
        CoordHandle later = await robbed;
        Assert.True(later.FencingToken > granted.FencingToken);
        await later.DisposeAsync();
    }

    [Fact]
    public async Task A_release_in_the_background_does_not_wait_for_the_server_and_comes_before_the_next_acquire()
    {
        (ICoordClient client, _) = await NewAsync();
        var mutex = new CoordLock(client, Path, new() { ReleaseInBackground = true });
        CoordHandle holder = await mutex.AcquireAsync();
        Server.Freeze();
        await holder.DisposeAsync();
        Assert.False(holder.IsHeld);
        Task<CoordHandle?> again = mutex.TryAcquireAsync();
        Assert.False(again.IsCompleted);
        Server.Thaw();
        await using CoordHandle? next = await again;
        Assert.True(next!.FencingToken > holder.FencingToken);
    }

    [Fact]
    public async Task The_holder_learns_that_somebody_wants_the_lock_and_only_the_holder()
    {
        (ICoordClient client, _) = await NewAsync();
        (ICoordClient other, CountingClient others) = await NewAsync();
        var mutex = new CoordLock(client, Path, new() { Identifier = "ann" });
        var theirs = new CoordLock(other, Path, new() { Identifier = "bob" });
        Assert.False(await theirs.RequestRevocationAsync());
        CoordHandle holder = await mutex.AcquireAsync();
        CancellationToken revoked = holder.RevocationRequested;
        CancellationToken lost = holder.HandleLostToken;
        Task<CoordHandle> waiting = theirs.AcquireAsync();
        await Eventually.TrueAsync(() => others[Watch] >= 2, "the waiter has set its watches");
        Assert.False(revoked.IsCancellationRequested);
        Assert.True(await theirs.RequestRevocationAsync());
        await Eventually.TrueAsync(() => revoked.IsCancellationRequested, "the holder was asked");
        Assert.True(holder.IsHeld);
        Assert.False(lost.IsCancellationRequested);
        Assert.False(waiting.IsCompleted);
        await holder.DisposeAsync();
        await using CoordHandle next = await waiting;
        Assert.False(next.RevocationRequested.IsCancellationRequested);
        Assert.Equal("bob", Assert.Single(await mutex.GetContendersAsync()).Identifier);
    }

    [Fact]
    public async Task A_revocation_whose_answer_is_lost_does_not_reach_the_next_holder()
    {
        (ICoordClient client, CountingClient calls) = await NewAsync();
        var mutex = new CoordLock((await NewAsync()).Client, Path, new() { Identifier = "ann" });
        CoordHandle holder = await mutex.AcquireAsync();
        calls.Lost = (nameof(ICoordClient.TrySetAsync), HandOverAsync);
        Assert.True(await new CoordLock(client, Path).RequestRevocationAsync());
        Assert.Equal("ann", Assert.Single(await mutex.GetContendersAsync()).Identifier);

        async Task HandOverAsync()
        {
            await holder.DisposeAsync();
            await mutex.AcquireAsync();
        }
    }

    [Fact]
    public async Task A_removal_whose_answer_is_lost_does_not_remove_the_next_barrier()
    {
        (ICoordClient client, CountingClient calls) = await NewAsync();
        var barrier = new CoordBarrier(client, Path);
        await barrier.SetAsync();
        calls.Lost = (nameof(ICoordClient.TryDeleteAsync), () => barrier.SetAsync());
        await barrier.RemoveAsync();
        Assert.NotNull(await client.ExistsAsync(Path));
    }

    private static string[] WaitersOf(IReadOnlyList<string> names) =>
        [.. names.OrderBy(static name => name[^10..], StringComparer.Ordinal)];

    private async Task<(ICoordClient Client, CountingClient Counts)> NewAsync()
    {
        CoordClient client = await Server.ConnectAsync();
        _clients.Add(client);
        return CountingClient.Of(client);
    }
}
