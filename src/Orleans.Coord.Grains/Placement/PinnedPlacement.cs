using Orleans.Coord.Grains.Grid;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Grains.Placement;

/// <summary>A grain whose key names a replica lives on the silo that runs that replica.</summary>
[Serializable]
[GenerateSerializer]
[Alias("coord.PinnedPlacement")]
internal sealed class PinnedPlacement : PlacementStrategy;

/// <summary>Places a grain class by <see cref="PinnedPlacement"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class PinnedPlacementAttribute() : PlacementAttribute(new PinnedPlacement());

/// <summary>Finds the silo that runs a replica.</summary>
internal sealed class PinnedPlacementDirector(ReplicaSilos silos, LocalReplicas own) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        // A number has endless spellings, and each would be a grain that stays for ever. Orleans also believes the hash
        // that a caller sends with a key.
        if (!target.GrainIdentity.TryGetIntegerKey(out long key, out _)
            || target.GrainIdentity.Key != GrainIdKeyExtensions.CreateIntegerKey(key)
            || target.GrainIdentity.Key.GetHashCode() != GrainIdKeyExtensions.CreateIntegerKey(key).GetHashCode()
            || ReplicaSilos.ReadKey(GridKeys.PlaceOf(key)) is not (ReplicaId replica, ReplicaId member))
        {
            throw new ArgumentException($"{target.GrainIdentity} is not a replica: ids are 1 to 255.");
        }

        // A silo that stops asks where to pass its last calls on. If they stay, Orleans rejects them. An exception
        // would be tried again, with a stack trace in the log each time.
        return silos.Find(member) is { } silo ? Task.FromResult(silo)
            : member == own.OwnId && context.LocalSiloStatus.IsTerminating() ? Task.FromResult(context.LocalSilo)
            : throw new SiloUnavailableException($"No active silo runs replica {replica}.");
    }
}
