using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Connects only to the silos of this cluster. Orleans would connect to any address that a client's call names, and
/// would trust whoever listens there as a silo.
/// </summary>
/// <param name="sockets">Orleans' own way to connect.</param>
/// <param name="services">Has the membership, which itself depends on this class.</param>
internal sealed class SiloDialer(IConnectionFactory sockets, IServiceProvider services) : IConnectionFactory
{
    /// <summary>Puts this class in front of Orleans' sockets.</summary>
    public static void Use(IServiceCollection services)
    {
        ServiceDescriptor own = services.Single(static service => service.ServiceType == typeof(IConnectionFactory));
        services.Remove(own);
        services.AddKeyedSingleton<IConnectionFactory>(own.ServiceKey, (provider, key) =>
            new SiloDialer((IConnectionFactory)own.KeyedImplementationFactory!(provider, key), provider));
    }

    /// <summary>Where the living silos of this cluster listen for each other.</summary>
    public static IEnumerable<IPEndPoint> SiloPorts(IServiceProvider services) =>
        services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Where(static silo => silo.Status != SiloStatus.Dead).Select(static silo => silo.SiloAddress.Endpoint);

    public ValueTask<ConnectionContext> ConnectAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default) =>
        SiloPorts(services).Contains(endpoint)
            ? sockets.ConnectAsync(endpoint, cancellationToken)
            : ValueTask.FromException<ConnectionContext>(
                new ConnectionAbortedException($"No silo of this cluster listens on {endpoint}."));
}
