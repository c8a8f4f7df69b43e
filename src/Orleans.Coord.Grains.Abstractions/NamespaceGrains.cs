namespace Orleans.Coord.Grains;

/// <summary>Finds the grains of a namespace. Their keys name it.</summary>
public static class NamespaceGrains
{
    /// <summary>A znode of a namespace. Its key is <c>NAME:/path</c>. The paths in its results lack the name.</summary>
    /// <param name="grains">An Orleans client, or a silo's grain factory.</param>
    /// <param name="name">The namespace.</param>
    /// <param name="path">The znode.</param>
    public static IZnodeGrain GetZnode(this IGrainFactory grains, string name, string path)
    {
        ArgumentNullException.ThrowIfNull(grains);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return grains.GetGrain<IZnodeGrain>($"{name}:{path}");
    }

    /// <summary>Operations on several znodes of one namespace. The name is the extension of the grain's key.</summary>
    /// <param name="grains">An Orleans client, or a silo's grain factory.</param>
    /// <param name="name">The namespace.</param>
    public static IZnodeBatchGrain GetZnodeBatch(this IGrainFactory grains, string name)
    {
        ArgumentNullException.ThrowIfNull(grains);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
#pragma warning disable CA2263 // The generic method takes an extension only for interfaces whose keys all have one.
        return grains.GetGrain(typeof(IZnodeBatchGrain), 0, name).AsReference<IZnodeBatchGrain>();
#pragma warning restore CA2263
    }
}
