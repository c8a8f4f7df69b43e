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

    /// <summary>Does the same for an application's data, which get <see cref="AclOfStates"/>.</summary>
    public static void AddOwnersSession(
        this IServiceCollection services, object key, Action<IServiceProvider, CoordClientOptions> configure) =>
        services.AddEnsembleSession(key, (provider, options) =>
        {
            configure(provider, options);
            options.DefaultAcl = options.AclOfStates();
        });

    /// <summary>
    /// Who may use the states that a silo stores: those that the user has named, or else the silo's login, if it has
    /// one.
    /// </summary>
    /// <exception cref="InvalidOperationException">The only login is a certificate. The user must choose.</exception>
    public static IReadOnlyList<Acl> AclOfStates(this CoordClientOptions options)
    {
        if (options.HasOwnAcl)
        {
            return options.DefaultAcl;
        }

        if (options.Auth.Any(static auth => auth.Scheme is not ("ip" or "x509")))
        {
            return _ownersOnly;
        }

        // Silos often have a certificate each. None of them could then take over another one's grains.
        return options.Tls is { ClientCertificateContext: not null } or { ClientCertificates.Count: > 0 }
            or { LocalCertificateSelectionCallback: not null }
            ? throw new InvalidOperationException(
                "This silo logs in by a certificate, and must be told which silos share its states and reminders. Set "
                + "DefaultAcl in the client's options or in its section of the configuration: to auth::cdrwa if all "
                + "silos have the same subject, or else to a list such as x509:CN=silo-1:cdrwa,x509:CN=silo-2:cdrwa. "
                + "With world:anyone:cdrwa, every client of the ensemble can overwrite them.")
            : options.DefaultAcl;
    }

    /// <summary>Creates a provider's folder. Others share what is above its root, so no login owns that.</summary>
    /// <param name="client">The provider's session.</param>
    /// <param name="root">The first znode that is the provider's own.</param>
    /// <param name="folder">The root, or a path below it.</param>
    /// <param name="acl">From <see cref="AclOfStates"/>; null if that is the client's default.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task EnsureFolderAsync(
        this CoordClient client, string root, string folder, IReadOnlyList<Acl>? acl = null,
        CancellationToken cancellationToken = default)
    {
        acl ??= client.Session.Options.DefaultAcl;
        if (ReferenceEquals(acl, _ownersOnly))
        {
            await client.EnsurePathAsync(root[..root.LastIndexOf('/')], [Acl.Open], cancellationToken)
                .ConfigureAwait(false);
        }
        else if (acl.Any(static entry => entry.Scheme is "auth" or "x509"))
        {
            // The user's list covers the client's root and the service. Other services need room beside that one.
            await client.EnsurePathAsync("/", acl, cancellationToken).ConfigureAwait(false);
            await client.EnsurePathAsync("/orleans", [Acl.Open], cancellationToken).ConfigureAwait(false);
        }

        await client.EnsurePathAsync(folder, acl, cancellationToken).ConfigureAwait(false);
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
