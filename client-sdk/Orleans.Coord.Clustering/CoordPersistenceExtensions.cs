using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Coord.Client;
using Orleans.Coord.Clustering;
using Orleans.Providers;
using Orleans.Runtime.Hosting;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace Orleans.Hosting;

/// <summary>Keeps reminders and small grain states of any Orleans application in Orleans.Coord or ZooKeeper.</summary>
public static class CoordPersistenceExtensions
{
    /// <summary>
    /// Keeps reminders in an ensemble, below <c>/orleans/SERVICE/reminders</c>. They outlive the cluster.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="configure">Sets the servers, and other options of the client.</param>
    public static ISiloBuilder UseCoordReminderService(this ISiloBuilder silo, Action<CoordClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return silo.UseCoordReminderService((_, options) => configure(options));
    }

    internal static ISiloBuilder UseCoordReminderService(
        this ISiloBuilder silo, Action<IServiceProvider, CoordClientOptions> configure)
    {
        silo.AddReminders();
        silo.Services.AddOwnersSession(typeof(ZnodeReminderTable), configure);
        silo.Services.AddSingleton<IReminderTable>(provider => new ZnodeReminderTable(
            provider.GetRequiredKeyedService<CoordDataSource>(typeof(ZnodeReminderTable)),
            $"{provider.GetServiceRoot()}/reminders"));
        return silo;
    }

    /// <summary>
    /// Keeps the states of all grains in an ensemble, except for those whose attribute names another storage; see
    /// <see cref="AddCoordGrainStorage(ISiloBuilder, string, Action{CoordClientOptions})"/>.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="configure">Sets the servers, and other options of the client.</param>
    public static ISiloBuilder AddCoordGrainStorageAsDefault(
        this ISiloBuilder silo, Action<CoordClientOptions> configure) =>
        silo.AddCoordGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>
    /// Keeps small states of grains in an ensemble, below <c>/orleans/SERVICE/storage/NAME</c>: settings, owners,
    /// positions. Every member holds all of them in memory, and each may have up to a megabyte. Reads see every write
    /// that was acknowledged before. A cleared state leaves a small znode behind, unless you set
    /// <see cref="CoordGrainStorageOptions.DeleteStateOnClear"/>.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="name">The storage's name, which the attributes of states contain. It may have any
    /// characters.</param>
    /// <param name="configure">Sets the servers, and other options of the client.</param>
    public static ISiloBuilder AddCoordGrainStorage(
        this ISiloBuilder silo, string name, Action<CoordClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return silo.AddCoordGrainStorage(name, (_, options) => configure(options));
    }

    internal static ISiloBuilder AddCoordGrainStorage(
        this ISiloBuilder silo, string name, Action<IServiceProvider, CoordClientOptions> configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        silo.Services.AddOwnersSession((typeof(ZnodeGrainStorage), name), configure);
        silo.Services.AddGrainStorage(name, (provider, key) => new ZnodeGrainStorage(
            provider.GetRequiredKeyedService<CoordDataSource>((typeof(ZnodeGrainStorage), key)),
            $"{provider.GetServiceRoot()}/storage/{Uri.EscapeDataString(key)}",
            provider.GetKeyedService<IGrainStorageSerializer>(key)
                ?? provider.GetRequiredService<IGrainStorageSerializer>(),
            provider.GetRequiredService<IActivatorProvider>(),
            provider.GetRequiredService<IOptions<CoordGrainStorageOptions>>().Value.DeleteStateOnClear));
        silo.Services.AddTransient<IConfigurationValidator>(provider => new StorageValidator(provider, name));
        return silo;
    }

    // Orleans creates a storage only for the first grain that uses it, but wrong options should stop the start.
    private sealed class StorageValidator(IServiceProvider services, string name) : IConfigurationValidator
    {
        public void ValidateConfiguration() => services.GetRequiredKeyedService<IGrainStorage>(name);
    }
}
