using System.ComponentModel;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Extensions for programs that import only this namespace. Their unused <c>params</c> make the compiler prefer the
/// originals wherever both are in scope.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HostingNamespaceForwards
{
    [Obsolete("Add `using Microsoft.Extensions.Configuration;`."), EditorBrowsable(EditorBrowsableState.Never)]
    public static IConfigurationBuilder AddCoord(
        this IConfigurationBuilder builder,
        string connectionString,
        string path,
        string? cacheFile = null,
        bool optional = false,
        params object[] _) =>
        CoordConfigurationExtensions.AddCoord(builder, connectionString, path, cacheFile, optional);

    [Obsolete("Add `using Microsoft.Extensions.DependencyInjection;`."), EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddCoordClient(
        this IServiceCollection services,
        IConfiguration configuration,
        Action<CoordClientOptions>? configure = null,
        params object[] _) =>
        CoordServiceCollectionExtensions.AddCoordClient(services, configuration, configure);
}
