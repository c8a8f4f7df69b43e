using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>What programs that know only <see cref="CoordClientSource"/> expect of a service collection.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServiceForwards
{
    [Obsolete("Use AddCoordClient with a delegate that sets the options."), EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddCoordClient(this IServiceCollection services, CoordClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        services.TryAddSingleton(provider =>
        {
            options.LoggerFactory ??= provider.GetService<ILoggerFactory>();
            return new CoordDataSource(options);
        });
        services.TryAddSingleton<CoordHealthCheck>();
        services.TryAddSingleton(
            static provider => new CoordServiceDirectory(provider.GetRequiredService<CoordDataSource>()));
        AddClientSource(services);
        return services;
    }

    internal static void AddClientSource(IServiceCollection services) => services.TryAddSingleton(
        static provider => CoordClientSource.From(provider.GetRequiredService<CoordDataSource>()));
}
