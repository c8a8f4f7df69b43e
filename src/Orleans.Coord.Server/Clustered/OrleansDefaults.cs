using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Orleans' options in an application's silo. These are only defaults: whatever the application sets wins, before or
/// after our call, in code or in its configuration.
/// </summary>
internal static class OrleansDefaults
{
    private static readonly TimeSpan _probe = TimeSpan.FromSeconds(2);

    /// <summary>Declares a silo dead after about eight seconds, as the program does.</summary>
    public static void AddMembershipTimings(IServiceCollection services)
    {
        Add<ClusterMembershipOptions>(services, static options =>
        {
            options.ProbeTimeout = _probe;
            options.TableRefreshTimeout = TimeSpan.FromSeconds(5);
            options.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(5);
        });
        Add<ConnectionOptions>(services, static options => options.OpenConnectionTimeout = TimeSpan.FromSeconds(3));
        Add<SiloMessagingOptions>(
            services, static options => options.SystemResponseTimeout = TimeSpan.FromSeconds(5));

        // Orleans stretches a probe up to four times, unless it has a maximum. Ours would contradict the application's
        // own time-out or minimum, so it applies only if the application has left all three alone.
        services.PostConfigure<ClusterMembershipOptions>(static options =>
        {
            if (options.ProbeTimeout == _probe && options.MaxProbeTimeout == 4 * _probe
                && options.MinProbeTimeout <= _probe)
            {
                options.MaxProbeTimeout = _probe;
            }
        });
    }

    /// <summary>Options are configured in the order of registration, so this puts its action first.</summary>
    public static void Add<T>(IServiceCollection services, Action<T> configure)
        where T : class =>
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<T>>(
            new ConfigureNamedOptions<T>(Options.DefaultName, configure)));
}
