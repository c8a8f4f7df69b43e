using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds Orleans.Coord's client to an application's services.</summary>
public static class CoordServiceCollectionExtensions
{
    private const string DefaultConnectionName = "coord";

    /// <summary>
    /// Adds one <see cref="CoordDataSource"/> for the application. Inject it, and take the current client from it for
    /// each piece of work. You can also inject a <see cref="CoordServiceDirectory"/>. The session begins with the first
    /// use and ends with the application.
    /// </summary>
    /// <remarks>
    /// Name the servers in the configuration, <c>ConnectionStrings:coord</c>, or in code. The options come from
    /// <see cref="IOptionsMonitor{TOptions}"/>, so <c>services.Configure&lt;CoordClientOptions&gt;</c> works too. They
    /// are checked when the host starts. Unless the options say otherwise, clients use the application's log, and
    /// schedules follow its <see cref="TimeProvider"/>.
    /// </remarks>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Sets options, and overrides everything else. Null for none.</param>
    /// <exception cref="InvalidOperationException">The application already has this client.</exception>
    public static IServiceCollection AddCoordClient(
        this IServiceCollection services, Action<CoordClientOptions>? configure = null) =>
        Add(services, null, DefaultConnectionName, null, configure);

    /// <summary>
    /// Adds one <see cref="CoordDataSource"/> for the application. Inject it, and take the current client from it for
    /// each piece of work. You can also inject a <see cref="CoordServiceDirectory"/>. The session begins with the first
    /// use and ends with the application.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configuration">The section with the settings. They have the names of
    /// <see cref="CoordClientOptions"/>'s properties. <c>User</c> and <c>Password</c> are for the scheme <c>digest</c>,
    /// and <c>Tls</c> can name the files of certificates. If a setting is unknown or not valid, the host does not
    /// start.</param>
    /// <param name="configure">Sets options, and overrides everything else. Null for none.</param>
    /// <exception cref="InvalidOperationException">The application already has this client.</exception>
    public static IServiceCollection AddCoordClient(
        this IServiceCollection services, IConfiguration configuration, Action<CoordClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return Add(services, null, DefaultConnectionName, configuration, configure);
    }

    /// <summary>
    /// Like <see cref="AddCoordClient(IServiceCollection, Action{CoordClientOptions}?)"/>, for one of several clients.
    /// Inject it with <c>[FromKeyedServices(KEY)]</c>. <c>ConnectionStrings:KEY</c> names its servers, and its options
    /// have the name KEY.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="key">The client's key and its options' name.</param>
    /// <param name="configure">Sets options, and overrides everything else. Null for none.</param>
    /// <exception cref="InvalidOperationException">The application already has a client with this key.</exception>
    public static IServiceCollection AddKeyedCoordClient(
        this IServiceCollection services, string key, Action<CoordClientOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        return Add(services, key, key, null, configure);
    }

    /// <summary>
    /// Like <see cref="AddCoordClient(IServiceCollection, IConfiguration, Action{CoordClientOptions}?)"/>, for one of
    /// several clients. Inject it with <c>[FromKeyedServices(KEY)]</c>. <c>ConnectionStrings:KEY</c> names its servers,
    /// and its options have the name KEY.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="key">The client's key and its options' name.</param>
    /// <param name="configuration">The section with the settings.</param>
    /// <param name="configure">Sets options, and overrides everything else. Null for none.</param>
    /// <exception cref="InvalidOperationException">The application already has a client with this key.</exception>
    public static IServiceCollection AddKeyedCoordClient(
        this IServiceCollection services,
        string key,
        IConfiguration configuration,
        Action<CoordClientOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        ArgumentNullException.ThrowIfNull(configuration);
        return Add(services, key, key, configuration, configure);
    }

    internal static CoordDataSource SourceOf(IServiceProvider provider, string? key) => key is null
        ? provider.GetRequiredService<CoordDataSource>()
        : provider.GetRequiredKeyedService<CoordDataSource>(key);

    internal static IServiceCollection Add(
        IServiceCollection services,
        string? key,
        string connectionName,
        IConfiguration? section,
        Action<CoordClientOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        string name = key ?? Options.Options.DefaultName;
        AddSource(
            services, key,
            provider => new(provider.GetRequiredService<IOptionsMonitor<CoordClientOptions>>().Get(name)));
        services.AddOptions<CoordClientOptions>(name)
            .Configure<IServiceProvider>((options, provider) =>
            {
                options.ConnectionString ??=
                    provider.GetService<IConfiguration>()?.GetConnectionString(connectionName);
                if (section is not null)
                {
                    CoordClientSettings.Read(
                        section, options, provider.GetService<IConfiguration>(),
                        provider.GetService<SiloSettingNames>()?.In(section) ?? []);
                }

                configure?.Invoke(options);
            })
            .PostConfigure<IServiceProvider>(UseServices)
            .ValidateOnStart();
        services.AddSingleton<IValidateOptions<CoordClientOptions>>(
            new CoordClientOptionsValidator(name, connectionName, (section as IConfigurationSection)?.Path));
        return services;
    }

    /// <summary>Adds a data source, and all the services that are made from it.</summary>
    /// <exception cref="InvalidOperationException">The application already has a client with this key.</exception>
    internal static void AddSource(
        IServiceCollection services, string? key, Func<IServiceProvider, CoordDataSource> create)
    {
        RefuseSecond(services, key);
        OrleansExceptions.Allow(services);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IHostedService, ConfigurationLogging>());
        services.AddKeyedSingleton(key, (provider, _) => create(provider));
        services.AddKeyedSingleton(key, (provider, _) => new CoordServiceDirectory(SourceOf(provider, key)));
        services.AddCoordWork(key);
        services.AddKeyedSingleton(key, (provider, _) => new CoordNamespaces(SourceOf(provider, key).Options));
        if (key is null)
        {
            services.TryAddSingleton<CoordHealthCheck>();
        }
    }

    // A second client without its own key could only change the first one's options, or be ignored. The caller wants
    // neither.
    private static void RefuseSecond(IServiceCollection services, string? key)
    {
        if (services.Any(
            service => service.ServiceType == typeof(CoordDataSource) && Equals(service.ServiceKey, key)))
        {
            throw new InvalidOperationException(
                $"The application already has a client{(key is null ? "" : $" with the key '{key}'")}. "
                + "Give the second one a key of its own with AddKeyedCoordClient, or change the first one's "
                + "options with Configure<CoordClientOptions>.");
        }
    }

    private static void UseServices(CoordClientOptions options, IServiceProvider provider)
    {
        options.LoggerFactory ??= provider.GetService<ILoggerFactory>();
        options.ApplicationClock = provider.GetService<TimeProvider>();
    }
}
