using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Server.Composition;

/// <summary>Gives a silo of <c>AddCoord</c> its database and its address. It runs for each attempt to start.</summary>
/// <param name="silo">The silo, with its settings.</param>
/// <param name="services">The application's.</param>
/// <param name="loggers">The silo's.</param>
/// <exception cref="StartupException">An option cannot be used.</exception>
internal delegate SiloDescription PlaceGuest(SiloDescription silo, IServiceProvider services, ILoggerFactory loggers);

/// <summary>Says that a test has given the application a server, in place of its <see cref="GuestSilo"/>.</summary>
internal sealed class GuestReplacement;

/// <summary>What an application gets with a <see cref="GuestSilo"/>. None of it is a service of Orleans.</summary>
internal static partial class GuestServices
{
    /// <summary>Whether a tool only inspects the host. No start may then wait for the database.</summary>
    public static bool IsInspected => HostTool.IsRunning;

    /// <summary>Adds the silo, and a client whose sessions run through it. Nothing is checked or opened yet.</summary>
    /// <param name="services">The application's.</param>
    /// <param name="settings">Those that the code gives by name.</param>
    /// <param name="sessionTimeout">Counts unless the configuration or the client's options have another.</param>
    /// <param name="options">The call's options, which the application may bind to our section.</param>
    /// <param name="place">Completes the description.</param>
    /// <exception cref="StartupException">The application has a tree already.</exception>
    /// <exception cref="InvalidOperationException">It has a client without a key.</exception>
    public static void Add(
        IServiceCollection services, IDictionary<string, string?> settings, TimeSpan sessionTimeout, object options,
        PlaceGuest place)
    {
        CoordSilo.RequireNone(services);
        CoordServiceCollectionExtensions.AddSource(
            services, key: null, static all => SiloOf(all).NewSource(GrainClientSetup.OptionsOf(all)));
        ConfiguredSettings.ShareWithClients(services);
        services
            .AddSingleton(all => new GrainClientSetup(client => SetDefaults(client, all), IsDefault: true))
            .AddSingleton(all => new GuestSilo(loggers => place(Describe(all, loggers), all, loggers), all))
            .AddSingleton(static all => SiloOf(all).View)
            .AddSingleton(static all => new ReferenceClock(SiloOf(all).ReadClockAsync))
            .AddSingleton<OwnTree>()
            .AddSingleton(static all => OwnerFacts.Of(() => SiloOf(all).Owner))
            .AddHostedService(SiloOf);

        void SetDefaults(CoordClientOptions client, IServiceProvider all)
        {
            // A first use waits for the silo's start, and a use in a deployment for the next owner.
            (client.SessionTimeout, client.ConnectTimeout) = (sessionTimeout, client.OperationTimeout);
            ConfiguredSettings.ReadClient(all.GetRequiredService<IConfiguration>(), client);
        }

        SiloDescription Describe(IServiceProvider all, ILoggerFactory loggers)
        {
            var configuration = all.GetRequiredService<IConfiguration>();
            var silo = new CoordSiloOptions { GrainStorage = IClusterDatabase.ProviderName };
            settings.ToList().ForEach(silo.Settings.Add);
            IConfigurationSection[] unread = ConfiguredSettings.AddTo(silo.Settings, configuration, Ways.AddCoord);
            foreach (IConfigurationSection entry in unread)
            {
                if (!IsInCode(entry))
                {
                    Unread(loggers.CreateLogger("Orleans.Coord.Silo"), entry.Path);
                }
            }

            return WithRoomFor(GrainClientSetup.OptionsOf(all).SessionTimeout, silo);
        }

        // The application may have passed the entry on itself.
        bool IsInCode(IConfigurationSection entry) => settings.ContainsKey(entry.Key)
            || options.GetType().GetProperties().Any(option =>
                option.Name.Equals(entry.Key, StringComparison.OrdinalIgnoreCase)
                && (entry.Value is null || entry.Value == $"{option.GetValue(options)}"));
    }

    private static GuestSilo SiloOf(IServiceProvider services) => services.GetRequiredService<GuestSilo>();

    // The owner would otherwise shorten a long time-out without a word.
    private static SiloDescription WithRoomFor(TimeSpan sessionTimeout, CoordSiloOptions options)
    {
        SiloDescription silo = options.Describe();
        int wantedMs = CoordServerOptions.MsOf(sessionTimeout);
        return wantedMs > Math.Max(silo.Settings.MaxTimeout, new CoordSettings().MaxTimeout)
            && options.Settings.TryAdd(nameof(CoordSettings.MaxSessionTimeoutMs), $"{wantedMs}")
                ? options.Describe()
                : silo;
    }

    [LoggerMessage(
        1303, LogLevel.Warning,
        "The configuration has {Name}, which AddCoordPostgres ignores. Check its spelling. The call's own options and "
        + "the silo's ports are set in code")]
    private static partial void Unread(ILogger logger, string name);
}
