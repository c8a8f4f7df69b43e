using System.Threading.RateLimiting;
using Microsoft.Extensions.Time.Testing;
using Orleans.Coord.RateLimiting;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Many callers in one process at one znode, and what stays when they have gone.</summary>
public sealed class BurstTests : WithOneServer
{
    private const int Callers = 100;
    private static readonly TimeSpan Window = TimeSpan.FromHours(1);
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);

    [Fact]
    public async Task Limiters_share_their_writes_and_grant_exactly_their_permits()
    {
        await using CoordDataSource mine = Server.CreateDataSource(options => options.TimeProvider = _clock);
        await using CoordDataSource theirs = Server.CreateDataSource(options => options.TimeProvider = _clock);
        await Task.WhenAll(mine.GetAsync().AsTask(), theirs.GetAsync().AsTask());
        (RateLimitLease[] leases, long writes) = await BurstAsync(async caller =>
        {
            await using var limiter = new CoordFixedWindowLimiter(caller % 2 == 0 ? mine : theirs, "/rate", 70, Window);
            return await limiter.AcquireAsync();
        });
        Assert.Equal(70, leases.Count(static lease => lease.IsAcquired));
        Assert.InRange(writes, 1, 10);
    }

    [Fact]
    public async Task Additions_share_their_writes_and_each_gets_its_own_sum()
    {
        (long[] sums, long writes) = await BurstAsync(_ => Source.CreateCounter("/counter").IncrementAsync());
        Assert.Equal(Enumerable.Range(1, Callers).Select(static sum => (long)sum), sums.Order());
        Assert.InRange(writes, 1, 10);
    }

    [Fact]
    public async Task A_caller_that_gives_up_or_overflows_does_not_disturb_those_who_share_its_write()
    {
        CoordCounter counter = Source.CreateCounter("/counter");
        await counter.SetAsync(1);
        using var giveUp = new CancellationTokenSource();
        Server.Freeze();
        Task<long> cancelled = counter.AddAsync(100, giveUp.Token);
        Task<long> overflowing = counter.AddAsync(long.MaxValue);
        Task<long> added = counter.AddAsync(2);
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.Soon());
        Server.Thaw();
        await Assert.ThrowsAsync<OverflowException>(() => overflowing.Soon());
        Assert.Equal((3, 3), (await added.Soon(), await counter.GetAsync()));
    }

    [Fact]
    public async Task Updates_of_a_value_take_turns()
    {
        (_, long writes) = await BurstAsync(
            _ => Source.CreateValue("/value").UpdateAsync(static old => new byte[(old?.Length ?? 0) + 1]));
        Assert.Equal(Callers, (await Other.GetAsync("/value")).Data.Length);
        Assert.InRange(writes, Callers, Callers + 10);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Consumers_of_a_queue_do_not_fight_for_its_first_entry(bool delayed)
    {
        await using CoordDataSource source = Server.CreateDataSource(options => options.TimeProvider = _clock);
        CoordQueue queue = source.CreateQueue("/queue");
        for (int entry = 0; entry < Callers; entry++)
        {
            byte[] data = Bytes($"{entry}");
            await (delayed ? queue.EnqueueAfterAsync(data, Window) : queue.EnqueueAsync(data));
        }

        _clock.Advance(Window);
        (QueueItem[] items, long writes) = await BurstAsync(_ => queue.TakeAsync());
        Assert.Equal(Callers, items.Select(static item => Text(item.Data)).Distinct().Count());
        // Each may create the claims' parent, move an entry, and claim one. A fight takes thousands of writes.
        Assert.InRange(writes, Callers, 5 * Callers);
    }

    // Behind the proxy the recipe lists the line, as it does with ZooKeeper or beyond 2,000 contenders.
    [Fact]
    public async Task Waiters_at_a_lock_share_their_lists_and_keep_their_order()
    {
        (ICoordClient client, CountingClient counts) = CountingClient.Of(await Source.GetAsync());
        var order = new List<int>();
        await BurstAsync(async caller =>
        {
            await using CoordHandle held = await new CoordLock(client, "/lock").AcquireAsync();
            order.Add(caller);
            return caller;
        });
        Assert.Equal(Enumerable.Range(0, Callers), order);
        Assert.InRange(counts.Listed, 1, 20 * Callers);
    }

    [Fact]
    public async Task Callers_of_a_full_semaphore_share_their_lists()
    {
        await using CoordHandle held = await new CoordSemaphore(Other, "/places", 1).AcquireAsync();
        await using CoordHandle first = await new CoordLock(Other, "/places-__lock__").AcquireAsync();
        (ICoordClient client, CountingClient counts) = CountingClient.Of(await Source.GetAsync());
        var semaphore = new CoordSemaphore(client, "/places", 1);
        (CoordHandle?[] places, _) = await BurstAsync(_ => semaphore.TryAcquireAsync());
        Assert.All(places, Assert.Null);
        Assert.InRange(counts.Listed, 1, 50 * Callers);
    }

    [Fact]
    public async Task Limiters_are_idle_between_their_uses_and_their_znodes_go()
    {
        await using CoordDataSource source = Server.CreateDataSource(options => options.TimeProvider = _clock);
        await using var rate = new CoordFixedWindowLimiter(source, "/limits/rate", 1, TimeSpan.FromMinutes(5));
        await using var places = new CoordConcurrencyLimiter(source, "/limits/places", 1);
        Assert.True((await rate.AcquireAsync()).IsAcquired);
        using (await places.AcquireAsync())
        {
            _clock.Advance(Window);
            Assert.Equal((Window, null), (rate.IdleDuration, places.IdleDuration));
        }

        Assert.Equal(TimeSpan.Zero, places.IdleDuration);
        Assert.True((await rate.AcquireAsync()).IsAcquired);
        await rate.DisposeAsync();

        // The counts stay for as long as they matter.
        await using var again = new CoordFixedWindowLimiter(source, "/limits/rate", 1, TimeSpan.FromMinutes(5));
        Assert.False((await again.AcquireAsync()).IsAcquired);
        await Eventually.TrueAsync(
            async () =>
            {
                _clock.Advance(TimeSpan.FromMinutes(1));
                return (await Other.GetChildrenAsync("/limits")).Names.Count == 0;
            },
            "the znodes are gone");
    }

    [Fact]
    public async Task A_limiters_znode_goes_although_the_server_did_not_answer_at_first()
    {
        await using CoordDataSource source = Server.CreateDataSource(options => options.TimeProvider = _clock);
        var rate = new CoordFixedWindowLimiter(source, "/rate", 1, TimeSpan.FromMinutes(5));
        Assert.True((await rate.AcquireAsync()).IsAcquired);
        Server.Freeze();
        await rate.DisposeAsync();
        for (int hours = 0; hours < 20; hours++)
        {
            await Task.Delay(10);
            _clock.Advance(Window);
        }

        Server.Thaw();
        await Eventually.TrueAsync(
            async () =>
            {
                _clock.Advance(TimeSpan.FromSeconds(1));
                return await Other.ExistsAsync("/rate") is null;
            },
            "the znode is gone");
    }

    // All callers begin while the server is frozen. Each write takes a zxid, also one that is refused.
    private async Task<(T[] Results, long Writes)> BurstAsync<T>(Func<int, Task<T>> call)
    {
        await Source.GetAsync();
        long before = (await Other.CreateAsync("/before")).Stat.Czxid;
        Server.Freeze();
        Task<T>[] calls = [.. Enumerable.Range(0, Callers).Select(call)];
        Server.Thaw();
        T[] results = await Task.WhenAll(calls).Soon();
        return (results, (await Other.CreateAsync("/after")).Stat.Czxid - before - 1);
    }
}
