using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Coord.Grains.Links;

/// <summary>The kinds of a silo's connections.</summary>
internal enum OrleansLink
{
    /// <summary>Those that other silos open.</summary>
    FromSilos,

    /// <summary>Those that this silo opens to others.</summary>
    ToSilos,

    /// <summary>Those that Orleans clients open.</summary>
    FromClients,
}

/// <summary>
/// Adds layers, such as TLS, to a silo's connections. The first layer lies next to the socket. Orleans 11 replaces the
/// options that this takes, so no other class of a silo uses them. Clients, which must not refer to Orleans' runtime,
/// have <c>OrleansClientConnections</c>.
/// </summary>
internal static class OrleansConnections
{
    /// <summary>Adds a layer after those that were added so far.</summary>
    public static void Add(IServiceCollection services, OrleansLink link, Action<IConnectionBuilder> layer) =>
        services.Configure(Adding(link, layer));

    /// <summary>Adds a layer before all others, those of the application too.</summary>
    public static void AddFirst(IServiceCollection services, OrleansLink link, Action<IConnectionBuilder> layer) =>
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<SiloConnectionOptions>>(
            new ConfigureOptions<SiloConnectionOptions>(Adding(link, layer))));

    /// <summary>Adds a layer after all others, those of the application too.</summary>
    public static void AddLast(IServiceCollection services, OrleansLink link, Action<IConnectionBuilder> layer) =>
        services.PostConfigure(Adding(link, layer));

    /// <summary>
    /// Replaces what opens the silo's sockets, and what accepts them. Each replacement gets the original.
    /// </summary>
    public static void WrapSockets(
        IServiceCollection services, Func<IServiceProvider, IConnectionFactory, IConnectionFactory> dialler,
        Func<IServiceProvider, IConnectionListenerFactory, IConnectionListenerFactory> listeners)
    {
        Wrap(services, dialler);
        Wrap(services, listeners);
    }

    // Orleans keeps the keys of these services to itself, but their descriptors have them.
    private static void Wrap<T>(IServiceCollection services, Func<IServiceProvider, T, T> wrap)
        where T : class
    {
        foreach (ServiceDescriptor own in services.Where(static one => one.ServiceType == typeof(T)).ToArray())
        {
            services.Remove(own);
            services.AddKeyedSingleton(
                own.ServiceKey, (all, key) => wrap(all, (T)own.KeyedImplementationFactory!(all, key)));
        }
    }

    private static Action<SiloConnectionOptions> Adding(OrleansLink link, Action<IConnectionBuilder> layer) =>
        link switch
        {
            OrleansLink.FromSilos => options => options.ConfigureSiloInboundConnection(layer),
            OrleansLink.ToSilos => options => options.ConfigureSiloOutboundConnection(layer),
            OrleansLink.FromClients => options => options.ConfigureGatewayInboundConnection(layer),
            _ => throw new ArgumentOutOfRangeException(nameof(link)),
        };
}
