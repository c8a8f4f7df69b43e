using System.ComponentModel;
using Orleans.Coord.Client;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Extensions for programs that import only this namespace. Their unused <c>params</c> make the compiler prefer the
/// originals wherever both are in scope.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClusteringNamespaceForwards
{
    [Obsolete("Add `using Orleans.Hosting;`."), EditorBrowsable(EditorBrowsableState.Never)]
    public static ISiloBuilder UseCoordClustering(
        this ISiloBuilder silo, Action<CoordClientOptions> configure, params object[] _) =>
        CoordClusteringExtensions.UseCoordClustering(silo, configure);

    [Obsolete("Add `using Orleans.Hosting;`."), EditorBrowsable(EditorBrowsableState.Never)]
    public static IClientBuilder UseCoordClustering(
        this IClientBuilder client, Action<CoordClientOptions> configure, params object[] _) =>
        CoordClusteringExtensions.UseCoordClustering(client, configure);

    [Obsolete("Add `using Orleans.Hosting;`."), EditorBrowsable(EditorBrowsableState.Never)]
    public static ISiloBuilder UseCoordGrainDirectoryAsDefault(
        this ISiloBuilder silo, Action<CoordClientOptions> configure, params object[] _) =>
        CoordClusteringExtensions.UseCoordGrainDirectoryAsDefault(silo, configure);

    [Obsolete("Add `using Orleans.Hosting;`."), EditorBrowsable(EditorBrowsableState.Never)]
    public static ISiloBuilder AddCoordGrainDirectory(
        this ISiloBuilder silo, string name, Action<CoordClientOptions> configure, params object[] _) =>
        CoordClusteringExtensions.AddCoordGrainDirectory(silo, name, configure);
}
