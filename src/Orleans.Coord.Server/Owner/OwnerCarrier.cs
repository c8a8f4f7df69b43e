using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Server.Grid;

namespace Orleans.Coord.Server.Owner;

/// <summary>Carries the connections of a silo's port to the log's owner, over the silo's present route.</summary>
internal sealed class OwnerCarrier(Func<OwnerSilo> silo) : Carrier
{
    protected override CancellationToken Ends => silo().Route.Ends;

    protected override GatewayServer? Here => silo().Serving?.Gateway;

    public override Task<SessionLink?> OpenAsync(CarriedSocket? socket, CancellationToken ending) =>
        silo().Route.ConnectAsync(socket, ending);

    protected override async Task PrepareAsync(CancellationToken ending)
    {
        OwnerRoute route = silo().Route;
        if (silo().TryReplaceOldOwner(route))
        {
            await Task.Delay(Timeout.Infinite, route.Ends).WaitAsync(ending)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
