using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

[assembly: InternalsVisibleTo("Orleans.Coord.Server")]

namespace Orleans.Coord.Client.Grains;

/// <summary>Registers <see cref="CoordNamespaces"/> for a silo or an Orleans client.</summary>
internal static class GrainNamespaces
{
    /// <summary>Its sessions run through grains, with the options of the application's own such sessions.</summary>
    public static void AddCoordNamespaces(this IServiceCollection services) => services.TryAddSingleton(
        static provider =>
        {
            var namespaces = new CoordNamespaces(
                provider.GetService<CoordDataSource>()?.Options is { GrainCallback: not null } own
                    ? own
                    : GrainConnection.Through(
                        provider.GetRequiredService<IGrainFactory>(),
                        new() { LoggerFactory = provider.GetService<ILoggerFactory>() }),
                provider.GetService<CatalogAccess>());
            provider.GetService<CarriedSessions>()?.Add(namespaces.LeaveAsync);
            return namespaces;
        });
}
