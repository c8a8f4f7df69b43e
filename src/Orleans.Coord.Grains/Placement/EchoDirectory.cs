using System.Diagnostics.CodeAnalysis;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Runtime.GrainDirectory;

namespace Orleans.Coord.Grains.Placement;

/// <summary>
/// A grain directory that knows nothing and agrees with everything. A grain's placement alone says where it lives. So a
/// dying silo that holds part of the distributed directory cannot stall the others. This directory does not keep a
/// grain from running twice: data directories and session generations do that.
/// </summary>
internal sealed class EchoDirectory : IGrainDirectory, IGrainDirectoryResolver
{
    /// <summary>What grains name in their <see cref="GrainDirectoryAttribute"/>.</summary>
    public const string Name = "coord.echo";

    /// <summary>
    /// Takes our stateless workers too. Orleans would ask another silo for each of their keys. They lack the attribute,
    /// because silos without our grains could then not call them.
    /// </summary>
    public bool TryResolveGrainDirectory(
        GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out IGrainDirectory? grainDirectory)
    {
        grainDirectory = grainType.ToString() is "znode" or "znodebatch" ? this : null;
        return grainDirectory is not null;
    }

    public Task<GrainAddress?> Register(GrainAddress address) => Task.FromResult<GrainAddress?>(address);

    public Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress) => Register(address);

    public Task Unregister(GrainAddress address) => Task.CompletedTask;

    public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult<GrainAddress?>(null);

    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;
}
