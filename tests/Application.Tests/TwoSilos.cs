using Orleans.Configuration;
using Orleans.TestingHost;

namespace Application.Tests;

/// <summary>Two silos that keep their grains' states in an outside ensemble, and have a client of it.</summary>
public class TwoSilos : IAsyncLifetime
{
    public CoordTestServer Server { get; private set; } = null!;

    public InProcessTestCluster Cluster { get; private set; } = null!;

    public static void Patient(CoordClientOptions options) => options.SessionTimeout = TimeSpan.FromSeconds(40);

    public virtual async ValueTask InitializeAsync()
    {
        Server = await CoordTestServer.StartAsync();
        var builder = new InProcessTestClusterBuilder(2);
        builder.ConfigureSilo((_, silo) =>
        {
            silo.Services.AddSingleton(_ => Server.CreateDataSource(Patient));
            silo.Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Eventually.Patience);
            silo.AddCoordGrainStorageAsDefault(coord => coord.ConnectionString = Server.ConnectionString);
            Configure(silo);
        });
        builder.ConfigureClient(static client =>
            client.Configure<ClientMessagingOptions>(static options => options.ResponseTimeout = Eventually.Patience));
        Cluster = builder.Build();
        await Cluster.DeployAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        await Server.DisposeAsync();
    }

    protected virtual void Configure(ISiloBuilder silo)
    {
    }
}
