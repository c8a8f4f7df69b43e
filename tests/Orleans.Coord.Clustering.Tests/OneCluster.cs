using Microsoft.Extensions.DependencyInjection;
using Orleans.Hosting;
using Orleans.TestingHost;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>An Orleans cluster of two silos that keeps its reminders and its grains' states in znodes.</summary>
public sealed class OneCluster : IAsyncLifetime
{
    private CoordTestServer _server = null!;
    private InProcessTestCluster _cluster = null!;

    public IGrainFactory Grains => _cluster.Client;

    public IReminderTable Reminders => Services.GetRequiredService<IReminderTable>();

    private IServiceProvider Services => _cluster.Silos[0].ServiceProvider;

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync();
        var builder = new InProcessTestClusterBuilder(2);
        builder.ConfigureSilo((_, silo) => silo
            .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
            .UseCoordReminderService(coord => coord.ConnectionString = _server.ConnectionString)
            .AddCoordGrainStorageAsDefault(coord => coord.ConnectionString = _server.ConnectionString));
        _cluster = builder.Build();
        await _cluster.DeployAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await _server.DisposeAsync();
    }
}
