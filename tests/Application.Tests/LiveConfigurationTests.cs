using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Coord.Testing;

namespace Application.Tests;

/// <summary>Configuration that is read with the application's own data source.</summary>
public sealed class LiveConfigurationTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-live-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_silo_that_is_its_own_server_starts_cold_and_later_services_have_the_values()
    {
        var store = new SharedStore();
        using (IHost first = Silo(store))
        {
            await first.StartAsync().Soon();
            await first.Services.GetRequiredService<CoordDataSource>().CreateValue("/config/Shop/Limit")
                .SetAsync("7"u8.ToArray());
            await Eventually.TrueAsync(() => first.Services.GetRequiredService<Shop>().Limit == 7, "it has changed");
            await first.StopAsync().Soon();
        }

        using IHost again = Silo(store);
        await again.StartAsync().Soon();
        Assert.Equal(7, again.Services.GetRequiredService<Shop>().LimitAtStart);
        await again.StopAsync().Soon();
    }

    [Fact]
    public async Task With_servers_outside_a_constructor_has_the_values_wherever_its_service_was_added()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        await new CoordValue(client, "/config/Shop/Limit").SetAsync("5"u8.ToArray());
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = ["--Shop:Limit=100"] });
        AddWorker<Hasty>(builder.Services);
        builder.Services.AddCoordClient(options => options.ConnectionString = server.ConnectionString);
        builder.AddCoordConfiguration("/config");
        using IHost host = WithShop(builder);
        await host.StartAsync().Soon();
        Assert.Equal(5, host.Services.GetRequiredService<Hasty>().Limit);
        await host.StopAsync().Soon();
    }

    [Fact]
    public async Task With_its_own_silo_the_start_refuses_options_that_a_constructor_has_read_without_their_znode()
    {
        var store = new SharedStore();
        using (IHost first = Silo(store, AddWorker<Hasty>))
        {
            await first.StartAsync().Soon();
            await first.Services.GetRequiredService<CoordDataSource>().CreateValue("/config/Shop/Limit")
                .SetAsync("5"u8.ToArray());
            await first.StopAsync().Soon();
        }

        using (IHost hasty = Silo(store, AddWorker<Hasty>))
        {
            Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => hasty.StartAsync().Soon());
            Assert.Matches("IOptions<ShopOptions> was read before.* /config/Shop/Limit", refusal.Message);
            await hasty.StopAsync().Soon();
        }

        // The validation at the start binds early too, but into the monitor.
        using IHost patient = Silo(
            store, static all => AddWorker<Patient>(all.AddOptions<ShopOptions>().ValidateOnStart().Services));
        await patient.StartAsync().Soon();
        Assert.Equal(5, patient.Services.GetRequiredService<Patient>().Limit);
        await patient.StopAsync().Soon();
    }

    [Fact]
    public async Task Without_a_server_the_host_starts_from_the_file_or_says_why_it_cannot()
    {
        string file = Path.Combine(_folder.FullName, "config.json");
        using (IHost host = WithoutServer(file))
        {
            Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());
            Assert.Contains("/config could not be read", refusal.Message, StringComparison.Ordinal);
        }

        await File.WriteAllTextAsync(file, """{"Shop:Limit":"3"}""");
        using IHost cached = WithoutServer(file);
        await cached.StartAsync().Soon();
        Assert.Equal(3, cached.Services.GetRequiredService<Shop>().LimitAtStart);
        await cached.StopAsync().Soon();
    }

    [Fact]
    public void It_cannot_come_before_the_client() => Assert.Contains(
        "after AddCoordClient",
        Assert.Throws<InvalidOperationException>(
            () => Host.CreateEmptyApplicationBuilder(new()).AddCoordConfiguration("/config")).Message,
        StringComparison.Ordinal);

    private static void AddWorker<T>(IServiceCollection services) where T : class, IHostedService =>
        services.AddSingleton<T>().AddHostedService(static all => all.GetRequiredService<T>());

    private static IHost Silo(SharedStore store, Action<IServiceCollection>? more = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(OwnCluster.FreePort(), OwnCluster.FreePort());
            silo.Services.AddKeyedSingleton("log", (services, _) => store.For(services));
            silo.Services.AddSingleton(static services => (ILifecycleParticipant<ISiloLifecycle>)services
                .GetRequiredKeyedService<Orleans.Storage.IGrainStorage>("log"));
            silo.Services.AddCoordGrainClient(StoreCluster.Patient);
            silo.AddCoord(static coord => (coord.GrainStorage, coord.TickTime) = ("log", Eventually.Patience / 10));
        });
        builder.AddCoordConfiguration("/config");
        more?.Invoke(builder.Services);
        return WithShop(builder);
    }

    private static IHost WithoutServer(string file)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCoordClient(static options =>
            options.ConnectCallback = static _ => throw new IOException("No server runs"));
        builder.AddCoordConfiguration("/config", file, startTimeout: TimeSpan.FromMilliseconds(50));
        return WithShop(builder);
    }

    private static IHost WithShop(HostApplicationBuilder builder)
    {
        AddWorker<Shop>(builder.Services.Configure<ShopOptions>(builder.Configuration.GetSection("Shop")));
        return builder.Build();
    }

    private sealed class ShopOptions
    {
        public int Limit { get; set; }
    }

    private sealed class Hasty(IOptions<ShopOptions> options) : BackgroundService
    {
        public int Limit { get; } = options.Value.Limit;

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }

    private sealed class Patient(IOptions<ShopOptions> options) : BackgroundService
    {
        public int Limit => options.Value.Limit;

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }

    private sealed class Shop(IOptionsMonitor<ShopOptions> options) : IHostedService
    {
        // The first read binds the options before the configuration has any values.
        public int LimitAtStart { get; private set; } = options.CurrentValue.Limit;

        public int Limit => options.CurrentValue.Limit;

        public Task StartAsync(CancellationToken cancellationToken)
        {
            LimitAtStart = Limit;
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
