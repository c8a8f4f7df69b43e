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
    /// With servers outside the application, the values are there before the host creates any hosted service. The
    /// application's own silos start later: the host then waits for the values before it starts the web server, and the
    /// hosted services that you add after this call. If a constructor has read an <c>IOptions</c> that a znode sets,
    /// the start fails.
    /// </remarks>
    /// <param name="builder">The host, after the call that gives it a client.</param>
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
                + "AddCoordConfiguration after AddCoordClient or AddCoordPostgres, or after UseOrleans with "
                + "UseCoordCluster or AddCoord.");
        }

        if (HostTool.IsRunning)
        {
            // The tool would wait for servers that a build does not have.
            return builder;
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
        var early = EarlyOptions.Expect(builder.Services, source);
        // The configuration makes its providers anew whenever its sources are rearranged, so this looks late.
        builder.Services.AddKeyedSingleton(source, (services, _) => new FirstValues(
            builder.Configuration.Build().Providers.OfType<CoordConfigurationProvider>()
                .Single(provider => provider.Source == source),
            CoordServiceCollectionExtensions.SourceOf(services, clientKey), early,
            services.GetRequiredService<ILoggerFactory>()));
        // The host creates all hosted services in their order, and only then starts the first one. So the first
        // place comes before all other constructors, and this call's place after the start of a silo.
        builder.Services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(services => new EarlyRead(
            services.GetRequiredKeyedService<FirstValues>(source),
            services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping)));
        builder.Services.AddSingleton<IHostedService>(all => all.GetRequiredKeyedService<FirstValues>(source));
        return builder;
    }

    private sealed class FirstValues(
        CoordConfigurationProvider provider, CoordDataSource sessions, EarlyOptions early, ILoggerFactory logs)
        : IHostedService
    {
        private Task? _read;

        // A callback may lead to grains, or to something else that runs only once the host has started it.
        public bool CanReadEarly => !sessions.Options.HasCallback;

        public Task StartAsync(CancellationToken cancellationToken) => _read ??= ReadAsync(cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => provider.DisposeAsync().AsTask();

        private async Task ReadAsync(CancellationToken cancellationToken)
        {
            provider.Log.PassOnTo(logs);
            await provider.StartAsync(sessions, cancellationToken).ConfigureAwait(false);
            early.Arrived(provider.Source);
        }
    }

    // The host has no asynchronous step before it creates the hosted services, so this constructor blocks.
    private sealed class EarlyRead : IHostedService
    {
        public EarlyRead(FirstValues values, CancellationToken stopping)
        {
            if (values.CanReadEarly)
            {
                values.StartAsync(stopping).GetAwaiter().GetResult();
            }
        }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
