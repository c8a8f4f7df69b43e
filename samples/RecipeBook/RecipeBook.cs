// The examples of the manual: each page's code is here, word for word, and compiled. A test compares the two.
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

/// <summary>What the examples call, and their bodies.</summary>
internal abstract class RecipeBook
{
    public async Task BarrierAsync(CoordClient client, CancellationToken stoppingToken)
    {
        var gate = new CoordBarrier(client, "/barriers/migration");
        await gate.WaitAsync(stoppingToken);                 // continues at once if the barrier is not set

        var together = new CoordDoubleBarrier(client, "/barriers/step", participants: 4);
        await together.EnterAsync(TimeSpan.FromMinutes(5));  // until all four are here
        await ComputeAsync();
        await together.LeaveAsync();                         // until all four have finished
    }

    public async Task CounterAsync(CoordClient client)
    {
        var visits = new CoordCounter(client, "/stats/visits");
        long now = await visits.IncrementAsync();
        bool reset = await visits.TrySetAsync(0, expected: now);

        var orders = new CoordSequence(client, "/ids/orders");
        long id = await orders.NextAsync();                  // greater than all before, with gaps
    }

    public async Task GroupAsync(CoordClient client, CancellationToken stoppingToken)
    {
        var workers = new CoordGroup(client, "/groups/workers");
        await using CoordHandle me = await workers.JoinAsync("worker-7", "10.0.0.7:8080"u8.ToArray());

        await foreach (IReadOnlyList<GroupMember> members in workers.WatchMembersAsync(stoppingToken))
        {
            Rebalance(members);
        }
    }

    public async Task LeaderElectionAsync(CoordClient client, CancellationToken stoppingToken)
    {
        var election = new CoordElection(client, "/election/scheduler", candidate: Environment.MachineName);

        await election.RunAsync(async (leadership, lost) =>
        {
            while (true)
            {
                await ScheduleAsync(leadership.FencingToken, lost);   // stop when 'lost' is cancelled
                await Task.Delay(TimeSpan.FromSeconds(1), lost);
            }
        }, stoppingToken);
    }

    public async Task LockAsync(byte[] newNumber, IOtherStore otherStore, string row)
    {
        await using CoordClient client = await CoordClient.ConnectAsync("127.0.0.1:2181");
        var mutex = new CoordLock(client, "/locks/invoices");

        await using CoordHandle handle = await mutex.AcquireAsync(TimeSpan.FromSeconds(30));
        await handle.CreateGuardedTransaction()              // refused if the lock is gone by now
            .Set("/invoices/next", newNumber)
            .CommitAsync();
        await otherStore.WriteAsync(row, handle.FencingToken);   // it should refuse lower tokens
    }

    public async Task ReentrantLockAsync(CoordClient client)
    {
        var ledger = new CoordReentrantLock(client, "/locks/ledger");

        Task BookAsync(decimal amount) => ledger.RunAsync(async (handle, lost) =>
        {
            await WriteEntryAsync(amount, handle.FencingToken, lost);
        });

        await ledger.RunAsync(async (handle, lost) =>            // waits for the lock
        {
            await BookAsync(-10);                                // continues at once
            await BookAsync(10);
        });                                                      // gives it back
    }

    public async Task RootsAsync(CoordDataSource coord)
    {
        CoordDataSource shop = coord.WithRoot("/tenants/shop");

        await using CoordHandle handle = await shop.CreateLock("/locks/report").AcquireAsync();
        Console.WriteLine(handle.Path);                          // /locks/… , on the server /tenants/shop/locks/…
    }

    public async Task TtlNodeAsync(CoordDataSource coord)
    {
        await using CoordTtlNode seat = coord.StartTtlNode(
            "/seats/7", TimeSpan.FromMinutes(2), "ann"u8.ToArray());
        await seat.WaitAsync();                                  // it is there

        await seat.SetAsync("ann, back at noon"u8.ToArray());
    }

    public async Task LeaseAsync(CoordDataSource coord)
    {
        CoordLease deploy = coord.CreateLease("/leases/deploy");
        if (await deploy.TryAcquireAsync("pipeline 41", TimeSpan.FromMinutes(10)) is { } grant)
        {
            // Any process that knows the token can do these.
            LeaseGrant? renewed = await deploy.TryRenewAsync(grant.FencingToken);   // null if somebody else has it
            await deploy.ReleaseAsync(grant.FencingToken);
        }
    }

    public void Jobs(IHostApplicationBuilder builder)
    {
        builder.Services.AddCoordClient();
        builder.Services.AddCoordJob<Report>("Report", "0 3 * * *", job => job.TimeZone = "Europe/Berlin");
        builder.Services.AddCoordJobByKey<Invoice>("Invoice");
    }

    public async Task JobsByKeyAsync(CoordJobs jobs, string tenant)
    {
        await jobs.ScheduleAsync("Invoice", tenant, "0 6 1 * *", "Asia/Tokyo");   // adds or changes the key
        await jobs.RemoveAsync("Invoice", tenant);                                // cancels its run, too
    }

    public async Task JobsOnRequestAsync(IHostApplicationBuilder builder, CoordJobs jobs, string tenant)
    {
        builder.Services.AddCoordJob<Reindex>("Reindex");

        await jobs.RequestAsync("Reindex");
        await jobs.RequestAsync("Invoice", tenant);   // a job by key; adds the key, without a schedule, if it is new
    }

    public async Task SingletonsAsync(IHostApplicationBuilder builder, CoordSingletons singletons, string tenant)
    {
        builder.Services.AddCoordSingleton<FeedImporter>("importer");
        builder.Services.AddCoordSingletonByKey<TenantPoller>("poller");

        await singletons.AddAsync("poller", tenant);                       // false if it was there
        await singletons.RemoveAsync("poller", tenant, keepState: false);  // returns when its work has stopped
    }

    public CoordQueue QueueWithRetries(CoordClient client)
    {
        var orders = new CoordQueue(client, "/queues/orders", new CoordQueueOptions
        {
            RetryDelay = TimeSpan.FromSeconds(30),
            MaxAttempts = 5,
            DeadLetterPath = "/queues/orders-dead",          // an ordinary queue
        });
        return orders;
    }

    public async Task QueueAsync(CoordClient client, CancellationToken stoppingToken)
    {
        var queue = new CoordQueue(client, "/queues/mail");
        await queue.EnqueueAsync("welcome ann"u8.ToArray(), priority: 10);   // lower numbers first

        while (true)
        {
            await using QueueItem item = await queue.TakeAsync(stoppingToken);
            await SendAsync(item.Data, item.HandleLostToken);
            await item.CompleteAsync(with => with.Set("/queues/mail-sent", item.Data));   // both or neither
        }
    }

    public async Task ReadWriteLockAsync(CoordClient client, byte[] next)
    {
        var both = new CoordReadWriteLock(client, "/locks/catalogue");

        await using (CoordHandle reader = await both.AcquireReadAsync())
        {
            await ReadAsync(reader.HandleLostToken);
        }

        await using CoordHandle writer = await both.AcquireWriteAsync(TimeSpan.FromSeconds(30));
        await writer.CreateGuardedTransaction().Set("/catalogue/version", next).CommitAsync();
    }

    public async Task SemaphoreAsync(CoordClient client)
    {
        var licences = new CoordSemaphore(client, "/licences/render", places: 5);

        await using CoordHandle? place = await licences.TryAcquireAsync(TimeSpan.FromMinutes(1));
        if (place is null)
        {
            return;                                          // all in use
        }

        await RenderAsync(place.HandleLostToken);
    }

    public async Task SharedValueAsync(CoordClient client, byte[] changed, CancellationToken stoppingToken)
    {
        var limits = new CoordValue(client, "/config/limits");
        await limits.UpdateAsync(old => Raise(old));         // repeats if somebody else was faster

        ZnodeData? read = await limits.GetAsync();
        bool written = await limits.TrySetAsync(changed, expected: read);

        await foreach (ZnodeData? now in limits.WatchAsync(stoppingToken))
        {
            Apply(now);
        }
    }

    public async Task MultiLockAsync(CoordClient client, byte[] less, byte[] more)
    {
        var accounts = new CoordMultiLock(client, ["/locks/account-7", "/locks/account-3"]);

        await using CoordMultiHandle both = await accounts.AcquireAsync(TimeSpan.FromSeconds(30));
        await both.CreateGuardedTransaction()                // refused if one of the locks is gone by now
            .Set("/accounts/7", less)
            .Set("/accounts/3", more)
            .CommitAsync();
    }

    public async Task TreeCacheAsync(CoordClient client, CancellationToken stoppingToken)
    {
        await using CoordTreeCache routes = await CoordTreeCache.StartAsync(client, "/routes");
        ZnodeData? one = routes.Znodes.GetValueOrDefault("/routes/eu");    // no round trip

        await foreach (IReadOnlyDictionary<string, ZnodeData> now in routes.WatchAsync(stoppingToken))
        {
            Rebuild(now);
        }
    }

    public async Task RegistrationAsync(CancellationToken stoppingToken)
    {
        await using var sessions = new CoordDataSource(new() { ConnectionString = "127.0.0.1:2181" });
        var directory = new CoordServiceDirectory(sessions);

        // Continues by itself, even after a lost session.
        await using CoordRegistration me = directory.Register("billing", new("billing-7", "10.0.0.7", 8080));

        await foreach (IReadOnlyList<ServiceInstance> instances in directory.WatchAsync("billing", stoppingToken))
        {
            Balance(instances);
        }
    }

    public async Task PartitionerAsync(CoordClient client, CancellationToken stoppingToken)
    {
        var partitioner = new CoordPartitioner(client, "/work/shards", partitions: 16);

        await partitioner.RunAsync("worker-7", async (partition, handle, lost) =>
        {
            // One worker at a time has this partition; it is handed over when workers come or go.
            await ProcessAsync(partition, handle.FencingToken, lost);
        }, stoppingToken);
    }

    public void Hosting(IHostApplicationBuilder builder)
    {
        builder.Services.AddCoordClient(builder.Configuration.GetSection("Coord"));
        builder.AddCoordConfiguration("/config/app", cacheFile: "/var/cache/app/config.json");
        builder.Services.AddHealthChecks().AddCoord();
        builder.Services.AddHostedService<Scheduler>();
    }

    protected abstract Task ComputeAsync();

    protected abstract void Rebalance(IReadOnlyList<GroupMember> members);

    protected abstract Task ScheduleAsync(long token, CancellationToken lost);

    protected abstract Task SendAsync(ReadOnlyMemory<byte> data, CancellationToken lost);

    protected abstract Task WriteEntryAsync(decimal amount, long token, CancellationToken lost);

    protected abstract Task ReadAsync(CancellationToken lost);

    protected abstract Task RenderAsync(CancellationToken lost);

    protected abstract ReadOnlyMemory<byte> Raise(ReadOnlyMemory<byte>? old);

    protected abstract void Apply(ZnodeData? now);

    protected abstract void Rebuild(IReadOnlyDictionary<string, ZnodeData> now);

    protected abstract void Balance(IReadOnlyList<ServiceInstance> instances);

    protected abstract Task ProcessAsync(int partition, long token, CancellationToken lost);

    internal interface IOtherStore
    {
        Task WriteAsync(string row, long token);
    }

    internal interface IReports
    {
        Task WriteAsync(DateTimeOffset day, long token, CancellationToken cancellationToken);
    }

    public sealed class Report(IReports reports) : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
            reports.WriteAsync(run.ScheduledFor, run.FencingToken, cancellationToken);
    }

    public sealed class Invoice : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
            Console.Out.WriteLineAsync($"invoice for {run.Key}");
    }

    public sealed class Reindex : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
            Console.Out.WriteLineAsync($"indexing for {run.RequestedBy}");
    }

    internal interface IFeed
    {
        Task<long> ImportAsync(long position, long token, CancellationToken cancellationToken);
    }

    public sealed class FeedImporter(IFeed feed) : ICoordSingleton
    {
        public async Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken)
        {
            long position = run.GetState<long>();
            while (true)
            {
                position = await feed.ImportAsync(position, run.FencingToken, cancellationToken);
                await run.WriteStateAsync(position, cancellationToken);   // refused once the lock is lost
            }
        }
    }

    public sealed class TenantPoller : ICoordSingleton
    {
        public Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken) =>
            Task.Delay(Timeout.Infinite, cancellationToken);
    }

    internal sealed class Scheduler(CoordDataSource source) : LeaderBackgroundService(source, "/election/scheduler")
    {
        protected override Task LeadAsync(CoordHandle leadership, CancellationToken lost) =>
            Task.Delay(Timeout.Infinite, lost);
    }
}
