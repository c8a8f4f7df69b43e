using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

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

    private static IHost Silo(SharedStore store)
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
        builder.Services.Configure<ShopOptions>(builder.Configuration.GetSection("Shop"))
            .AddSingleton<Shop>().AddHostedService(static services => services.GetRequiredService<Shop>());
        return builder.Build();
    }

    private sealed class ShopOptions
    {
        public int Limit { get; set; }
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
