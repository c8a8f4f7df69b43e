using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds znodes to the configuration of a host that has a client.</summary>
public static class CoordConfigurationHostExtensions
{
    /// <summary>
    /// Adds a subtree of znodes to the configuration (see <see cref="CoordConfigurationSource"/>), and reads it with
    /// the application's <see cref="CoordDataSource"/>. So the servers may be the application's own silos.
    /// </summary>
    /// <remarks>
    /// The host waits for the first values before it starts the web server, and the hosted services that you add after
    /// this call. It creates those services earlier, so they must not read the values in their constructors.
    /// </remarks>
    /// <param name="builder">The host, after <c>AddCoordClient</c> or <c>UseOrleans</c>.</param>
    /// <param name="path">The root of the subtree.</param>
    /// <param name="cacheFile">Where to keep the last content; null for nowhere.</param>
    /// <param name="optional">Whether to start with nothing if neither the servers nor the file are available.</param>
    /// <param name="startTimeout">How long to wait for the servers. By default 5 s if the host can start without them,
    /// and otherwise 5 minutes.</param>
    /// <param name="clientKey">The key of a keyed client; null for the application's own.</param>
    /// <exception cref="InvalidOperationException">The host does not have that client yet.</exception>
    public static IHostApplicationBuilder AddCoordConfiguration(
        this IHostApplicationBuilder builder,
        string path,
        string? cacheFile = null,
        bool optional = false,
        TimeSpan? startTimeout = null,
        string? clientKey = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        // Hosted services start in order. One that waited before the silo's would keep the silo from starting.
        if (!builder.Services.Any(
            service => service.ServiceType == typeof(CoordDataSource) && Equals(service.ServiceKey, clientKey)))
        {
            throw new InvalidOperationException(
                $"The application has no client{(clientKey is null ? "" : $" with the key '{clientKey}'")} yet. Call "
                + "AddCoordConfiguration after AddCoordClient, or after UseOrleans with UseCoordCluster or AddCoord.");
        }

        var source = new CoordConfigurationSource
        {
            Client = new(),
            Path = Paths.Checked(path),
            CacheFile = cacheFile,
            Optional = optional,
            StartTimeout = startTimeout ?? TimeSpan.FromSeconds(cacheFile is null && !optional ? 300 : 5),
            StartsWithHost = true,
        };
        builder.Configuration.Add(source);
        // The configuration makes its providers anew whenever its sources are rearranged, so this looks late.
        builder.Services.AddSingleton<IHostedService>(services => new FirstValues(
            builder.Configuration.Build().Providers.OfType<CoordConfigurationProvider>()
                .Single(provider => provider.Source == source),
            CoordServiceCollectionExtensions.SourceOf(services, clientKey),
            services.GetRequiredService<ILoggerFactory>()));
        return builder;
    }

    private sealed class FirstValues(CoordConfigurationProvider provider, CoordDataSource sessions, ILoggerFactory logs)
        : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            provider.Log.PassOnTo(logs);
            return provider.StartAsync(sessions, cancellationToken);
        }

        public Task StopAsync(CancellationToken cancellationToken) => provider.DisposeAsync().AsTask();
    }
}
