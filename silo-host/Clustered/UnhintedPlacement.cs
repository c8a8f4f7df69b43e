using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Ignores a caller's placement hint. With a hint, a client could fill the heap of another silo, which cannot hold that
/// client's calls back.
/// </summary>
/// <param name="director">Orleans' own placement.</param>
internal sealed class UnhintedPlacement(IPlacementDirector director) : IPlacementDirector
{
    /// <summary>Puts this class in front of the placements that prefer the silo of the caller.</summary>
    public static void Use(IServiceCollection services)
    {
        foreach (string strategy in (string[])[nameof(PreferLocalPlacement), "StatelessWorkerPlacement"])
        {
            ServiceDescriptor own = services.Single(service =>
                service.ServiceType == typeof(IPlacementDirector) && (service.ServiceKey as Type)?.Name == strategy);
            services.Remove(own);
            services.AddKeyedSingleton<IPlacementDirector>(own.ServiceKey, (provider, _) => new UnhintedPlacement(
                (IPlacementDirector)ActivatorUtilities.CreateInstance(provider, own.KeyedImplementationType!)));
        }
    }

    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        target.RequestContextData?.Remove(IPlacementDirector.PlacementHintKey);
        return director.OnAddActivation(strategy, target, context);
    }
}
