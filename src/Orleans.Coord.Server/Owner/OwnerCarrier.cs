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
}
