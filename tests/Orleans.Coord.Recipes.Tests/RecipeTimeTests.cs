using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using Orleans.Coord.DistributedLock;
using Orleans.Coord.RateLimiting;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>A caller's time-out limits the wait for others. The servers have a limit of their own.</summary>
public sealed class RecipeTimeTests : WithOneServer
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);

    // A handle of DistributedLock is released when the garbage collector finds it.
    private readonly ConcurrentQueue<object?> _handles = new();

    [Fact]
    public async Task Calls_that_wait_for_nobody_fail_within_the_operation_timeout()
    {
        var clock = new FakeTimeProvider();
        TimeSpan limit = TimeSpan.FromSeconds(5);
        await using CoordDataSource source = Server.CreateDataSource(options =>
        {
            PatientClient.Configure(options);
            (options.TimeProvider, options.OperationTimeout) = (clock, limit);
        });
        await source.CreateQueue("/q").EnqueueAsync(default);
        QueueItem item = await source.CreateQueue("/q").TakeAsync();
        CoordHandle held = await source.CreateLock("/held").AcquireAsync();
        await using CoordRegistration registration = source.StartRegistration("/me");
        await registration.WaitAsync();
        await using var window = new CoordFixedWindowLimiter(source, "/window", 1, TimeSpan.FromSeconds(1));
        await using var concurrency = new CoordConcurrencyLimiter(source, "/concurrency", 1);

        Server.Freeze();
        Task[] calls =
        [
            .. Attempts(source, TimeSpan.Zero),
            source.CreateLock("/a").GetContendersAsync(), source.CreateLock("/a").RequestRevocationAsync(),
            source.CreateElection("/e", "me").GetLeaderAsync(), source.CreateGroup("/g").GetMembersAsync(),
            source.CreateValue("/v").GetAsync(), source.CreateValue("/v").SetAsync(default),
            source.CreateCounter("/c").IncrementAsync(), source.CreateSequence("/n").NextAsync(),
            source.CreateBarrier("/b").SetAsync(), source.CreateBarrier("/b").RemoveAsync(),
            source.CreateQueue("/q").CountAsync(), source.CreateQueue("/q").EnqueueAsync(default),
            source.StartTreeCacheAsync("/t"), registration.SetAsync(Bytes("new")), item.CompleteAsync(),
            held.DisposeAsync().AsTask(), window.AcquireAsync().AsTask(), concurrency.AcquireAsync().AsTask(),
        ];
        clock.Advance(limit);
        await Task.WhenAny(Task.WhenAll(calls), Task.Delay(Eventually.Patience));
        bool[] timedOut = [.. calls.Select(static call => call.Exception?.InnerException is CoordTimeoutException)];
        Server.Thaw();
        Assert.All(timedOut, Assert.True);

        // What they had begun is undone or finished.
        foreach (string path in (string[])["/held", "/lock", "/q/taken", "/group", "/semaphore-__lock__"])
        {
            await source.Current.SyncAsync();
            await ChildrenAsync(path, 0);
        }
    }

    [Fact]
    public async Task Without_a_server_a_try_is_an_error_and_not_null()
    {
        await Server.StopAsync();
        await using CoordDataSource source =
            Server.CreateDataSource(static options => options.ConnectTimeout = TimeSpan.FromSeconds(1));
        foreach (Task attempt in Attempts(source, Moment))
        {
            await Assert.ThrowsAsync<CoordTimeoutException>(() => attempt.Soon());
        }
    }

    [Fact]
    public async Task What_is_free_is_granted_although_the_server_is_slower_than_the_timeout()
    {
        await Source.CreateQueue("/q").EnqueueAsync(default);
        Server.Freeze();
        Task<bool>[] attempts = Attempts(Source, Moment);
        await Task.Delay(100 * Moment);
        Server.Thaw();
        Assert.All(await Task.WhenAll(attempts).Soon(), Assert.True);

        // Now they are taken, except for the re-entrant lock, and readers share.
        bool[] again = await Task.WhenAll(Attempts(Source, Moment)).Soon();
        Assert.Equal([true, true, false, false, false, false, false, false, false, false], again);
    }

    [Theory]
    [InlineData(100, 20)]
    [InlineData(20, 20)]
    [InlineData(5, 5)]
    public async Task Tries_at_the_same_time_get_all_free_places(int places, int granted)
    {
        CoordSemaphore[] semaphores = [Source.CreateSemaphore("/s", places), new(Other, "/s", places)];
        CoordHandle?[] handles =
            await Task.WhenAll(Enumerable.Range(0, 20).Select(i => semaphores[i % 2].TryAcquireAsync())).Soon();
        Assert.Equal(granted, handles.Count(static handle => handle is not null));
    }

    [Fact]
    public async Task A_try_does_not_stand_behind_a_waiter()
    {
        CoordSemaphore semaphore = Source.CreateSemaphore("/s", 1);
        CoordHandle holder = await semaphore.AcquireAsync();
        Task<CoordHandle> waiter = semaphore.AcquireAsync();
        await ChildrenAsync("/s-__lock__", 1);
        Assert.Null(await semaphore.TryAcquireAsync().Soon());
        await holder.DisposeAsync();
        Assert.True((await waiter.Soon()).IsHeld);
    }

    [Fact]
    public async Task A_concurrency_limiter_with_room_refuses_nobody()
    {
        await using var limiter = new CoordConcurrencyLimiter(Source, "/limit", 100);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            for (int i = 0; i < 5; i++)
            {
                (await limiter.AcquireAsync()).Dispose();
            }
        })).Soon();
        Assert.Equal(0, limiter.GetStatistics().TotalFailedLeases);
    }

    private Task<bool>[] Attempts(CoordDataSource source, TimeSpan timeout) =>
    [
        source.CreateReentrantLock("/again").TryRunAsync(static (_, _) => Task.CompletedTask, timeout),
        IsGrantedAsync(source.CreateReadWriteLock("/read").TryAcquireReadAsync(timeout)),
        IsGrantedAsync(source.CreateReadWriteLock("/write").TryAcquireWriteAsync(timeout)),
        IsGrantedAsync(source.CreateLock("/lock").TryAcquireAsync(timeout)),
        IsGrantedAsync(source.CreateMultiLock(["/m/a", "/m/b"]).TryAcquireAsync(timeout)),
        IsGrantedAsync(source.CreateSemaphore("/semaphore", 1).TryAcquireAsync(timeout)),
        IsGrantedAsync(source.CreateElection("/election", "me").TryCampaignAsync(timeout)),
        IsGrantedAsync(source.CreateGroup("/group").TryJoinAsync("me", default, timeout)),
        IsGrantedAsync(source.CreateQueue("/q").TryTakeAsync(timeout)),
        IsGrantedAsync(
            new CoordDistributedSynchronizationProvider(source).CreateLock("a").TryAcquireAsync(timeout).AsTask()),
    ];

    private async Task<bool> IsGrantedAsync<T>(Task<T?> attempt)
        where T : class
    {
        T? handle = await attempt;
        _handles.Enqueue(handle);
        return handle is not null;
    }
}
