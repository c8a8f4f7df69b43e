using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Orleans.Hosting;
using Orleans.LeaseProviders;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Orleans.Coord.Clustering.Tests;

public interface ITallyGrain : IGrainWithIntegerKey
{
    Task<int> AddAsync();

    Task FailAsync();
}

public interface ILockingGrain : IGrainWithStringKey
{
    Task<bool> TryLockAsync(string path);

    Task<bool> RunsOnOwnSchedulerAsync();

    Task EndAsync();
}

public sealed record Term(SiloAddress Silo, CoordHandle Hold, CoordDataSource Source, CancellationToken Lost);

[GenerateSerializer]
public sealed class Tally
{
    [Id(0)]
    public int Count { get; set; }
}

[GrainType("tally")]
public sealed class TallyGrain(ConcurrentQueue<Term> terms, CoordDataSource source) : SingletonGrain<Tally>, ITallyGrain
{
    private TaskCompletionSource _failure = new();

    public async Task<int> AddAsync()
    {
        await WaitForHoldAsync();
        State.Count++;
        await WriteStateAsync();
        return State.Count;
    }

    public Task FailAsync()
    {
        State.Count = -1;
        _failure.SetException(new SessionLostException("/the-applications-own"));
        return Task.CompletedTask;
    }

    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        // Throws outside the grain's scheduler.
        _ = GrainFactory.GetGrain<ITallyGrain>(0);
        _failure = new();
        terms.Enqueue(new(GrainContext.Address.SiloAddress!, hold, source, lost));
        await _failure.Task.WaitAsync(lost);
    }
}

public sealed class LockingGrain(CoordDataSource source) : Grain, ILockingGrain
{
    public async Task<bool> TryLockAsync(string path) => await this.TryAcquireLockAsync(path) is not null;

    public async Task<bool> RunsOnOwnSchedulerAsync()
    {
        TaskScheduler own = TaskScheduler.Current;
        TaskScheduler? seen = null;
        await source.CreateReentrantLock("/x").RunAsync((_, _) => Task.FromResult(seen = TaskScheduler.Current));
        return seen == own;
    }

    public Task EndAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

/// <summary>Singleton grains, locks of activations and Orleans' leases, in a cluster of two silos.</summary>
public sealed class SingletonTests : IAsyncLifetime
{
    private readonly ConcurrentQueue<Term> _terms = new();
    private CoordTestServer _server = null!;
    private InProcessTestCluster _cluster = null!;

    private ITallyGrain Tally =>
        _cluster.Silos[0].ServiceProvider.GetRequiredService<IGrainFactory>().GetGrain<ITallyGrain>(0);

    public async ValueTask InitializeAsync() => _server = await CoordTestServer.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_singleton_works_without_a_caller_and_outlives_its_errors_its_session_and_its_silo()
    {
        await StartAsync(static silo => silo.AddCoordSingleton<TallyGrain>());
        Term first = await TermAsync(1);
        Assert.Equal(1, await Tally.AddAsync());
        await Assert.ThrowsAsync<InvalidOperationException>(() => _cluster.Client.GetGrain<ITallyGrain>(7).AddAsync());

        // What it has changed without writing is gone, and its session is still the same.
        long session = first.Source.Current.SessionId;
        await Tally.FailAsync();
        Term second = await TermAsync(2);
        Assert.Equal((2, session), (await Tally.AddAsync(), first.Source.Current.SessionId));

        await _server.ExpireSessionAsync(second.Source.Current);
        Term third = await TermAsync(3);
        Assert.True(second.Lost.IsCancellationRequested);
        await Assert.ThrowsAsync<SessionLostException>(() => second.Hold.CreateGuardedTransaction().CommitAsync());
        Assert.Equal(3, await Tally.AddAsync());

        await _cluster.StopSiloAsync(_cluster.GetSiloForAddress(third.Silo)!);
        Term fourth = await TermAsync(4);
        Assert.True(third.Lost.IsCancellationRequested);
        Assert.NotEqual(third.Silo, fourth.Silo);
        Assert.Equal(4, await Tally.AddAsync());
        long[] tokens = [.. _terms.Select(static term => term.Hold.FencingToken)];
        Assert.Equal(tokens.Distinct().Order(), tokens);
    }

    [Fact]
    public async Task A_grains_lock_ends_with_its_activation()
    {
        await StartAsync(static _ => { });
        ILockingGrain ann = _cluster.Client.GetGrain<ILockingGrain>("ann");
        ILockingGrain bob = _cluster.Client.GetGrain<ILockingGrain>("bob");
        Assert.True(await ann.RunsOnOwnSchedulerAsync());
        Assert.True(await ann.TryLockAsync("/locks/a"));
        Assert.False(await bob.TryLockAsync("/locks/a"));
        await ann.EndAsync();
        await Eventually.TrueAsync(() => bob.TryLockAsync("/locks/a"), "the lock is free");
    }

    [Fact]
    public async Task Orleans_queue_balancer_divides_queues_by_our_leases()
    {
        await StartAsync(static silo => silo.UseCoordLeaseProvider().AddMemoryGrainStorage("PubSubStore")
            .AddMemoryStreams("events", static streams =>
            {
                streams.ConfigurePartitioning(4);
                streams.UseLeaseBasedQueueBalancer(static builder => builder.Configure(static options =>
                    options.LeaseRenewPeriod = options.LeaseAcquisitionPeriod = TimeSpan.FromMilliseconds(300)));
            }));
        await using CoordDataSource source = _server.CreateDataSource();
        string root = $"/orleans/{_cluster.Options.ServiceId}/leases";
        await Eventually.TrueAsync(async () => await SharesAsync() is [2, 2], "each silo has two queues");
        await _cluster.StopSiloAsync(_cluster.Silos[1]);
        await Eventually.TrueAsync(async () => await SharesAsync() is [4], "one silo has all queues");

        ILeaseProvider leases = _cluster.Silos[0].ServiceProvider.GetRequiredService<ILeaseProvider>();
        var request = new LeaseRequest("a/../b", TimeSpan.FromHours(1));
        AcquiredLease held = Assert.Single(await leases.Acquire("own", [request])).AcquiredLease!;
        Assert.Equal(ResponseCode.LeaseNotAvailable, Assert.Single(await leases.Acquire("own", [request])).StatusCode);
        Assert.Equal(ResponseCode.OK, Assert.Single(await leases.Renew("own", [held])).StatusCode);
        await leases.Release("own", [held]);
        Assert.Equal(ResponseCode.InvalidToken, Assert.Single(await leases.Renew("own", [held])).StatusCode);

        async Task<int[]> SharesAsync()
        {
            IReadOnlyList<string> names = (await source.Current.TryGetChildrenAsync(root))?.Names ?? [];
            LeaseGrant?[] grants =
                await Task.WhenAll(names.Select(name => source.CreateLease($"{root}/{name}").GetAsync()));
            return [.. grants.OfType<LeaseGrant>().GroupBy(static grant => grant.Owner)
                .Select(static one => one.Count())];
        }
    }

    [Fact]
    public async Task The_documented_streams_deliver_an_event()
    {
        await StartAsync(static silo =>
        {
            Examples.Printing.AddStreams(silo);
            silo.Services.Configure<LeaseBasedQueueBalancerOptions>("events", static options =>
                options.LeaseRenewPeriod = options.LeaseAcquisitionPeriod = TimeSpan.FromMilliseconds(300));
        });
        IAsyncStream<int> stream = _cluster.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>()
            .GetStreamProvider("events").GetStream<int>("orders", "ann");
        var received = new TaskCompletionSource<int>();
        await stream.SubscribeAsync((item, _) => Task.FromResult(received.TrySetResult(item)));
        await stream.OnNextAsync(7);
        Assert.Equal(7, await received.Task.Soon());
    }

    private async Task StartAsync(Action<ISiloBuilder> configure)
    {
        var builder = new InProcessTestClusterBuilder(2);
        builder.ConfigureSilo((_, silo) =>
        {
            silo.Services.AddSingleton(_terms).AddSingleton(_ => _server.CreateDataSource(
                static options => options.SessionTimeout = TimeSpan.FromSeconds(40)));
            silo.Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Eventually.Patience);
            configure(silo);
        });
        _cluster = builder.Build();
        await _cluster.DeployAsync();
    }

    private async Task<Term> TermAsync(int number)
    {
        await Eventually.TrueAsync(() => _terms.Count >= number, $"term {number} has begun");
        return _terms.ElementAt(number - 1);
    }
}
