using System.Net;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Coord.Grains;
using Orleans.LeaseProviders;
using Orleans.TestingHost;
using static Application.Tests.StoreCluster;

namespace Application.Tests;

/// <summary>Silos with their log in the application's grain storage come and go.</summary>
public sealed class StoreClusterTests
{
    private readonly SharedStore _store = new();

    [Fact]
    public async Task Holders_keep_their_locks_while_owners_stop_or_lose_the_store()
    {
        await using var cluster = new StoreCluster(_store);
        InProcessSiloHandle first = await cluster.StartAsync();
        await cluster.OwnerAsync();
        InProcessSiloHandle[] others = [await cluster.StartAsync(), await cluster.StartAsync()];
        CoordHandle[] holds = await Task.WhenAll(
            others.Select(silo => SourceOf(silo).CreateLock($"/locks/{silo.Name}").AcquireAsync())).Soon();
        Assert.All(cluster.Silos, silo => Assert.Equal(
            silo.Name, silo.ServiceProvider.GetRequiredService<ILocalSiloDetails>().Name));

        await cluster.StopAsync(first);
        InProcessSiloHandle second = await cluster.OwnerAsync();
        await AssertHeldAsync(others);

        // It still answers its probes, and Orleans has nothing against it.
        _store.CutOff[second.SiloAddress] = true;
        InProcessSiloHandle third = await cluster.OwnerAsync(other: second);
        await AssertHeldAsync(third);
        _store.CutOff.Clear();
        await Eventually.TrueAsync(() => cluster.Log.Has(1441, "taken it over"), "the former owner knows");
        await AssertHeldAsync(others);

        async Task AssertHeldAsync(params InProcessSiloHandle[] silos)
        {
            foreach (InProcessSiloHandle silo in silos)
            {
                await (await SourceOf(silo).GetAsync()).ExistsAsync("/", ReadMode.Linearizable).Soon();
                Assert.Single(await SourceOf(silo).CreateLock($"/locks/{silo.Name}").GetContendersAsync());
            }

            Assert.All(holds, hold => Assert.False(hold.HandleLostToken.IsCancellationRequested));
        }
    }

    [Fact]
    public async Task An_outage_is_waited_out_and_tokens_rise_across_zero_silos()
    {
        await using var cluster = new StoreCluster(_store);
        _store.IsAway = true;
        InProcessSiloHandle silo = await cluster.StartAsync();
        await SaysAsync(silo, "does not answer: No route to the store");
        _store.IsAway = false;
        await ServingAsync(silo);
        long before = await NextTokenAsync(silo);

        CoordClient client = await SourceOf(silo).GetAsync();
        _store.IsAway = true;
        Task write = client.CreateAsync("/during", new byte[] { 7 });
        await SaysAsync(silo, "does not answer");
        Assert.False(write.IsCompleted);
        _store.IsAway = false;
        await write.Soon();

        await cluster.StopAsync(silo);
        silo = await cluster.StartAsync();
        Assert.True(await NextTokenAsync(silo) > before);
        Assert.Equal([7], (await (await SourceOf(silo).GetAsync()).GetAsync("/during")).Data.ToArray());
    }

    internal static async Task<long> NextTokenAsync(InProcessSiloHandle silo)
    {
        await using CoordHandle hold = await SourceOf(silo).CreateLock("/token").AcquireAsync().Soon();
        return hold.FencingToken;
    }
}

/// <summary>Every kind of caller reaches the owner, also through a silo that is not the owner.</summary>
public sealed class StoreCallerTests
{
    [Fact]
    public async Task Grains_sockets_and_Orleans_clients_follow_the_owner()
    {
        var runs = new FeedRuns();
        await using var cluster = new StoreCluster(new SharedStore());
        cluster.Coord = static coord => coord.ClientPort = 0;
        cluster.Silo = silo => silo.AddCoordSingleton<FeedGrain>().Services.AddSingleton(runs);
        InProcessSiloHandle first = await cluster.StartAsync();
        await cluster.OwnerAsync();
        InProcessSiloHandle second = await cluster.StartAsync();
        IPEndPoint port = (await ServingAsync(second))!;
        var options = new CoordClientOptions { ConnectionString = $"{port}" };
        Patient(options);
        await using CoordClient socket = await CoordClient.ConnectAsync(options);
        await socket.CreateAsync("/mine", mode: CreateMode.Ephemeral);

        var grains = second.ServiceProvider.GetRequiredService<IGrainFactory>();
        IZnodeGrain znode = grains.GetGrain<IZnodeGrain>("/config");
        long created = (await znode.CreateAsync([1])).Stat.Czxid;
        await using IAsyncEnumerator<ZnodeChange> changes = znode.WatchAsync(since: created).GetAsyncEnumerator();
        await socket.SetAsync("/config", new byte[] { 2 });
        await changes.NextAsync();
        Assert.Equal(["/mine"], await grains.GetSession(socket.SessionId).GetEphemeralsAsync(10));
        await grains.GetGrain<IFeedGrain>(0).WriteAsync(new FeedState { Position = 7 });

        await cluster.StartAsync();
        await cluster.StopAsync(first);
        await cluster.OwnerAsync();
        await socket.SetAsync("/config", new byte[] { 3 });
        await changes.NextAsync();
        Assert.Equal([3], (await znode.GetAsync()).Data);
        Assert.Equal(["/mine"], await grains.GetSession(socket.SessionId).GetEphemeralsAsync(10));
        Assert.StartsWith("True 7", await grains.GetGrain<IFeedGrain>(0).ReadAsync(), StringComparison.Ordinal);

        await using CoordClient outside = (await cluster.ConnectClientAsync()).NewCoordClient(options);
        Assert.Equal(socket.SessionId, (await outside.ExistsAsync("/mine"))!.Value.EphemeralOwner);
    }

    [Fact]
    public async Task A_client_of_the_owners_port_gets_no_grace_and_keeps_its_session_at_the_next_owner()
    {
        await using var cluster = new StoreCluster(new SharedStore());
        cluster.Coord = static coord => coord.ClientPort = 0;
        InProcessSiloHandle first = await cluster.StartAsync();
        await cluster.OwnerAsync();
        InProcessSiloHandle second = await cluster.StartAsync();
        using var log = new CollectedLog();
        var options = new CoordClientOptions
        {
            ConnectionString = $"{await ServingAsync(first)}",
            DisconnectGrace = TimeSpan.FromSeconds(1),
            LoggerFactory = log,
        };
        Patient(options);
        await using CoordClient socket = await CoordClient.ConnectAsync(options);
        await socket.CreateAsync("/mine", mode: CreateMode.Ephemeral);
        Assert.Contains(
            log.Entries, static one => one.Text.StartsWith("DisconnectGrace has no effect", StringComparison.Ordinal));

        IPEndPoint next = (await ServingAsync(second))!;
        await cluster.StopAsync(first);
        socket.UpdateServers($"{next}");
        Assert.Equal(socket.SessionId, (await socket.SetAsync("/mine", new byte[] { 1 })).EphemeralOwner);
    }

    [Fact]
    public async Task A_full_tree_degrades_health_and_lets_a_lease_of_another_silo_pass()
    {
        await using var cluster = new StoreCluster(new SharedStore());
        cluster.Coord = static coord => coord.Settings["MaxTreeBytes"] = "1000000";
        await cluster.StartAsync();
        InProcessSiloHandle owner = await cluster.OwnerAsync();
        CoordClient client = await SourceOf(owner).GetAsync();
        for (int i = 0; await Record.ExceptionAsync(() => client.CreateAsync($"/{i}", new byte[50_000])) is null; i++)
        {
            Assert.True(i < 100, "the tree has a limit");
        }

        cluster.Silo = static silo => silo.UseCoordLeaseProvider();
        InProcessSiloHandle other = await cluster.StartAsync();
        await ServingAsync(other);
        AcquireLeaseResult[] leases = await other.ServiceProvider.GetRequiredService<ILeaseProvider>()
            .Acquire("queues", [new LeaseRequest("first", TimeSpan.FromHours(1))]);
        Assert.Equal(ResponseCode.OK, Assert.Single(leases).StatusCode);
        await Eventually.TrueAsync(
            () => new[] { owner, other }.All(static silo => HealthOf(silo).Status == HealthStatus.Degraded),
            "both silos report the full tree");
    }
}

/// <summary>The owner's process is well, but its replica is not.</summary>
public sealed class StoreHangTests
{
    [Fact]
    public async Task A_replica_that_takes_no_turns_is_replaced()
    {
        using var thaw = new ManualResetEventSlim();
        await using var cluster = new StoreCluster(new SharedStore());
        InProcessSiloHandle silo = await cluster.StartAsync();
        CoordHandle hold = await SourceOf(silo).CreateLock("/held").AcquireAsync().Soon();
        LocalReplica replica = silo.ServiceProvider.GetRequiredService<LocalReplicas>().Own;
        new Thread(() => replica.Frontend.Inspect(_ => thaw.Wait(Eventually.Patience))).Start();

        await Eventually.TrueAsync(() => cluster.Log.Has(1444, "stood still"), "the owner gives up");
        await StoreClusterTests.NextTokenAsync(silo);
        Assert.False(hold.HandleLostToken.IsCancellationRequested);
        thaw.Set();
    }
}
