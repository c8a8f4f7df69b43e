using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Postgres;
using Orleans.Coord.Server;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Owner;
using Orleans.Storage;

namespace Microsoft.Extensions.Hosting;

/// <summary>Coordinates the replicas of a host through PostgreSQL.</summary>
public static class CoordPostgresExtensions
{
    // The application knows nothing of Orleans, which tells of its start in hundreds of lines.
    private static readonly string[] _quiet =
        ["Orleans.Runtime", "Orleans.Hosting", "Orleans.Messaging", "Orleans.Networking", "Orleans.Placement"];

    /// <summary>
    /// Adds a <see cref="Orleans.Coord.Client.CoordDataSource"/> for locks, leader services, jobs, live configuration
    /// and the dashboard, and two health checks. The data are in three tables <c>coord_*</c>, which the first start
    /// creates. The replicas find each other there, and talk over one port. See <c>docs/POSTGRES.md</c>.
    /// </summary>
    /// <remarks>The call brings an Orleans silo. An application with its own Orleans calls <c>AddCoord</c>.</remarks>
    /// <param name="builder">The host under construction.</param>
    /// <param name="connectionString">Npgsql's connection string. It may be the one of your own queries.</param>
    /// <param name="configure">Sets options.</param>
    /// <exception cref="CoordServerException">The connection string or an option cannot be used.</exception>
    public static IHostApplicationBuilder AddCoordPostgres(
        this IHostApplicationBuilder builder, string? connectionString, Action<CoordPostgresOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = new CoordPostgresOptions();
        configure?.Invoke(options);
        try
        {
            if (builder.Services.Any(static service => service.ServiceType == typeof(IMembershipTable)))
            {
                throw ApplicationStart.OwnClustering();
            }

            var database =
                new Database(connectionString, "The argument of AddCoordPostgres", options.ConfigureDataSource);
            var plan = ReplicaPlan.Of(options, builder.Environment, database.Hosts);
            // The host disposes its services in the reverse order of their creation. After a failed start, that is when
            // the silo leaves the table. So the table asks for the database, which then is older than the silo.
            builder.Services.AddSingleton(_ => database).AddSingleton(plan)
                .AddSingleton(services => new MembershipTable(services.GetRequiredService<Database>(), plan.Name))
                .AddSingleton<Reachability>()
                .AddSingleton<ApplicationStart>()
                .AddHostedService(static services => services.GetRequiredService<ApplicationStart>())
                .AddKeyedSingleton<IGrainStorage>(IClusterDatabase.ProviderName, new RecordTable(database, plan.Name));
            builder.UseOrleans(silo => AddSilo(silo, plan, options));
            builder.Services.AddHostedService<FirstOwner>();
        }
        catch (StartupException e)
        {
            throw new CoordServerException(e.Message, e);
        }

        // All replicas fail these together. If that were unhealthy, a platform would restart all of them.
        builder.Services.AddHealthChecks()
            .AddCoordOwner("coord-database", HealthStatus.Degraded)
            .AddCheck<Reachability>("coord-replicas", HealthStatus.Degraded);
        OrleansDefaults.Add<LoggerFilterOptions>(builder.Services, static filters =>
            Array.ForEach(_quiet, category => filters.AddFilter(category, LogLevel.Warning)));
        return builder;
    }

    private static void AddSilo(ISiloBuilder silo, ReplicaPlan plan, CoordPostgresOptions options)
    {
        IServiceCollection services = silo.Services;
        services.AddSingleton<IMembershipTable>(static all => all.GetRequiredService<MembershipTable>())
            .AddSingleton<IFatalErrorHandler>(static all =>
                new OrleansEnd(all.GetRequiredService<ILoggerFactory>(), canRejoin: false));
        LivenessTable.Use(
            services, static all => all.GetRequiredService<ILoggerFactory>(),
            static all => all.GetRequiredService<Reachability>().Spares);
        OrleansDefaults.Add<ClusterOptions>(services, ids => ids.ClusterId = ids.ServiceId = plan.Name);
        OrleansDefaults.Add<EndpointOptions>(services, plan.SetEndpoints);
        OrleansDefaults.AddKeepAlive(services);

        // Orleans' probes keep their patience, because a replica that is declared dead ends its process. But a start
        // after all replicas were killed waits until their rows are three of these periods old.
        OrleansDefaults.Add<ClusterMembershipOptions>(services, static membership =>
            membership.TableRefreshTimeout = membership.IAmAliveTablePublishTimeout = Reachability.Period);

        // Orleans runs these when it opens the port. The key has been read by then.
        OrleansConnections.Add(services, OrleansLink.FromSilos, static port => TlsOf(port)?.Accept(port));
        OrleansConnections.Add(services, OrleansLink.ToSilos, static connection => TlsOf(connection)?.Dial(connection));
        silo.AddCoord(coord =>
        {
            coord.GrainStorage = IClusterDatabase.ProviderName;
            options.Settings.ToList().ForEach(coord.Settings.Add);
        });
    }

    private static OrleansTls? TlsOf(IConnectionBuilder connection) =>
        connection.ApplicationServices.GetRequiredService<ApplicationStart>().Tls;
}
