using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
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
    /// <typeparam name="TGrain">The grain's class.</typeparam>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="key">The grain's key. With the default, callers reach it as <c>GetGrain&lt;T&gt;(0)</c> or
    /// <c>GetGrain&lt;T&gt;("0")</c>. Each key is a singleton of its own.</param>
    public static ISiloBuilder AddCoordSingleton<TGrain>(this ISiloBuilder silo, string key = "0")
        where TGrain : SingletonGrain
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentException.ThrowIfNullOrWhiteSpace(key);
        silo.Services.AddSingleton(new AddedSingleton(typeof(TGrain), key));
        silo.Services.TryAddSingleton<SingletonKeeper>();
        silo.Services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, SingletonKeeper>(
                static provider => provider.GetRequiredService<SingletonKeeper>()));
        return silo;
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
}
