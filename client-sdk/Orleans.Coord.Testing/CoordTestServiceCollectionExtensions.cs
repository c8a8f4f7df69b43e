using Orleans.Coord.Server.Composition;
using Orleans.Coord.Testing;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Runs an application's real <c>Program</c> against a server in memory.</summary>
public static class CoordTestServiceCollectionExtensions
{
    /// <summary>
    /// Puts a <see cref="CoordTestServer"/> in place of the database of <c>AddCoordPostgres</c>, or of the servers of
    /// <c>AddCoordClient</c>. Call it before or after those, for instance in a <c>WebApplicationFactory</c>'s
    /// <c>ConfigureServices</c>. The server is a service too, so a test can take locks there, or expire a session.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="server">A server that several hosts share, and that you dispose. Null for one of this host's own.
    /// </param>
    public static IServiceCollection UseCoordTestServer(
        this IServiceCollection services, CoordTestServer? server = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (server is null)
        {
            // Services are created synchronously.
            services.AddSingleton(
                static _ => Task.Run(static () => CoordTestServer.StartAsync()).GetAwaiter().GetResult());
        }
        else
        {
            services.AddSingleton(server);
        }

        services.AddSingleton(new GuestReplacement()).AddOptions<CoordClientOptions>().PostConfigure<CoordTestServer>(
            static (options, own) => (options.ConnectionString, options.Tls) = (own.ConnectionString, null));
        return services;
    }
}
