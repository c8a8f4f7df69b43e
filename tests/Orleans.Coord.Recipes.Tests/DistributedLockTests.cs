using System.Runtime.CompilerServices;
using Medallion.Threading;
using Orleans.Coord.DistributedLock;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>What DistributedLock promises. One test takes the thread pool away, so all run alone.</summary>
[CollectionDefinition(nameof(DistributedLockTests), DisableParallelization = true)]
[Collection(nameof(DistributedLockTests))]
public sealed class DistributedLockTests : WithOneServer
{
    private CoordDistributedSynchronizationProvider Provider => new(Source);

    [Theory]
    [InlineData("lock")]
    [InlineData("reader")]
    [InlineData("writer")]
    [InlineData("semaphore")]
    public async Task A_handle_that_is_collected_is_released_and_its_token_says_so(string kind)
    {
        CancellationToken lost = await Task.Run(() => AcquireAndDrop(kind));
        await Eventually.TrueAsync(
            () =>
            {
                GC.Collect();
                return lost.IsCancellationRequested;
            },
            "the handle is collected");
        await ChildrenAsync("/locks/dropped", 0);
    }

    [Fact]
    public void A_negative_time_out_throws_at_once()
    {
        TimeSpan bad = TimeSpan.FromSeconds(-2);
        Action[] calls =
        [
            () => Provider.CreateLock("a").AcquireAsync(bad).AsTask(),
            () => Provider.CreateSemaphore("a", 1).TryAcquireAsync(bad).AsTask(),
            () => Provider.CreateReaderWriterLock("a").AcquireReadLockAsync(bad).AsTask(),
            () => Provider.CreateReaderWriterLock("a").TryAcquireWriteLock(bad),
            () => Source.CreateLock("/a").AcquireAsync(bad),
        ];
        Assert.All(calls, static call => Assert.Throws<ArgumentOutOfRangeException>(call));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1900)]
    public async Task An_empty_name_and_a_very_long_one_exclude(int letters)
    {
        string name = new('锁', letters);
        await using IDistributedSynchronizationHandle held = await Provider.CreateLock(name).AcquireAsync();
        Assert.Null(await Provider.CreateReaderWriterLock(name).TryAcquireReadLockAsync());
        await using IDistributedSynchronizationHandle place =
            await Provider.CreateSemaphore(name + "#", 1).AcquireAsync();
        await using IDistributedSynchronizationHandle other = await Provider.CreateLock(name + "x").AcquireAsync();
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public async Task The_longest_name_that_fits_keeps_its_path(int more, bool isKept)
    {
        string name = new('a', CoordLimits.MaxPathBytes - "/locks/".Length - 51 + more);
        await using IDistributedSynchronizationHandle held = await Provider.CreateLock(name).AcquireAsync();
        Assert.Equal(isKept, (await Other.GetChildrenAsync("/locks")).Names.Contains(name));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Blocking_calls_that_take_all_threads_of_the_pool_get_a_free_lock_or_an_exception(bool tries)
    {
        const int Threads = 10;
        IDistributedSynchronizationHandle early = await Provider.CreateLock("early").AcquireAsync();
        ThreadPool.GetMinThreads(out int least, out int leastPorts);
        ThreadPool.GetMaxThreads(out int most, out int ports);
        int threads = Math.Max(Threads, least);
        int ended = 0;
        var errors = new System.Collections.Concurrent.ConcurrentBag<Exception?>();
        Assert.True(ThreadPool.SetMaxThreads(threads, ports) && ThreadPool.SetMinThreads(threads, leastPorts));
        try
        {
            for (int caller = 0; caller < 2 * threads; caller++)
            {
                ThreadPool.UnsafeQueueUserWorkItem(Call, caller, preferLocal: false);
            }

            early.Dispose();
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref ended) == 2 * threads, Eventually.Patience));
        }
        finally
        {
            ThreadPool.SetMinThreads(least, leastPorts);
            ThreadPool.SetMaxThreads(most, ports);
        }

        Assert.All(errors, static error => Assert.True(error is null or TimeoutException, error?.Message));
        // Those who gave up leave nothing behind.
        await ChildrenAsync("/locks", 0);

        void Call(int caller)
        {
            IDistributedLock free = Provider.CreateLock($"{caller}");
            errors.Add(Record.Exception(() =>
            {
                using IDistributedSynchronizationHandle? held =
                    tries ? free.TryAcquire() : free.Acquire(TimeSpan.FromSeconds(2));
                Assert.NotNull(held);
            }));
            Interlocked.Increment(ref ended);
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private CancellationToken AcquireAndDrop(string kind) => (kind switch
    {
        "lock" => Provider.CreateLock("dropped").Acquire(),
        "reader" => Provider.CreateReaderWriterLock("dropped").AcquireReadLock(),
        "writer" => Provider.CreateReaderWriterLock("dropped").AcquireWriteLock(),
        _ => Provider.CreateSemaphore("dropped", 1).Acquire(),
    }).HandleLostToken;
}
