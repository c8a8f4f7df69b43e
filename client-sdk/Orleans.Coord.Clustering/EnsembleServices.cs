using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client;

namespace Orleans.Coord.Clustering;

/// <summary>What silos and clients need to keep something in an ensemble: sessions and paths.</summary>
internal static class EnsembleServices
{
    // How long to wait for a connection. Operations have limits of their own.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    private static readonly Acl[] _ownersOnly = [new(Permissions.All, "auth", "")];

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

    /// <summary>
    /// Does the same for an application's data. With a login, what it creates belongs to that identity, unless the
    /// options have an access control list of their own.
    /// </summary>
    public static void AddOwnersSession(
        this IServiceCollection services, object key, Action<IServiceProvider, CoordClientOptions> configure) =>
        services.AddEnsembleSession(key, (provider, options) =>
        {
            IReadOnlyList<Acl> open = options.DefaultAcl;
            configure(provider, options);
            if (options.Auth.Count > 0 && ReferenceEquals(options.DefaultAcl, open))
            {
                options.DefaultAcl = _ownersOnly;
            }
        });

    /// <summary>Creates a provider's folder. Others share what is above its root, so no login owns that.</summary>
    public static async Task EnsureFolderAsync(
        this CoordClient client, string root, string folder, CancellationToken cancellationToken = default)
    {
        if (ReferenceEquals(client.Session.Options.DefaultAcl, _ownersOnly))
        {
            await client.EnsurePathAsync(root[..root.LastIndexOf('/')], [Acl.Open], cancellationToken)
                .ConfigureAwait(false);
        }

        await client.EnsurePathAsync(folder, cancellationToken: cancellationToken).ConfigureAwait(false);
    }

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
