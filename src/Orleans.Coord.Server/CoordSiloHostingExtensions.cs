using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Server;
using Orleans.Coord.Server.Composition;

namespace Orleans.Hosting;

/// <summary>Gives an application's silos a tree whose log is in their grain storage.</summary>
public static class CoordSiloHostingExtensions
{
    /// <summary>
    /// Gives the silo the tree, the grains over it, a <see cref="Coord.Client.CoordDataSource"/> for the recipes and,
    /// if you ask for it, a port for ZooKeeper clients. Do this on all silos of the cluster. Their clustering, names
    /// and timings stay. The service <see cref="CoordSilo"/> tells when the tree is served.
    /// </summary>
    /// <remarks>
    /// Protect Orleans' two ports yourself, with <c>UseTls</c> or a firewall. Anybody who can connect to them can use
    /// the znodes, and can end the process.
    /// </remarks>
    /// <param name="builder">The silo under construction.</param>
    /// <param name="configure">Sets at least <see cref="CoordSiloOptions.GrainStorage"/>.</param>
    /// <exception cref="CoordServerException">An option cannot be used.</exception>
    public static ISiloBuilder AddCoord(this ISiloBuilder builder, Action<CoordSiloOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = new CoordSiloOptions();
        configure?.Invoke(options);
        ConfiguredSettings.ShareWithClients(builder.Services);
        ConfiguredSettings.AddTo(options.Settings, builder.Configuration, Ways.AddCoord, options.ClientPort);
        try
        {
            ApplicationLifecycle.Register(builder, options.Describe());
        }
        catch (StartupException e)
        {
            throw new CoordServerException(e.Message, e);
        }

        builder.Services.AddCoordGrainClient().AddCoordWork();
        return builder;
    }
}
