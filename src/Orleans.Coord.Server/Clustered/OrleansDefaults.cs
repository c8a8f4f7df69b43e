using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Networking.Shared;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Orleans' options in an application's silo. These are only defaults: whatever the application sets wins, before or
/// after our call, in code or in its configuration.
/// </summary>
internal static class OrleansDefaults
{
    /// <summary>Declares a silo dead after about eight seconds, as the program does.</summary>
    public static void AddMembershipTimings(IServiceCollection services)
    {
        Add<ClusterMembershipOptions>(services, MembershipTimings.Set);
        Add<ConnectionOptions>(services, MembershipTimings.Set);

        // This comes last, because the application may set the probes itself.
        services.PostConfigure<ClusterMembershipOptions>(static options =>
        {
            if (MembershipTimings.HasDefaultProbes(options))
            {
                MembershipTimings.LimitProbes(options);
            }
        });
    }

    /// <summary>Advertises the address and the ports of the settings, and listens where the machine can.</summary>
    public static void AddEndpoints(IServiceCollection services, CoordSettings settings)
    {
        var advertised = IPAddress.Parse(settings.SiloAddress);
        Add<EndpointOptions>(services, endpoints =>
        {
            endpoints.AdvertisedIPAddress = advertised;
            endpoints.SiloPort = settings.SiloPort == 0 ? FreePorts.Find() : settings.SiloPort;
            endpoints.GatewayPort = settings.GrainClientPort == 0 ? FreePorts.Find() : settings.GrainClientPort;
        });

        // This comes last, because the application may choose other ports.
        services.PostConfigure<EndpointOptions>(endpoints =>
        {
            IPAddress listening = ListenAddress.ForSilos(settings);
            if (advertised.Equals(endpoints.AdvertisedIPAddress) && !listening.Equals(advertised))
            {
                endpoints.SiloListeningEndpoint ??= new(listening, endpoints.SiloPort);
                endpoints.GatewayListeningEndpoint ??=
                    endpoints.GatewayPort == 0 ? null : new(listening, endpoints.GatewayPort);
            }
        });
    }

    /// <summary>Ends a dead client's connection after two minutes.</summary>
    public static void AddKeepAlive(IServiceCollection services) => Add<SocketConnectionOptions>(
        services, static options => (options.KeepAliveIntervalSeconds, options.KeepAliveRetryCount) = (10, 3));

    /// <summary>Options are configured in the order of registration, so this puts its action first.</summary>
    public static void Add<T>(IServiceCollection services, Action<T> configure)
        where T : class =>
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<T>>(
            new ConfigureNamedOptions<T>(Options.DefaultName, configure)));
}
