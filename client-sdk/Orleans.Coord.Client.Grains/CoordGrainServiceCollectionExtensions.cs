using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Clustering;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Sessions through grains: the same client, with Orleans in place of the socket.</summary>
public static class CoordGrainServiceCollectionExtensions
{
    /// <summary>
    /// Adds a <see cref="CoordDataSource"/> whose sessions run through the Orleans client or silo of these services.
    /// Inject it, and take the current client from it for each piece of work. The first use begins a session.
    /// You can also inject <see cref="CoordNamespaces"/>.
    /// </summary>
    /// <param name="services">The services of an Orleans client or silo.</param>
    /// <param name="configure">Sets options, after those of earlier calls and of
    /// <c>Configure&lt;CoordClientOptions&gt;</c>. Options that name servers have no effect.</param>
    public static IServiceCollection AddCoordGrainClient(
        this IServiceCollection services, Action<CoordClientOptions>? configure = null)
    {
        if (configure is not null)
        {
            services.AddSingleton(new GrainClientSetup(configure));
        }

        if (!services.Any(static service => service.ServiceType == typeof(GatewayConnections)))
        {
            services.AddSingleton<GatewayConnections>();
            OrleansClientConnections.AddLast<GatewayConnections>(
                services, static (gateways, connection) => gateways.WatchOutbound(connection));
        }

        services.TryAddSingleton<CarriedSessions>();
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<IClusterClientLifecycle>, CarriedSessions>(
                static provider => provider.GetRequiredService<CarriedSessions>()));
        services.TryAddSingleton(static provider =>
        {
            CoordClientOptions options = GrainClientSetup.OptionsOf(provider);
            options.Owner = provider.GetService<ISessionOwner>();
            var source = new CoordDataSource(
                GrainConnection.Through(provider.GetRequiredService<IGrainFactory>(), options, provider));
            provider.GetRequiredService<CarriedSessions>().Add(source.LeaveAsync);
            return source;
        });
        services.AddCoordNamespaces();
        return services;
    }
}
