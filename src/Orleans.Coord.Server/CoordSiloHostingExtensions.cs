using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Grains;
using Orleans.Coord.Server;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Server.Owner;

namespace Orleans.Hosting;

/// <summary>Puts a replica of Orleans.Coord into an application's own silo.</summary>
public static class CoordSiloHostingExtensions
{
    /// <summary>
    /// Gives the silo a replica of the tree, the grains over it and, if you ask for it, a port for ZooKeeper clients.
    /// Do this on all silos of the cluster. The service <see cref="CoordSilo"/> tells when the replica serves.
    /// </summary>
    /// <remarks>
    /// Protect Orleans' two ports yourself, with <c>UseTls</c> or a firewall. Anybody who can connect to them can use
    /// the znodes, and can end the process.
    /// </remarks>
    /// <param name="builder">The silo under construction.</param>
    /// <param name="configure">Sets options; null for a replica alone, in memory, without a port.</param>
    /// <exception cref="CoordServerException">An option cannot be used.</exception>
    public static ISiloBuilder AddCoord(this ISiloBuilder builder, Action<CoordSiloOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = new CoordSiloOptions();
        configure?.Invoke(options);
        try
        {
            if (options.GrainStorage is { } storage)
            {
                OwnerLifecycle.Register(builder, storage, OwnerSettings.Of(options), options.HasGateway);
                return builder;
            }

            ApplicationLifecycle.Register(builder, options.Describe());
        }
        catch (StartupException e)
        {
            throw new CoordServerException(e.Message, e);
        }

        // The application owns the replica, so it may change namespaces.
        builder.Services.AddSingleton(static services => new CatalogAccess(catalog =>
            catalog.OwnServerCallback = _ => new OwnReplicaTransport(services.GetRequiredService<LocalReplicas>())));
        builder.Services.AddCoordNamespaces();
        if (options.UseMembershipTimings)
        {
            OrleansDefaults.AddMembershipTimings(builder.Services);
        }

        return builder;
    }
}
