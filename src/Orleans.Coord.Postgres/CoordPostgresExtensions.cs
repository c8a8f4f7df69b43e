using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Postgres;
using Orleans.Coord.Server;
using Orleans.Coord.Server.Composition;

namespace Microsoft.Extensions.Hosting;

/// <summary>Coordinates the replicas of a host through PostgreSQL.</summary>
public static class CoordPostgresExtensions
{
    /// <summary>
    /// Adds a <see cref="Orleans.Coord.Client.CoordDataSource"/> for locks, leader services, jobs, live configuration
    /// and the dashboard, and a health check. The data are in tables <c>coord_*</c>, which the first start creates.
    /// The replicas find each other there. See <c>docs/app/production.md</c>.
    /// </summary>
    /// <remarks>
    /// The call only registers services. The database is needed at their first use, or when the host starts. If the
    /// connection string or an option cannot be used, that start fails with a <see cref="CoordServerException"/>.
    /// </remarks>
    /// <param name="builder">The host under construction.</param>
    /// <param name="connectionString">
    /// Npgsql's connection string, or its name in the section <c>ConnectionStrings</c>. It may be the one of your own
    /// queries.
    /// </param>
    /// <param name="configure">Sets options.</param>
    /// <exception cref="CoordServerException">The application has a tree already.</exception>
    /// <exception cref="InvalidOperationException">The application already has a client without a key.</exception>
    public static IHostApplicationBuilder AddCoordPostgres(
        this IHostApplicationBuilder builder, string? connectionString, Action<CoordPostgresOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = new CoordPostgresOptions();
        configure?.Invoke(options);
        var connection = new GivenConnection(connectionString, builder.Configuration);
        try
        {
            GuestServices.Add(
                builder.Services, options.Settings, options.SessionTimeout, options,
                (silo, services, loggers) => Place(silo, connection, options, services, loggers));
        }
        catch (StartupException e)
        {
            throw new CoordServerException(e.Message, e);
        }

        // All replicas fail this together. If that were unhealthy, a platform would restart all of them.
        builder.Services.AddHealthChecks().AddCoordOwner("coord-database", HealthStatus.Degraded);
        return builder;
    }

    private static SiloDescription Place(
        SiloDescription silo, GivenConnection connection, CoordPostgresOptions options, IServiceProvider services,
        ILoggerFactory loggers)
    {
        var database = new Database(
            connection.Read(services.GetRequiredService<IConfiguration>()), connection.Origin,
            options.ConfigureDataSource, options.Schema);
        try
        {
            var plan = ReplicaPlan.Of(
                options, silo.Settings, services.GetRequiredService<IHostEnvironment>(), database.Hosts);
            bool hasOwnOrleans =
                services.GetService<IServiceProviderIsService>()?.IsService(typeof(ILocalSiloDetails)) == true;
            var cluster = new PostgresCluster(database, plan, loggers);
            return silo.AsGuest(cluster, plan.Name, plan.Address, plan.Port, plan.UsualPort(hasOwnOrleans));
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }
}
