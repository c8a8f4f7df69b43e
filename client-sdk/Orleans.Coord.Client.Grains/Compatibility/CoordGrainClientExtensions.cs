using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Orleans.Coord.Client.Grains;

/// <summary>
/// Extensions for programs that import only this namespace. Their unused <c>params</c> make the compiler prefer the
/// originals wherever both are in scope.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CoordGrainClientExtensions
{
    [Obsolete("Add `using Microsoft.Extensions.DependencyInjection;`."), EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddCoordGrainClient(
        this IServiceCollection services, Action<CoordClientOptions>? configure = null, params object[] _) =>
        CoordGrainServiceCollectionExtensions.AddCoordGrainClient(services, configure);

    [Obsolete("Add `using Orleans;`."), EditorBrowsable(EditorBrowsableState.Never)]
    public static CoordClient NewCoordClient(
        this IGrainFactory grains, CoordClientOptions? options = null, params object[] _) =>
        CoordGrainFactoryExtensions.NewCoordClient(grains, options);

    internal static void AddClientSource(IServiceCollection services) => services.TryAddSingleton(
        static provider => CoordClientSource.From(provider.GetRequiredService<CoordDataSource>()));
}
