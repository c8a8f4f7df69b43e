using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Coord.Clustering;

namespace Application.Tests;

public sealed class NamelessGrain : SingletonGrain
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) => Task.CompletedTask;
}

/// <summary>Applications of one silo each, with a client of the same ensemble.</summary>
[SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync")]
public sealed class SingletonStartTests : IAsyncLifetime
{
    private readonly OwnCluster _silos = new();
    private readonly Witness _witness = new();
    private CoordTestServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await CoordTestServer.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _silos.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_class_without_a_grain_type_is_refused_with_the_name_that_keeps_its_state() => Assert.Contains(
        "[GrainType(\"nameless\")]",
        (await Assert.ThrowsAsync<InvalidOperationException>(
            () => StartAsync(static silo => silo.AddCoordSingleton<NamelessGrain>()))).Message,
        StringComparison.Ordinal);

    [Fact]
    public async Task Another_application_with_the_same_name_is_refused_unless_it_shares_the_work()
    {
        IHost shop = await StartAsAsync("Shop");
        await _witness.SharesAsync(1);

        // On a busy machine the answer may come after the start, and stops the application then.
        Exception? refusal = await Record.ExceptionAsync(() => StartAsAsync("Billing"));
        await Eventually.TrueAsync(() => refusal is not null || _silos.Log.Count(651) > 0, "it is refused");
        Assert.Matches("'Shop'.*'Billing'.*Application", $"{refusal}{string.Concat(_silos.Log.Lines)}");

        await StartAsAsync("Shop");
        await _silos.StopAsync(shop);
        await Eventually.TrueAsync(() => _witness.Runs == 2, "the application that shares it takes over");

        Task<IHost> StartAsAsync(string application) =>
            StartAsync(silo => silo.AddCoordSingleton<PollerGrain>("0", options => options.Application = application));
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("default")]
    public async Task An_application_is_known_by_its_service_id_or_else_by_its_program(string service)
    {
        IHost host = await StartAsync(silo => silo.AddCoordSingleton<PollerGrain>().Services
            .PostConfigure<ClusterOptions>(options => options.ServiceId = service));
        await _witness.SharesAsync(1);
        ZnodeData record = await host.Services.GetRequiredService<CoordDataSource>().Current
            .GetAsync($"/orleans/{service}/singletons/classes/poller");
        Assert.Equal(service == "shop" ? service : AppDomain.CurrentDomain.FriendlyName, record.GetText());
    }

    [Fact]
    public async Task Until_the_application_has_started_only_a_call_makes_a_singleton_work()
    {
        var slow = new SlowStart();
        IHost host = _silos.Build(silo => Configure(silo).AddCoordSingleton<PollerGrain>("called")
            .AddCoordSingleton<PollerGrain>("idle").Services.AddSingleton<IHostedService>(slow));
        Task started = host.StartAsync();
        await slow.HasBegun.Task.Soon();
        IPollerGrain called = host.Services.GetRequiredService<IGrainFactory>().GetGrain<IPollerGrain>("called");
        for (int calls = 1; calls <= 20; calls++)
        {
            Assert.Equal(calls, await called.AddAsync());
        }

        Assert.Equal(["called"], _witness.Working.Keys);
        slow.MayEnd.SetResult();
        await started.Soon();
        await _witness.SharesAsync(2);
        Assert.Equal(2, _witness.Runs);
    }

    [Fact]
    public async Task A_login_protects_the_states_and_the_keys()
    {
        IHost host = await StartAsync(silo => silo.AddCoordSingletonByKey<PollerGrain>().Services.AddSingleton(
            _ => _server.CreateDataSource(static options => options.Auth.Add(CoordAuth.Digest("shop", "secret")))));
        await host.Services.GetRequiredService<CoordSingletonKeys>().AddAsync(PollerGrain.Name, "ann");
        await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IPollerGrain>("ann").AddAsync();

        await using CoordClient stranger = await _server.ConnectAsync(TwoSilos.Patient);
        const string Root = "/orleans/dev/singletons";
        await RefusedAsync(stranger.SetAsync($"{Root}/poller%2Fann", "{}"u8.ToArray()));
        await RefusedAsync(stranger.CreateAsync($"{Root}/poller%2Fbob"));
        await RefusedAsync(stranger.DeleteAsync($"{Root}/classes/poller/keys/ann"));

        // A lock that is asked for during its key's removal leaves such a znode.
        CoordClient own = await host.Services.GetRequiredService<CoordDataSource>().GetAsync();
        await own.CreateAsync($"{Root}/poller%2Fcid", mode: CreateMode.Container);
        await host.Services.GetRequiredService<CoordSingletonKeys>().AddAsync(PollerGrain.Name, "cid");
        await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IPollerGrain>("cid").AddAsync();
        await RefusedAsync(stranger.SetAsync($"{Root}/poller%2Fcid", "{}"u8.ToArray()));

        // An operator's own list stays, also if it lets the silo change no ACL.
        Acl[] chosen =
            [new(Permissions.All & ~Permissions.Admin, "auth", ""), new(Permissions.Read, "world", "anyone")];
        await own.CreateAsync($"{Root}/poller%2Fdee", acl: chosen);
        await host.Services.GetRequiredService<CoordSingletonKeys>().AddAsync(PollerGrain.Name, "dee");
        await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IPollerGrain>("dee").AddAsync();
        Assert.False((await stranger.GetAsync($"{Root}/poller%2Fdee")).Data.IsEmpty);

        static async Task RefusedAsync(Task write) =>
            Assert.Equal(CoordErrorCode.NoAuth, (await Assert.ThrowsAsync<CoordException>(() => write)).Code);
    }

    private ISiloBuilder Configure(ISiloBuilder silo)
    {
        silo.Services.AddSingleton(_witness).AddSingleton(_ => _server.CreateDataSource(TwoSilos.Patient));
        return silo.UseLocalhostClustering(OwnCluster.FreePort(), 0, clusterId: $"cluster-{Guid.NewGuid():N}");
    }

    private Task<IHost> StartAsync(Action<ISiloBuilder> add) => _silos.StartAsync(silo => add(Configure(silo)));

    private sealed class SlowStart : IHostedLifecycleService
    {
        public TaskCompletionSource HasBegun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource MayEnd { get; } = new();

        public Task StartedAsync(CancellationToken cancellationToken)
        {
            HasBegun.SetResult();
            return MayEnd.Task;
        }

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
