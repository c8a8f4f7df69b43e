using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Runtime.GrainDirectory;

namespace Orleans.Coord.Grains.Placement;

/// <summary>
/// A grain directory that stores nothing. A grain's placement alone says where it lives. So a dying silo that holds
/// part of the distributed directory cannot stall the others. This directory does not keep a grain from running twice:
/// data directories and session generations do that.
/// </summary>
internal sealed class EchoDirectory(MemberHomes homes) : IGrainDirectory, IGrainDirectoryResolver
{
    /// <summary>What grains name in their <see cref="GrainDirectoryAttribute"/>.</summary>
    public const string Name = "coord.echo";

    /// <summary>
    /// Takes the grains of <see cref="MemberPlacement"/> too. Some lack the attribute, because silos without our grains
    /// could then not call them.
    /// </summary>
    public bool TryResolveGrainDirectory(
        GrainType grainType, GrainProperties? properties, out IGrainDirectory grainDirectory)
    {
        grainDirectory = MemberHomes.Covers(grainType) ? this : null!;
        return grainDirectory is not null;
    }

    /// <summary>
    /// Agrees, unless the grain's namespace has no member here. Callers remember where a grain was, also after its
    /// member has moved. If the answer names another silo, Orleans passes the calls on, and corrects the callers.
    /// </summary>
    public Task<GrainAddress?> Register(GrainAddress address) => Task.FromResult<GrainAddress?>(
        homes.FindBetter(address.GrainId) is { } silo
            ? new GrainAddress
            {
                GrainId = address.GrainId, SiloAddress = silo, MembershipVersion = address.MembershipVersion,
            }
            : address);

    public Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress) => Register(address);

    public Task Unregister(GrainAddress address) => Task.CompletedTask;

    public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult<GrainAddress?>(null);

    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;
}
