using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Jute;
using Orleans.LeaseProviders;

namespace Orleans.Hosting;

/// <summary>
/// Gives a silo singleton grains and leases. Both use the application's <c>CoordDataSource</c>, from
/// <c>UseCoordCluster</c> or <c>AddCoordClient</c>.
/// </summary>
public static class CoordRecipeExtensions
{
    /// <summary>Keeps a grain active and at work, on one silo at a time. Call it in every silo.</summary>
    /// <typeparam name="TGrain">The grain's class, which has a <c>[GrainType]</c>.</typeparam>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="key">The grain's key. With the default, callers reach it as <c>GetGrain&lt;T&gt;(0)</c> or
    /// <c>GetGrain&lt;T&gt;("0")</c>. Each key is a singleton of its own.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static ISiloBuilder AddCoordSingleton<TGrain>(
        this ISiloBuilder silo, string key = "0", Action<CoordSingletonOptions>? configure = null)
        where TGrain : SingletonGrain
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(key);
        return Add(silo, typeof(TGrain), key, configure);
    }

    /// <summary>
    /// Keeps a grain active and at work for each key that is added with <see cref="CoordSingletonKeys"/>. The keys are
    /// spread over the silos that call this.
    /// </summary>
    /// <typeparam name="TGrain">The grains' class, which has a <c>[GrainType]</c>.</typeparam>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static ISiloBuilder AddCoordSingletonByKey<TGrain>(
        this ISiloBuilder silo, Action<CoordSingletonOptions>? configure = null)
        where TGrain : SingletonGrain =>
        Add(silo, typeof(TGrain), key: null, configure);

    /// <summary>
    /// Adds <see cref="CoordSingletonKeys"/> to an Orleans client, or to any other silo, and lets its
    /// <see cref="CoordSingletons"/> find the singleton grains.
    /// </summary>
    /// <param name="services">The application's services.</param>
    public static IServiceCollection AddCoordSingletonKeys(this IServiceCollection services)
    {
        services.TryAddSingleton(static provider => new CoordSingletonKeys(
            provider.GetApplicationSource(nameof(CoordSingletonKeys)), ServiceIdIn(provider), provider));
        services.TryAddSingleton(static provider => SingletonPaths.Of(ServiceIdIn(provider)));
        return services.AddCoordWork();

        static string ServiceIdIn(IServiceProvider provider) =>
            provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
    }

    /// <summary>
    /// Adds Orleans' <see cref="ILeaseProvider"/>, for instance for a stream provider's
    /// <c>UseLeaseBasedQueueBalancer</c>. The leases are below <c>/orleans/SERVICE/leases</c>.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    public static ISiloBuilder UseCoordLeaseProvider(this ISiloBuilder silo)
    {
        ArgumentNullException.ThrowIfNull(silo);
        silo.Services.AddSingleton<ILeaseProvider>(static provider => new ZnodeLeaseProvider(
            // Streams stop if their leases cannot be renewed, so these pass a full tree.
            provider.GetApplicationSource(nameof(UseCoordLeaseProvider)).UsingReserve(ReserveLevel.Directory),
            $"{provider.GetServiceRoot()}/leases",
            provider.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString()));
        return silo;
    }

    private static ISiloBuilder Add(
        ISiloBuilder silo, Type grain, string? key, Action<CoordSingletonOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(silo);
        var options = new CoordSingletonOptions();
        configure?.Invoke(options);
        silo.Services.AddSingleton(new AddedSingleton(grain, key, options.Application));
        silo.Services.AddCoordSingletonKeys().TryAddSingleton<SingletonKeeper>();
        silo.Services.TryAddEnumerable(ServiceDescriptor.Singleton<ISingletonHosts, SingletonKeeper>(
            static provider => provider.GetRequiredService<SingletonKeeper>()));
        silo.Services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, SingletonKeeper>(
                static provider => provider.GetRequiredService<SingletonKeeper>()));
        return silo;
    }
}
