using System.Net;
using System.Threading.RateLimiting;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.Time.Testing;
using Orleans.Coord.DistributedLock;
using Orleans.Coord.RateLimiting;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>The packages on other libraries' abstractions.</summary>
public sealed class AdapterTests : IAsyncLifetime
{
    private CoordTestServer _server = null!;
    private CoordDataSource _source = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync();
        _source = _server.CreateDataSource();
    }

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData("report")]
    [InlineData("a/b c\0")]
    [InlineData("..")]
    [InlineData("Größe")]
    public async Task A_distributed_lock_of_any_name_excludes(string name)
    {
        var provider = new CoordDistributedSynchronizationProvider(_source);
        IDistributedLock mutex = provider.CreateLock(name);
        Assert.Equal(name, mutex.Name);
        await using (IDistributedSynchronizationHandle held = await mutex.AcquireAsync())
        {
            Assert.True(held.HandleLostToken.CanBeCanceled);
            Assert.Null(await provider.CreateLock(name).TryAcquireAsync());
            await using IDistributedSynchronizationHandle? other =
                await provider.CreateLock(name + "x").TryAcquireAsync();
            Assert.NotNull(other);
        }

        using IDistributedSynchronizationHandle? again = mutex.TryAcquire();
        Assert.NotNull(again);
        // This comes last, because a waiter whose time is up leaves the line in the background.
        Assert.Throws<TimeoutException>(() => mutex.Acquire(TimeSpan.FromMilliseconds(20)));
    }

    [Fact]
    public async Task Readers_share_and_writers_do_not()
    {
        var provider = new CoordDistributedSynchronizationProvider(_source, "/app/locks");
        IDistributedReaderWriterLock readWrite = provider.CreateReaderWriterLock("rw");
        IDistributedSynchronizationHandle reader = await readWrite.AcquireReadLockAsync();
        await using (IDistributedSynchronizationHandle? second = await readWrite.TryAcquireReadLockAsync())
        {
            Assert.NotNull(second);
            Assert.Null(await readWrite.TryAcquireWriteLockAsync());
        }

        await reader.DisposeAsync();
        await using IDistributedSynchronizationHandle writer = await readWrite.AcquireWriteLockAsync();
        Assert.Null(await readWrite.TryAcquireReadLockAsync());
        IDistributedSemaphore semaphore = provider.CreateSemaphore("s", 1);
        await using IDistributedSynchronizationHandle place = await semaphore.AcquireAsync();
        Assert.Null(await semaphore.TryAcquireAsync());
        Assert.Equal(1, semaphore.MaxCount);
    }

    [Fact]
    public async Task A_handle_of_a_lost_session_says_so()
    {
        var provider = new CoordDistributedSynchronizationProvider(_source);
        await using IDistributedSynchronizationHandle held = await provider.CreateLock("a").AcquireAsync();
        CancellationToken lost = held.HandleLostToken;
        await _server.ExpireSessionAsync(_source.Current);
        await Eventually.TrueAsync(() => lost.IsCancellationRequested, "the loss");
        await using IDistributedSynchronizationHandle again = await provider.CreateLock("a").AcquireAsync();
        Assert.False(again.HandleLostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task Services_are_discovered_and_changes_are_told()
    {
        CoordServiceDirectory directory = _source.CreateServiceDirectory();
        await using CoordRegistration first = directory.Register("orders", new("1", "127.0.0.1", 5001));
        await first.WaitAsync();
        var services = new ServiceCollection();
        services.AddSingleton(_source);
        services.AddServiceDiscoveryCore();
        services.AddCoordServiceEndpointProvider();
        await using ServiceProvider provider = services.BuildServiceProvider();
        ServiceEndpointResolver resolver = provider.GetRequiredService<ServiceEndpointResolver>();
        ServiceEndpointSource found = await resolver.GetEndpointsAsync("http://orders", default);
        Assert.Equal(new IPEndPoint(IPAddress.Loopback, 5001), Assert.Single(found.Endpoints).EndPoint);
        await using CoordRegistration second = directory.Register("orders", new("2", "orders.example", 5002));
        await Eventually.TrueAsync(
            async () => (await resolver.GetEndpointsAsync("http://orders", default)).Endpoints.Any(
                static one => one.EndPoint is DnsEndPoint { Host: "orders.example", Port: 5002 }),
            "the second instance");
        Assert.True(found.ChangeToken.HasChanged);
    }

    [Fact]
    public async Task Without_room_for_watches_services_are_discovered_and_one_refusal_is_logged()
    {
        using var log = new TestLog();
        await using CoordTestServer server = await CoordTestServer.StartAsync(
            static options => options.Settings["MaxWatches"] = "1");
        await using CoordDataSource source = server.CreateDataSource(options => options.LoggerFactory = log);
        CoordClient client = await source.GetAsync();
        await client.ExistsAndWatchAsync("/filler");
        await client.EnsurePathAsync("/services/orders");
        await client.CreateAsync("/services/orders/1", """{"id":"1","address":"a","port":1}"""u8.ToArray());
        var services = new ServiceCollection();
        services.AddSingleton(source);
        services.AddServiceDiscoveryCore();
        services.AddCoordServiceEndpointProvider();
        await using ServiceProvider provider = services.BuildServiceProvider();
        ServiceEndpointResolver resolver = provider.GetRequiredService<ServiceEndpointResolver>();
        Assert.Single((await resolver.GetEndpointsAsync("http://orders", default).AsTask().Soon()).Endpoints);
        await client.CreateAsync("/services/orders/2", """{"id":"2","address":"b","port":2}"""u8.ToArray());
        await Eventually.TrueAsync(
            async () => (await resolver.GetEndpointsAsync("http://orders", default)).Endpoints.Count == 2,
            "the second instance");
        Assert.Single(log.Lines, static line => line.Text.Contains("refused", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_disposed_data_source_lets_nobody_wait_for_a_services_instances()
    {
        CoordDataSource source = _server.CreateDataSource();
        var services = new ServiceCollection();
        services.AddSingleton(source);
        services.AddServiceDiscoveryCore();
        services.AddCoordServiceEndpointProvider();
        await using ServiceProvider provider = services.BuildServiceProvider();
        await source.DisposeAsync();
        ServiceEndpointResolver resolver = provider.GetRequiredService<ServiceEndpointResolver>();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await resolver.GetEndpointsAsync("http://orders", default).AsTask()
                .WaitAsync(Eventually.Patience));
    }

    [Fact]
    public async Task A_concurrency_limit_holds_across_processes_and_gives_back()
    {
        await using CoordDataSource others = _server.CreateDataSource();
        await using var mine = new CoordConcurrencyLimiter(_source, "/limit", 1);
        await using var theirs = new CoordConcurrencyLimiter(others, "/limit", 1);
        using (RateLimitLease lease = await mine.AcquireAsync())
        {
            Assert.True(lease.IsAcquired);
            Assert.False((await theirs.AcquireAsync()).IsAcquired);
            Assert.False(mine.AttemptAcquire().IsAcquired);
            Assert.Equal(0, mine.GetStatistics()!.CurrentAvailablePermits);
        }

        await Eventually.TrueAsync(
            async () =>
            {
                using RateLimitLease lease = await theirs.AcquireAsync();
                return lease.IsAcquired;
            },
            "the lease given back");
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await mine.AcquireAsync(2));
    }

    [Fact]
    public async Task A_window_grants_its_permits_to_all_and_the_next_one_anew()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UnixEpoch.AddDays(1));
        await using CoordDataSource a = _server.CreateDataSource(o => o.TimeProvider = clock);
        await using CoordDataSource b = _server.CreateDataSource(o => o.TimeProvider = clock);
        var window = TimeSpan.FromSeconds(10);
        await using var mine = new CoordFixedWindowLimiter(a, "/rate", 3, window);
        await using var theirs = new CoordFixedWindowLimiter(b, "/rate", 3, window);
        Assert.True((await mine.AcquireAsync(2)).IsAcquired);
        Assert.True((await theirs.AcquireAsync()).IsAcquired);
        RateLimitLease refused = await mine.AcquireAsync();
        Assert.False(refused.IsAcquired);
        Assert.True(refused.TryGetMetadata(MetadataName.RetryAfter, out TimeSpan wait));
        Assert.InRange(wait, TimeSpan.FromTicks(1), window);
        clock.Advance(wait);
        Assert.True((await mine.AcquireAsync(3)).IsAcquired);
        Assert.False((await theirs.AcquireAsync()).IsAcquired);
    }

    [Fact]
    public async Task Limiters_with_different_windows_count_together_until_the_open_window_ends()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UnixEpoch.AddDays(1));
        await using CoordDataSource source = _server.CreateDataSource(o => o.TimeProvider = clock);
        await using var slow = new CoordFixedWindowLimiter(source, "/rate", 2, TimeSpan.FromSeconds(20));
        await using var quick = new CoordFixedWindowLimiter(source, "/rate", 2, TimeSpan.FromSeconds(10));
        Assert.True((await slow.AcquireAsync(2)).IsAcquired);
        Assert.False((await quick.AcquireAsync()).IsAcquired);

        clock.Advance(TimeSpan.FromSeconds(20));
        Assert.True((await quick.AcquireAsync(2)).IsAcquired);
        Assert.True((await slow.AcquireAsync()).TryGetMetadata(MetadataName.RetryAfter, out TimeSpan wait));
        Assert.Equal(TimeSpan.FromSeconds(10), wait);
        clock.Advance(wait);
        Assert.True((await slow.AcquireAsync(2)).IsAcquired);
    }

    [Fact]
    public async Task The_counts_that_are_stored_under_a_windows_number_go_on()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UnixEpoch.AddDays(1));
        var window = TimeSpan.FromSeconds(10);
        await using CoordDataSource source = _server.CreateDataSource(o => o.TimeProvider = clock);
        await source.Current.CreateAsync(
            "/rate", System.Text.Encoding.UTF8.GetBytes($"{clock.GetUtcNow().Ticks / window.Ticks} 2"));
        await using var limiter = new CoordFixedWindowLimiter(source, "/rate", 3, window);
        Assert.True((await limiter.AcquireAsync()).IsAcquired);
        Assert.False((await limiter.AcquireAsync()).IsAcquired);
        clock.Advance(window);
        Assert.True((await limiter.AcquireAsync(3)).IsAcquired);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_limiter_recovers_from_a_clock_far_ahead(bool isNewProcess)
    {
        var wrong = new FakeTimeProvider(DateTimeOffset.UtcNow.AddDays(365));
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using CoordDataSource a = _server.CreateDataSource(o => o.TimeProvider = wrong);
        await using var before = new CoordFixedWindowLimiter(a, "/rate", 1, TimeSpan.FromSeconds(10));
        Assert.True((await before.AcquireAsync()).IsAcquired);

        var window = TimeSpan.FromSeconds(10);
        await using CoordDataSource b = _server.CreateDataSource(o => o.TimeProvider = clock);
        await using var later = new CoordFixedWindowLimiter(b, "/rate", 1, window);
        Assert.True((await later.AcquireAsync()).TryGetMetadata(MetadataName.RetryAfter, out TimeSpan wait));
        Assert.Equal(window, wait);

        clock.Advance(isNewProcess ? TimeSpan.FromHours(2) : wait);
        await using var fresh = new CoordFixedWindowLimiter(b, "/rate", 1, window);
        Assert.True((await (isNewProcess ? fresh : later).AcquireAsync()).IsAcquired);
        Assert.False((await later.AcquireAsync()).IsAcquired);
    }
}
