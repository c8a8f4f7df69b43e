using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Clustering;

/// <summary>What silos and clients need to keep something in an ensemble: sessions and paths.</summary>
internal static class EnsembleServices
{
    // How long to wait for a connection. Operations have limits of their own.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    /// <summary>Adds a data source of its own, whatever other sessions the application has.</summary>
    public static void AddEnsembleSession(
        this IServiceCollection services, object key, Action<IServiceProvider, CoordClientOptions> configure) =>
        services.AddKeyedSingleton(key, (provider, _) =>
        {
            var options = new CoordClientOptions { ConnectTimeout = _patience };
            configure(provider, options);
            options.LoggerFactory ??= provider.GetService<ILoggerFactory>();
            return new CoordDataSource(options);
        });

    /// <summary>Does the same for an application's data, which get <see cref="StateAccess.AclOfStates"/>.</summary>
    public static void AddOwnersSession(
        this IServiceCollection services, object key, Action<IServiceProvider, CoordClientOptions> configure) =>
        services.AddEnsembleSession(key, (provider, options) =>
        {
            configure(provider, options);
            options.DefaultAcl = options.AclOfStates();
        });

    /// <summary>The application's own data source.</summary>
    /// <exception cref="InvalidOperationException">It has none.</exception>
    public static CoordDataSource GetApplicationSource(this IServiceProvider provider, string user) =>
        provider.GetService<CoordDataSource>() ?? throw new InvalidOperationException(
            $"{user} needs a CoordDataSource. Call UseCoordCluster, or services.AddCoordClient.");

    /// <summary>The root of everything that ends with the cluster.</summary>
    public static string GetClusterRoot(this IServiceProvider provider) =>
        "/orleans/" + provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId;

    /// <summary>The root of everything that the service's next cluster takes over.</summary>
    public static string GetServiceRoot(this IServiceProvider provider) =>
        "/orleans/" + provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
}
