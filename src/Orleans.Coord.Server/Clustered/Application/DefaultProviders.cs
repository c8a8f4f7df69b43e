using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Providers;
using Orleans.Storage;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Gives an application's silo grain storage, reminders and a grain directory in a tree, unless it has its own.
/// </summary>
/// <param name="connect">Makes a client's options lead to the tree.</param>
internal sealed class DefaultProviders(Action<CoordClientOptions> connect)
{
    // A provider asks for its session when it is created. So these also notice one that the application has wrapped.
    private volatile bool _hasStates;
    private volatile bool _hasReminders;

    public void AddTo(ISiloBuilder silo, CoordClusterProviders wanted)
    {
        IServiceCollection services = silo.Services;
        if (wanted.HasFlag(CoordClusterProviders.Reminders))
        {
            silo.AddReminders();
        }

        int before = services.Count;
        if (wanted.HasFlag(CoordClusterProviders.Reminders))
        {
            silo.UseCoordReminderService(connect + (_ => _hasReminders = true));
        }

        if (wanted.HasFlag(CoordClusterProviders.GrainStorage))
        {
            silo.AddCoordGrainStorageAsDefault(connect + (_ => _hasStates = true));
        }

        if (wanted.HasFlag(CoordClusterProviders.GrainDirectory))
        {
            silo.UseCoordGrainDirectoryAsDefault(connect);
        }

        // The last registration of a service wins, so ours go first. Orleans has added a participant that finds the
        // directory by its name. Ours needs none, and the application's would be started twice.
        for (int added = services.Count - before; added > 0; added--)
        {
            ServiceDescriptor ours = services[^1];
            services.RemoveAt(services.Count - 1);
            if (ours.ServiceType != typeof(ILifecycleParticipant<ISiloLifecycle>))
            {
                services.Insert(0, ours);
            }
        }
    }

    /// <summary>
    /// Throws if the application has a store of its own. Its providers keep everything under the service id, and ours
    /// differs from Orleans' default.
    /// </summary>
    /// <param name="registered">The silo's registrations.</param>
    /// <param name="services">The silo's services.</param>
    /// <param name="serviceId">Our default, which the application has not replaced.</param>
    /// <exception cref="CoordServerException">The application must name its service id.</exception>
    public void RefuseOwnStore(IServiceCollection registered, IServiceProvider services, string serviceId)
    {
        string? own = registered.Where(static one => one.IsKeyedService && one.ServiceType == typeof(IGrainStorage))
            .Select(static one => one.ServiceKey).OfType<string>()
            .Where(name => services.GetKeyedService<IGrainStorage>(name) is not MemoryGrainStorage
                && !(name == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME && _hasStates))
            .Select(static name => $"the grain storage '{name}'").FirstOrDefault();
        // Orleans does not publish the type of its reminders in memory.
        if (services.GetService<IReminderTable>()?.GetType().Name is not (null or "InMemoryReminderTable")
            && !_hasReminders)
        {
            own ??= "its reminders";
        }

        if (own is not null)
        {
            throw new CoordServerException(
                $"The application keeps {own} in a store of its own, but names no ServiceId. Under another id than "
                + "before, the store would seem empty. Set ClusterOptions.ServiceId or Orleans:ServiceId: to 'default' "
                + $"if the data are from before UseCoordCluster, or to '{serviceId}' if it has run with that call.");
        }
    }

    /// <summary>Which of the two that keep data in the tree the silo uses.</summary>
    public CoordClusterProviders UsedBy(IServiceProvider services)
    {
        _ = (services.GetService<IGrainStorage>(), services.GetService<IReminderTable>());
        return (_hasStates ? CoordClusterProviders.GrainStorage : CoordClusterProviders.None)
            | (_hasReminders ? CoordClusterProviders.Reminders : CoordClusterProviders.None);
    }
}
