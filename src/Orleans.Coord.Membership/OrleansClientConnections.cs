using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Orleans.Coord.Grains.Clustering;

/// <summary>
/// Adds layers to an Orleans client's connections, as <c>OrleansConnections</c> does to those of a silo.
/// </summary>
internal static class OrleansClientConnections
{
    /// <summary>Adds a layer after those that were added so far.</summary>
    public static void Add(IServiceCollection services, Action<IConnectionBuilder> layer) =>
        services.Configure<ClientConnectionOptions>(options => options.ConfigureConnection(layer));

    /// <summary>Adds a layer after all others, those of the application too.</summary>
    public static void AddLast<TService>(IServiceCollection services, Action<TService, IConnectionBuilder> layer)
        where TService : class =>
        services.AddOptions<ClientConnectionOptions>().PostConfigure<TService>(
            (options, service) => options.ConfigureConnection(connection => layer(service, connection)));
}
