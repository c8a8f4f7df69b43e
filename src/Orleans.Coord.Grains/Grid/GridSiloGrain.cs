using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains.Placement;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Grid;

/// <summary>How the planner reaches a silo. The key is the silo's id.</summary>
[Alias("coord.IGridSiloGrain2")] // 0.5.0 has another grain type for the alias without the 2.
internal interface IGridSiloGrain : IGrainWithIntegerKey
{
    /// <summary>See <see cref="IGridSilo.Report"/>. Empty if the silo carries no namespaces.</summary>
    [Alias("Report")]
    [ResponseTimeout("00:00:03")]
    Task<byte[]> ReportAsync();

    /// <inheritdoc cref="IGridSilo.IsPortFree"/>
    [Alias("IsPortFree")]
    [ResponseTimeout("00:00:03")]
    Task<bool> IsPortFreeAsync(int port);

    /// <inheritdoc cref="IGridSilo.HandOver"/>
    [Alias("HandOver")]
    [ResponseTimeout("00:00:03")]
    Task HandOverAsync(long space, int member);
}

/// <summary>Passes the planner's calls to its silo.</summary>
[PinnedPlacement]
[GrainDirectory(EchoDirectory.Name)]
[GrainType("coord.gridsilo")] // 0.6.0 takes the log of a store from an owner that lacks this grain type.
[Immovable]
internal sealed class GridSiloGrain(IGrainContext context) : IGrainBase, IGridSiloGrain, IIncomingGrainCallFilter
{
    private readonly IGridSilo? _silo = context.ActivationServices.GetService<IGridSilo>();

    public IGrainContext GrainContext { get; } = context;

    public Task Invoke(IIncomingGrainCallContext context) => GridKeys.OnlyFromSilos(context);

    public Task<byte[]> ReportAsync() => Task.FromResult(_silo?.Report() ?? []);

    public Task<bool> IsPortFreeAsync(int port) => Task.FromResult(_silo?.IsPortFree(port) ?? true);

    public Task HandOverAsync(long space, int member)
    {
        OffGrain.Run(() => _silo?.HandOver(space, member));
        return Task.CompletedTask;
    }
}
