using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Orleans.Coord.Client.Grains;

/// <summary>The former home of two extensions, for programs that call them by the name of this class.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CoordGrainClientExtensions
{
    [Obsolete("Use services.AddCoordGrainClient."), EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddCoordGrainClient(
        IServiceCollection services, Action<CoordClientOptions>? configure = null) =>
        services.AddCoordGrainClient(configure);

    [Obsolete("Use grains.NewCoordClient."), EditorBrowsable(EditorBrowsableState.Never)]
    public static CoordClient NewCoordClient(IGrainFactory grains, CoordClientOptions? options = null) =>
        grains.NewCoordClient(options);

    internal static void AddClientSource(IServiceCollection services) => services.TryAddSingleton(
        static provider => CoordClientSource.From(provider.GetRequiredService<CoordDataSource>()));
}
