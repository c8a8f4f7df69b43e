namespace Orleans.Coord.Recipes.Tests.WithServer;

public sealed class SemaphoreTests : RecipeTest
{
    private const string Path = "/pool/a";
    private const string Line = "/pool/a-__lock__";

    [ServerFact]
    public async Task Grants_as_many_places_as_there_are()
    {
        var semaphore = new CoordSemaphore(Client, Path, 2, "me");
        CoordHandle first = await semaphore.AcquireAsync();
        CoordHandle second = await semaphore.AcquireAsync();
        Assert.True(second.FencingToken > first.FencingToken);
        Assert.Null(await semaphore.TryAcquireAsync());
        await Assert.ThrowsAsync<TimeoutException>(() => semaphore.AcquireAsync(TimeSpan.FromMilliseconds(20)));
        Task<CoordHandle> waiting = semaphore.AcquireAsync();
        await ChildrenAsync(Line, 1);
        await first.DisposeAsync();
        CoordHandle third = await waiting.Soon();
        await ChildrenAsync(Line, 0);
        Assert.Equal("me", (await Client.GetAsync(third.Path)).Data.Text());
        await second.DisposeAsync();
        await third.DisposeAsync();
        Assert.Empty((await Client.GetChildrenAsync(Path)).Names);
    }

    [ServerFact]
    public async Task Never_lets_more_in_also_over_cut_connections()
    {
        using var proxy = new FaultProxy(Server) { AnswersPerConnection = 25 };
        CoordClient[] clients = await NewClientsAsync(8, proxy);
        int inside = 0, visits = 0;
        await Task.WhenAll(clients.Select(async client =>
        {
            var semaphore = new CoordSemaphore(client, Path, 3);
            for (int i = 0; i < 8; i++)
            {
                await using CoordHandle handle = await semaphore.AcquireAsync();
                Assert.InRange(Interlocked.Increment(ref inside), 1, 3);
                Interlocked.Increment(ref visits);
                await Task.Yield();
                Interlocked.Decrement(ref inside);
            }
        })).Soon();
        Assert.Equal(64, visits);
        Assert.True(proxy.Cuts > 0);
        await ChildrenAsync(Path, 0);
        await ChildrenAsync(Line, 0);
    }

    [ServerFact]
    public async Task Places_of_a_session_that_ends_are_free_again()
    {
        CoordClient other = await NewClientAsync();
        CoordHandle lost = await new CoordSemaphore(other, Path, 1).AcquireAsync();
        Task<CoordHandle> waiting = new CoordSemaphore(Client, Path, 1).AcquireAsync();
        await ChildrenAsync(Line, 1);
        await other.DisposeAsync();
        await using CoordHandle handle = await waiting.Soon();
        Assert.False(lost.IsHeld);
    }

    [ServerFact]
    public async Task Each_contender_counts_with_its_own_number_of_places()
    {
        await using CoordHandle first = await new CoordSemaphore(Client, Path, 1).AcquireAsync();
        await using CoordHandle second = await new CoordSemaphore(Client, Path, 2).AcquireAsync();
        Assert.Null(await new CoordSemaphore(Client, Path, 2).TryAcquireAsync());
    }

    [ServerFact]
    public async Task With_room_for_all_nobody_waits_for_a_frozen_contender_and_its_place_is_kept()
    {
        CoordHandle frozen = await new CoordLock(Client, Line).AcquireAsync();
        var semaphore = new CoordSemaphore(Client, Path, 3);
        await using CoordHandle first = await semaphore.AcquireAsync().Soon();
        await using CoordHandle? second = await semaphore.TryAcquireAsync().Soon();
        Assert.NotNull(second);
        Assert.Null(await semaphore.TryAcquireAsync().Soon());
        await frozen.DisposeAsync();
        await using CoordHandle third = await semaphore.AcquireAsync().Soon();
    }

    [ServerFact]
    public async Task Nobody_passes_a_waiter_that_would_then_find_no_place()
    {
        await Client.EnsurePathAsync(Line);
        CreatedZnode frozen = await Client.CreateAsync($"{Line}/a-of-1__lock__", mode: CreateMode.EphemeralSequential);
        var semaphore = new CoordSemaphore(Client, Path, 8);
        Task<CoordHandle> waiting = semaphore.AcquireAsync();
        await Task.WhenAny(waiting, Task.Delay(200));
        Assert.False(waiting.IsCompleted);
        await Client.DeleteAsync(frozen.Path);
        await using CoordHandle place = await waiting.Soon();
    }

    [ServerFact]
    public async Task A_crowd_that_comes_at_once_fills_the_places_and_no_more()
    {
        const int Places = 6;
        CoordClient[] clients = await NewClientsAsync(4);
        for (int round = 0; round < 10; round++)
        {
            using var stop = new CancellationTokenSource();
            Task<CoordHandle>[] crowd = [.. Enumerable.Range(0, 2 * Places).Select(
                caller => new CoordSemaphore(clients[caller % 4], $"{Path}{round}", Places).AcquireAsync(stop.Token))];
            await Eventually.TrueAsync(() => crowd.Count(static one => one.IsCompleted) >= Places, "it is full");
            await ChildrenAsync($"{Path}{round}-__lock__", Places);
            await Client.SyncAsync();
            Assert.Equal(Places, (await Client.GetChildrenAsync($"{Path}{round}")).Names.Count);
            await stop.CancelAsync();
        }
    }

    [ServerFact]
    public async Task Giving_up_leaves_nothing_behind()
    {
        var semaphore = new CoordSemaphore(Client, Path, 1);
        CoordHandle holder = await semaphore.AcquireAsync();
        using var stop = new CancellationTokenSource();
        Task<CoordHandle>[] waiters =
            [.. Enumerable.Range(0, 3).Select(_ => semaphore.AcquireAsync(null, stop.Token))];
        await ChildrenAsync(Line, 3);
        await stop.CancelAsync();
        foreach (Task<CoordHandle> waiter in waiters)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiter.Soon());
        }

        await ChildrenAsync(Line, 0);
        await holder.DisposeAsync();
        await ChildrenAsync(Path, 0);
    }
}
