using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Grains.Sessions;
using Orleans.GrainDirectory;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Grains.Owner;

/// <summary>What the grains need from a silo whose log is in grain storage. Other silos have none.</summary>
internal interface IOwnerSilo
{
    /// <summary>This silo.</summary>
    SiloAddress Self { get; }

    /// <summary>The owner of the log, while this silo knows that it serves; otherwise null.</summary>
    SiloAddress? ServingOwner { get; }

    /// <summary>Waits for <see cref="ServingOwner"/>, or for another owner. Never fails.</summary>
    Task WaitForOwnerAsync(CancellationToken cancelled);

    /// <summary>The answer to a probe.</summary>
    OwnerReport Report();

    /// <summary>Serves a socket that another silo carries. Returns false unless this one owns the log.</summary>
    bool TryServe(CarriedClient client);
}

/// <summary>What a silo says about its part in the ownership of the log.</summary>
/// <param name="ServedEpoch">The epoch in which it serves as the owner; 0 if it does not.</param>
/// <param name="QuietMs">How long ago it last wrote the head record as the owner.</param>
/// <param name="Epoch">The epoch of the newest head record that it knows.</param>
/// <param name="Sequence">That record's number.</param>
/// <param name="Level">The highest feature level that it can run.</param>
/// <param name="IsFull">Whether it serves a tree that is full.</param>
/// <param name="LastServedEpoch">The newest epoch whose owner it knows to have served; 0 for none.</param>
/// <param name="WallMs">What its own clock shows; null if it does not say.</param>
/// <param name="LogTimeMs">The log's time; null if it does not know.</param>
/// <param name="Zxid">The highest zxid that it knows an owner to have reached; null from a silo of 0.6.0.</param>
/// <param name="SessionMs">The longest session time-out under the last owner that it knows; 0 for unknown.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.OwnerReport")]
internal sealed record OwnerReport(
    [property: Id(0)] long ServedEpoch, [property: Id(1)] long QuietMs, [property: Id(2)] long Epoch,
    [property: Id(3)] long Sequence, [property: Id(4)] byte Level, [property: Id(5)] bool IsFull,
    [property: Id(6)] long LastServedEpoch, [property: Id(7)] long? WallMs, [property: Id(8)] long? LogTimeMs,
    [property: Id(9)] long? Zxid, [property: Id(10)] int SessionMs);

/// <summary>Answers the probes of other silos. The key is its silo's address.</summary>
[Alias("coord.IOwnerGrain")]
internal interface IOwnerGrain : IGrainWithStringKey
{
    /// <summary>Its silo's report; null if that silo's log is not in grain storage.</summary>
    [Alias("Probe")]
    [ResponseTimeout("00:00:05")]
    Task<OwnerReport?> ProbeAsync();
}

/// <inheritdoc cref="IOwnerGrain"/>
[GrainType("coord.owner")]
[Reentrant]
[AddressedPlacement]
[GrainDirectory(EchoDirectory.Name)]
[Immovable]
internal sealed class OwnerGrain(IGrainContext context) : IGrainBase, IOwnerGrain
{
    public IGrainContext GrainContext { get; } = context;

    public Task<OwnerReport?> ProbeAsync() =>
        Task.FromResult(GrainContext.ActivationServices.GetService<IOwnerSilo>()?.Report());
}

/// <summary>
/// Places by <see cref="AddressedPlacement"/> where the log is in grain storage. It does not ask which silos have the
/// grain's class: a new silo learns that only when all others have answered, and the former owner may be frozen.
/// </summary>
internal sealed class OwnerPlacementDirector : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context) =>
        Task.FromResult(SiloAddress.FromParsableString(target.GrainIdentity.Key.ToString()!));
}
