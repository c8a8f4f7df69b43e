using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Composition;
using Orleans.Storage;

namespace Orleans.Coord.Server.Owner;

/// <summary>What a silo whose log is in a store adds to Orleans, be it the program's or an application's.</summary>
internal static class StoreServices
{
    /// <param name="silo">The silo under construction.</param>
    /// <param name="name">The grain storage provider that has the log.</param>
    /// <param name="settings">Checked settings.</param>
    /// <param name="loggersOf">Finds the silo's loggers.</param>
    public static void Add(
        ISiloBuilder silo, string name, CoordSettings settings, Func<IServiceProvider, ILoggerFactory> loggersOf)
    {
        SnapshotImport.RequireFile(settings);
        silo.AddPlacementDirector<AddressedPlacement, OwnerPlacementDirector>();
        var start = new ProviderStart();
        start.TakeOver(silo.Services, name);
        RecordSerializer.Register(silo.Services, name);

        // A fail-over or a full pool of 15 s then costs no lock.
        silo.Services
            .AddSingleton(new GrainClientSetup(
                static options => options.SessionTimeout = TimeSpan.FromSeconds(30), IsDefault: true))
            // The admin port is the silo's. It passes requests on to the replica while this silo owns the log.
            .AddSingleton(services => new OwnerSilo(
                settings with { AdminPort = 0 }, services.GetRequiredService<SiloOrleans>().Memory, services,
                loggersOf(services)))
            .AddSingleton<IOwnerSilo>(static services => services.GetRequiredService<OwnerSilo>())
            .AddSingleton(static services => OwnerFacts.Of(services.GetService<OwnerSilo>))
            .AddSingleton(services =>
                FindStore(services, name, settings, start, loggersOf(services).CreateLogger(OwnerLog.Category)));

        // A wrong name fails the silo's start. From here on, grains find a replica to wait for.
        StartStep.Add(silo, ServiceLifecycleStage.RuntimeInitialize, (services, _) =>
        {
            services.GetRequiredService<ApplicationStore>();
            services.GetRequiredService<OwnerSilo>();
            return settings.TemporaryData || !DeployedFolder.IsDeployed(services)
                ? Task.CompletedTask
                : RedisPersistence.RequireAsync(services, name);
        });
    }

    private static ApplicationStore FindStore(
        IServiceProvider services, string name, CoordSettings settings, ProviderStart start, ILogger logger)
    {
        IGrainStorage storage = services.GetKeyedService<IGrainStorage>(name) ?? throw new CoordServerException(
            $"CoordSiloOptions.GrainStorage is '{name}', but the silo has no grain storage of that name. Add one, for "
            + $"instance with AddAdoNetGrainStorage(\"{name}\", ...). The default one is called 'Default'.");
        if (storage is MemoryGrainStorage && !settings.TemporaryData)
        {
            throw new CoordServerException(
                $"The grain storage '{name}' is in the silos' memory, so the tree would be lost when a silo stops. "
                + "Name a durable store. For development, set CoordSiloOptions.InMemory.");
        }

        string serviceId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        return new ApplicationStore(storage, start, name, serviceId, logger);
    }
}
