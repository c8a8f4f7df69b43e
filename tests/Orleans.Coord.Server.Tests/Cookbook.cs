using System.Globalization;
using System.Text;
using System.Threading.RateLimiting;
using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery;
using Orleans.Coord.DistributedLock;
using Orleans.Coord.RateLimiting;

namespace Orleans.Coord.Server.Tests;

/// <summary>The examples of docs/reference/client.md, word for word, run.</summary>
public sealed class Cookbook : IAsyncLifetime
{
    private CoordTestServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await CoordTestServer.StartAsync();

    public async ValueTask DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public async Task Lock_a_job()
    {
        int runs = 0;
        string connectionString = _server.ConnectionString;
        Task RunReportAsync(long token, CancellationToken lost)
        {
            Assert.True(token > 0);
            runs++;
            return Task.Delay(0, lost);
        }

        // One for the whole application.
        await using CoordDataSource coord = CoordDataSource.Create(connectionString);

        // The job runs on one machine at a time.
        CoordLock mutex = coord.CreateLock("/locks/report");
        await using CoordHandle? handle = await mutex.TryAcquireAsync(TimeSpan.FromSeconds(5));
        if (handle is not null)
        {
            await RunReportAsync(handle.FencingToken, handle.HandleLostToken);
        }

        Assert.Equal(1, runs);
    }

    [Fact]
    public async Task Ask_for_a_lock_back()
    {
        await using CoordDataSource coord = _server.CreateDataSource();

        // The holder can be asked to give the lock back.
        CoordLock mutex = coord.CreateLock("/locks/gpu");
        await using CoordHandle handle = await mutex.AcquireAsync();
        CancellationToken revoked = handle.RevocationRequested;

        // Anybody who needs it more can ask, from anywhere.
        bool asked = await mutex.RequestRevocationAsync();

        Assert.True(asked);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(Timeout.Infinite, revoked));
        Assert.True(handle.IsHeld);
    }

    [Fact]
    public async Task Have_one_leader()
    {
        await using CoordDataSource coord = _server.CreateDataSource();
        using var stopping = new CancellationTokenSource();
        int terms = 0;
        async Task LeadAsync(CancellationToken lost)
        {
            terms++;
            await stopping.CancelAsync();
            await Task.Delay(Timeout.Infinite, lost);
        }

        CoordElection election = coord.CreateElection("/leaders/importer", Environment.MachineName);
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await election.RunAsync((leadership, lost) => LeadAsync(lost), stopping.Token);
            }
            catch (OperationCanceledException)
            {
                // The leadership is lost, or the program stops.
            }
        }

        Assert.Equal(1, terms);
    }

    [Fact]
    public async Task Share_out_work()
    {
        await using CoordDataSource coord = _server.CreateDataSource();
        using var stopping = new CancellationTokenSource();
        List<string> sent = [];
        async Task SendMailAsync(string address, CancellationToken lost)
        {
            await Task.Delay(0, lost);
            sent.Add(address);
        }

        CoordQueue queue = coord.CreateQueue("/queues/mail");
        await queue.EnqueueAsync(Encoding.UTF8.GetBytes("ada@example.com"));

        // Each worker, on any machine:
        QueueItem item = await queue.TakeAsync(stopping.Token);
        await using (item)
        {
            await SendMailAsync(Encoding.UTF8.GetString(item.Data.Span), item.HandleLostToken);
            await item.CompleteAsync();
        }

        Assert.Equal(["ada@example.com"], sent);
        Assert.Equal(0, await queue.CountAsync());
    }

    [Fact]
    public async Task Share_a_setting()
    {
        await using CoordDataSource coord = _server.CreateDataSource();
        List<int> limits = [];
        using var stopping = new CancellationTokenSource();
        CoordValue value = coord.CreateValue("/config/limit");
        await value.SetAsync(Encoding.UTF8.GetBytes("10"));

        try
        {
            // The current value, and then each new one. A lost session does not end the stream.
            await foreach (ZnodeData? now in value.WatchAsync(stopping.Token))
            {
                limits.Add(int.Parse(now!.Data.Span, CultureInfo.InvariantCulture));
                await stopping.CancelAsync();
            }
        }
        catch (OperationCanceledException)
        {
            // The program stops.
        }

        Assert.Equal([10], limits);
    }

    [Fact]
    public async Task Find_services()
    {
        await using CoordDataSource coord = _server.CreateDataSource();
        var services = new ServiceCollection();
        services.AddSingleton(coord);
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().Build());

        // The service registers its address for as long as it runs.
        await using CoordRegistration registration = coord.CreateServiceDirectory()
            .Register("orders", new ServiceInstance("orders-1", "127.0.0.1", 5001));
        await registration.WaitAsync();

        // Its callers send to http://orders.
        services.AddServiceDiscovery();
        services.AddCoordServiceEndpointProvider();
        services.ConfigureHttpClientDefaults(http => http.AddServiceDiscovery());

        await using ServiceProvider provider = services.BuildServiceProvider();
        ServiceEndpointSource found = await provider.GetRequiredService<ServiceEndpointResolver>()
            .GetEndpointsAsync("http://orders", default);
        Assert.Single(found.Endpoints);
    }

    [Fact]
    public async Task Limit_a_rate()
    {
        await using CoordDataSource coord = _server.CreateDataSource();
        bool called = false;

        // 100 calls a second by all processes together.
        await using var limiter = new CoordFixedWindowLimiter(coord, "/limits/partner", 100, TimeSpan.FromSeconds(1));
        using RateLimitLease lease = await limiter.AcquireAsync();
        if (lease.IsAcquired)
        {
            called = true;
        }

        Assert.True(called);
    }

    [Fact]
    public async Task Come_from_DistributedLock()
    {
        await using CoordDataSource coord = _server.CreateDataSource();
        var services = new ServiceCollection();

        services.AddSingleton<IDistributedLockProvider>(new CoordDistributedSynchronizationProvider(coord));

        await using ServiceProvider provider = services.BuildServiceProvider();
        await using IDistributedSynchronizationHandle held =
            await provider.GetRequiredService<IDistributedLockProvider>().AcquireLockAsync("report");
        Assert.NotNull(held);

        var shared = new CoordDistributedSynchronizationProvider(coord, "/") { Layout = LockLayout.DistributedLock };

        await using IDistributedSynchronizationHandle beside = await shared.AcquireLockAsync("report");
        Assert.NotNull(await coord.Current.ExistsAsync("/report/lock-0000000000"));
    }

    [Fact]
    public async Task Come_from_ZooKeeperNetEx()
    {
        string servers = _server.ConnectionString;
        using var stopping = new CancellationTokenSource();
        List<string?> seen = [];

        try
        {
            await using CoordClient client = await CoordClient.ConnectAsync(servers);

            // Try… methods return expected errors. The others throw an exception.
            CoordResult<CreatedZnode> made = await client.TryCreateAsync("/limit", Encoding.UTF8.GetBytes("10"));
            bool existed = made.Code == CoordErrorCode.NodeExists;

            // Watches are set again by themselves, also after a lost connection.
            await foreach (ZnodeData? now in client.WatchDataAsync("/limit", stopping.Token))
            {
                Assert.False(existed);
                seen.Add(now?.GetText());
                await stopping.CancelAsync();
            }
        }
        catch (OperationCanceledException)
        {
            // The program stops.
        }

        Assert.Equal(["10"], seen);
    }

    [Fact]
    public async Task Come_from_etcd()
    {
        await using CoordClient client = await _server.ConnectAsync();
        using var stopping = new CancellationTokenSource();
        List<string> changed = [];
        await client.EnsurePathAsync("/workers");
        await client.CreateAsync("/limit", Encoding.UTF8.GetBytes("10"));

        try
        {
            // A key with a lease: it goes when this session ends.
            await client.CreateAsync("/workers/7", mode: CreateMode.Ephemeral);

            // A Txn that compares a version.
            ZnodeData limit = await client.GetAsync("/limit");
            TransactionOutcome outcome = await client.CreateTransaction()
                .CheckUnchanged("/limit", limit.Stat)
                .Set("/workers/7", limit.Data)
                .TryCommitAsync();

            // A watch on a prefix, from a revision on.
            await foreach (WatchEvent change in client.WatchSinceAsync(
                "/workers", limit.Stat.Mzxid, stopping.Token))
            {
                Assert.True(outcome.Committed);
                changed.Add($"{change.Kind} {change.Path}");
                if (change.Kind == WatchEventKind.DataChanged)
                {
                    await stopping.CancelAsync();
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The program stops.
        }

        Assert.Equal(["Created /workers/7", "DataChanged /workers/7"], changed);
    }

    [Fact]
    public async Task Test_against_a_real_server()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordDataSource coord = server.CreateDataSource();
        CoordLock mutex = coord.CreateLock("/lock");
        CoordHandle first = await mutex.AcquireAsync();
        CancellationToken lost = first.HandleLostToken;

        await server.ExpireSessionAsync(await coord.GetAsync());

        await using CoordHandle second = await mutex.AcquireAsync();
        Assert.False(first.IsHeld);
        Assert.True(second.IsHeld);

        await Eventually.TrueAsync(() => lost.IsCancellationRequested, "the loss");
    }

    [Fact]
    public async Task Put_a_server_into_a_process()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory();
        try
        {
            string data = folder.FullName;

            await using CoordServer server = await CoordServer.StartAsync(new CoordServerOptions
            {
                DataDirectory = data,
                Port = 0,
                Settings = { ["ReadOnlyMode"] = "true" },
            });
            await using CoordClient client = await CoordClient.ConnectAsync(server.ConnectionString);

            Assert.NotNull(await client.ExistsAsync("/"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task Test_without_a_server()
    {
        var mutex = new FakeCoordLock();
        CoordHandle handle = await mutex.AcquireAsync();
        mutex.Lose();
        Assert.True(handle.HandleLostToken.IsCancellationRequested);
        await Assert.ThrowsAsync<TransactionFailedException>(() => handle.CreateGuardedTransaction().CommitAsync());

        await using CoordHandle next = await mutex.AcquireAsync();
        Assert.Equal((next, true), (mutex.Holder, next.FencingToken > handle.FencingToken));
        Assert.Null(await mutex.TryAcquireAsync());
        Assert.True((await next.CreateGuardedTransaction().Delete("/a").TryCommitAsync()).Committed);
        Task<CoordHandle> third = mutex.AcquireAsync();
        await handle.DisposeAsync();
        Assert.False(third.IsCompleted);
        await next.DisposeAsync();
        await (await third).DisposeAsync();
        Assert.Null(mutex.Holder);
    }
}
