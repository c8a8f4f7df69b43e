using Microsoft.Extensions.ServiceDiscovery;
using Orleans.Coord.ServiceDiscovery;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds Orleans.Coord as a source of endpoints to .NET's service discovery.</summary>
public static class CoordServiceDiscoveryExtensions
{
    /// <summary>
    /// Finds services that are registered in a <see cref="Orleans.Coord.Recipes.CoordServiceDirectory"/> by their
    /// names: <c>http://orders</c> goes to the instances of <c>orders</c>. Changes take effect at once. Needs
    /// <c>AddCoordClient</c>, or another <see cref="CoordDataSource"/> among the services, and
    /// <c>AddServiceDiscovery</c> or <c>AddServiceDiscoveryCore</c>. While the server has no room for watches, the
    /// provider reads the instances once a second.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="path">The directory's path.</param>
    public static IServiceCollection AddCoordServiceEndpointProvider(
        this IServiceCollection services, string path = "/services")
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.AddSingleton<IServiceEndpointProviderFactory>(
            provider => new CoordEndpointProviderFactory(provider.GetRequiredService<CoordDataSource>(), path));
    }
}
