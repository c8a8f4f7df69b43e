using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Grains.Placement;

/// <summary>
/// A grain whose key is a silo's address lives on that silo. Unlike <see cref="PinnedPlacement"/>, this also works
/// where the silos are not named after their replicas.
/// </summary>
[Serializable]
[GenerateSerializer]
[Alias("coord.AddressedPlacement")]
internal sealed class AddressedPlacement : PlacementStrategy;

/// <summary>Places a grain class by <see cref="AddressedPlacement"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class AddressedPlacementAttribute() : PlacementAttribute(new AddressedPlacement());

/// <summary>Finds the silo that a key names.</summary>
internal sealed class AddressedPlacementDirector : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        string key = target.GrainIdentity.Key.ToString()!;
        return Array.Find(context.GetCompatibleSilos(target), silo => silo.ToParsableString() == key) is { } found
            ? Task.FromResult(found)
            : throw new SiloUnavailableException($"No active silo with a replica has the address {key}.");
    }
}
