using System.Threading.RateLimiting;
using Orleans.Coord.Client;
using Orleans.Coord.RateLimiting;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.EveryRecipe;

/// <summary>
/// The operation of each recipe, as benchmarks/recipes describes it. comparison/CuratorCells.java does the same.
/// </summary>
internal static class Operations
{
    private const int Workers = 4;
    private static readonly byte[] Data = new byte[100];
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    public static Task StartAsync(string recipe, Cell cell) => recipe switch
    {
        "lock" => Each(cell, (source, _) => source.CreateLock(cell.Path), static one => UseAsync(one.AcquireAsync())),
        "reentrant-lock" => Each(
            cell, (source, _) => source.CreateReentrantLock(cell.Path),
            static one => one.RunAsync((_, lost) => one.RunAsync(static (_, _) => Task.CompletedTask, lost))),
        "read-write-lock" => Each(
            cell, (source, _) => source.CreateReadWriteLock(cell.Path),
            static one => UseAsync(Random.Shared.Next(10) == 0 ? one.AcquireWriteAsync() : one.AcquireReadAsync())),
        "multi-lock" => MultiLock(cell),
        "semaphore" => Each(
            cell, (source, _) => source.CreateSemaphore(cell.Path, cell.Size / 2),
            static one => UseAsync(one.AcquireAsync())),
        "lease" => Each(cell, (source, n) => source.CreateLease($"{cell.Path}/{n}"), LeaseAsync),
        "election" => Each(
            cell, (source, n) => source.CreateElection(cell.Path, $"{n}"),
            static one => one.RunAsync(static (_, _) => Task.CompletedTask)),
        "leader-latch" => Each(cell, static (source, _) => source, async source =>
        {
            await using CoordLeaderLatch latch = source.StartLeaderLatch(cell.Path, "candidate");
            await latch.WaitAsync();
        }),
        "group" => GroupAsync(cell),
        "service-directory" => DirectoryAsync(cell),
        "registration" => Each(cell, (source, n) => (source, path: $"{cell.Path}/{n}"), static async own =>
        {
            await using CoordRegistration registration = own.source.StartRegistration(own.path, Data);
            await registration.WaitAsync();
        }),
        "ttl-node" => Each(cell, (source, n) => (source, path: $"{cell.Path}/{n}"), static async own =>
        {
            await using CoordTtlNode node = own.source.StartTtlNode(own.path, Minute, Data);
            await node.WaitAsync();
            await node.DeleteAsync();
        }),
        "partitioner" => PartitionerAsync(cell),
        "busy-queue" => BusyQueueAsync(cell),
        "empty-queue" => EmptyQueue(cell),
        "counter" => Each(cell, (source, _) => source.CreateCounter(cell.Path), static one => one.IncrementAsync()),
        "sequence" => Each(cell, (source, _) => source.CreateSequence(cell.Path), static one => one.NextAsync()),
        "value" => Value(cell),
        "tree-cache" => TreeCacheAsync(cell),
        "barrier" => Barrier(cell),
        "double-barrier" => DoubleBarrier(cell),
        "concurrency-limiter" => Each(
            cell, (source, _) => new CoordConcurrencyLimiter(source, cell.Path, 2 * cell.Size, Minute), PermitAsync),
        "fixed-window-limiter" => Each(
            cell, (source, _) => new CoordFixedWindowLimiter(source, cell.Path, int.MaxValue, Minute), PermitAsync),
        "jobs" => TwoHosts(cell),
        "singleton" => Each(cell, (_, n) => cell.Grains.GetGrain<ITally>($"{n}"), static one => one.AddAsync()),
        _ => throw new FormatException($"There is no recipe '{recipe}'."),
    };

    // As many callers as the size says each make a recipe, and repeat an operation on it.
    private static Task Each<T>(Cell cell, Func<CoordDataSource, int, T> create, Func<T, Task> operation)
    {
        foreach (int caller in Enumerable.Range(0, cell.Size))
        {
            T recipe = create(cell.Source(caller), caller);
            cell.Repeat(() => operation(recipe));
        }

        return Task.CompletedTask;
    }

    private static Task AllAsync(int count, Func<int, Task> work) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(work));

    private static Sightings Watch<T>(
        Cell cell, int watchers, Func<int, CancellationToken, IAsyncEnumerable<T>> stream, Func<T, int> numberOf)
    {
        var seen = new Sightings(watchers);
        cell.Keep(end => AllAsync(watchers, async watcher =>
        {
            await foreach (T state in stream(watcher, end))
            {
                seen.Set(watcher, numberOf(state));
            }
        }));
        return seen;
    }

    private static int NumberIn(ZnodeData? node) => node is null ? 0 : BitConverter.ToInt32(node.Data.Span);

    private static async Task UseAsync<T>(Task<T> grant)
        where T : IAsyncDisposable => await (await grant).DisposeAsync();

    private static async Task PermitAsync(RateLimiter limiter)
    {
        using RateLimitLease lease = await limiter.AcquireAsync();
        if (!lease.IsAcquired)
        {
            throw new InvalidOperationException("The limiter has refused");
        }
    }

    private static async Task LeaseAsync(CoordLease lease)
    {
        LeaseGrant grant = await lease.TryAcquireAsync("owner", Minute)
            ?? throw new InvalidOperationException("The lease is not free");
        await lease.TryRenewAsync(grant.FencingToken);
        await lease.ReleaseAsync(grant.FencingToken);
    }

    private static Task MultiLock(Cell cell)
    {
        CoordMultiLock all =
            cell.Source(0).CreateMultiLock(Enumerable.Range(0, cell.Size).Select(n => $"{cell.Path}/{n}"));
        cell.Repeat(() => UseAsync(all.AcquireAsync()));
        return Task.CompletedTask;
    }

    private static async Task GroupAsync(Cell cell)
    {
        CoordGroup group = cell.Source(0).CreateGroup(cell.Path);
        await group.JoinAsync("first", Data);
        await AllAsync(cell.Size - 1, n => cell.Source(n).CreateGroup(cell.Path).JoinAsync($"member-{n}", Data));
        await ComeAndGoAsync(
            cell, (n, end) => cell.Source(n).CreateGroup(cell.Path).WatchMembersAsync(end),
            async () => await group.JoinAsync("guest", Data));
    }

    private static async Task DirectoryAsync(Cell cell)
    {
        CoordServiceDirectory directory = cell.Source(0).CreateServiceDirectory(cell.Path);
        cell.Keep(end => AllAsync(cell.Size, async n =>
        {
            await using CoordRegistration own = directory.Register("service", new($"{n}", "192.0.2.1", n));
            await Task.Delay(Timeout.Infinite, end);
        }));
        await ComeAndGoAsync(
            cell, (n, end) => cell.Source(n).CreateServiceDirectory(cell.Path).WatchAsync("service", end),
            () => Task.FromResult<IAsyncDisposable>(directory.Register("service", new("guest", "192.0.2.2", 80))));
    }

    private static async Task ComeAndGoAsync<T>(
        Cell cell, Func<int, CancellationToken, IAsyncEnumerable<IReadOnlyList<T>>> lists,
        Func<Task<IAsyncDisposable>> join)
    {
        Sightings seen = Watch(cell, Cell.Sessions, lists, static list => list.Count);
        await seen.UntilAllAsync(cell.Size);
        cell.Repeat(async () =>
        {
            await using (await join())
            {
                await seen.UntilAllAsync(cell.Size + 1);
            }

            await seen.UntilAllAsync(cell.Size);
        });
    }

    private static async Task PartitionerAsync(Cell cell)
    {
        var held = new Sightings(Workers + 1);
        cell.Keep(end => AllAsync(Workers, worker => WorkAsync(worker, end)));
        await DividedAmongAsync(Workers);
        cell.Repeat(async () =>
        {
            using var leave = new CancellationTokenSource();
            Task guest = WorkAsync(Workers, leave.Token);
            await DividedAmongAsync(Workers + 1);
            await leave.CancelAsync();
            await guest.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await DividedAmongAsync(Workers);
        });

        // Shares may differ by a tenth.
        Task DividedAmongAsync(int workers) => held.UntilAsync(counts =>
            counts.Take(workers).Sum() == cell.Size && counts.Take(workers).Min() >= 0.9 * cell.Size / workers);

        Task WorkAsync(int worker, CancellationToken end) => cell.Source(worker)
            .CreatePartitioner(cell.Path, cell.Size).RunAsync(
                $"{worker}",
                async (_, _, lost) =>
                {
                    held.Add(worker, 1);
                    await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    held.Add(worker, -1);
                },
                end);
    }

    private static async Task BusyQueueAsync(Cell cell)
    {
        CoordQueue[] queues =
            [.. Enumerable.Range(0, Cell.Sessions).Select(n => cell.Source(n).CreateQueue(cell.Path))];
        await queues[0].EnqueueAsync(Data);
        await AllAsync(cell.Size - 1, _ => queues[0].EnqueueAsync(Data));
        foreach (CoordQueue queue in queues)
        {
            cell.Repeat(async () =>
            {
                await using QueueItem item = await queue.TakeAsync();
                await queue.EnqueueAsync(Data);
                await item.CompleteAsync();
            });
        }
    }

    private static Task EmptyQueue(Cell cell)
    {
        var completed = new Sightings(1);
        cell.Keep(end => AllAsync(cell.Size, async consumer =>
        {
            CoordQueue own = cell.Source(consumer).CreateQueue(cell.Path);
            while (true)
            {
                await using QueueItem item = await own.TakeAsync(end);
                await item.CompleteAsync(cancellationToken: CancellationToken.None);
                completed.Add(0, 1);
            }
        }));
        CoordQueue queue = cell.Source(0).CreateQueue(cell.Path);
        int added = 0;
        cell.Repeat(async () =>
        {
            await queue.EnqueueAsync(Data);
            await completed.UntilAllAsync(++added);
        });
        return Task.CompletedTask;
    }

    private static Task Value(Cell cell)
    {
        Sightings seen =
            Watch(cell, cell.Size, (n, end) => cell.Source(n).CreateValue(cell.Path).WatchAsync(end), NumberIn);
        RepeatWrites(cell, cell.Path, seen);
        return Task.CompletedTask;
    }

    private static async Task TreeCacheAsync(Cell cell)
    {
        CoordClient client = cell.Source(0).Current;
        await client.CreateAsync(cell.Path);
        await AllAsync(cell.Size, n => client.CreateAsync($"{cell.Path}/{n}", Data));
        CoordTreeCache[] caches = await Task.WhenAll(
            Enumerable.Range(0, Cell.Sessions).Select(n => cell.Source(n).StartTreeCacheAsync(cell.Path)));
        string path = $"{cell.Path}/0";
        Sightings seen = Watch(cell, caches.Length, (n, end) => caches[n].WatchAsync(end), all => NumberIn(all[path]));
        RepeatWrites(cell, path, seen);
        cell.Keep(end => AllAsync(caches.Length, async n =>
        {
            await using CoordTreeCache cache = caches[n];
            await Task.Delay(Timeout.Infinite, end);
        }));
    }

    private static void RepeatWrites(Cell cell, string path, Sightings seen)
    {
        CoordValue value = cell.Source(0).CreateValue(path);
        int number = 0;
        cell.Repeat(async () =>
        {
            await value.SetAsync(BitConverter.GetBytes(++number));
            await seen.UntilAllAsync(number);
        });
    }

    private static Task Barrier(Cell cell)
    {
        CoordBarrier barrier = cell.Source(0).CreateBarrier(cell.Path);
        cell.Repeat(async () =>
        {
            await barrier.SetAsync();
            Task passed = AllAsync(cell.Size, n => cell.Source(n).CreateBarrier(cell.Path).WaitAsync());
            await barrier.RemoveAsync();
            await passed;
        });
        return Task.CompletedTask;
    }

    // Each round has a path of its own, because Curator's barrier is made for one round.
    private static Task DoubleBarrier(Cell cell)
    {
        int rounds = 0;
        cell.Repeat(() =>
        {
            string path = $"{cell.Path}/{rounds++}";
            return AllAsync(cell.Size, async n =>
            {
                CoordDoubleBarrier barrier = cell.Source(n).CreateDoubleBarrier(path, cell.Size);
                await barrier.EnterAsync();
                await barrier.LeaveAsync();
            });
        });
        return Task.CompletedTask;
    }

    private static Task TwoHosts(Cell cell)
    {
        var clock = new Jobs.FastClock();
        cell.Keep(end => AllAsync(2, _ => Jobs.HostAsync(cell, clock, end)));
        return Task.CompletedTask;
    }
}
