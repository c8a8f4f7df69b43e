using Orleans.Coord.Grains;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>Carries connections to a member of a namespace.</summary>
/// <param name="space">The namespace.</param>
/// <param name="grains">Those of this silo.</param>
internal sealed class ConnectionCarrier(Space space, IGrainFactory grains) : Carrier
{
    // Each new grain is placed with one of the voters by chance, and that one may be starting or frozen.
    private const int Attempts = 8;

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    public override async Task<SessionLink?> OpenAsync(CarriedSocket? socket, CancellationToken ending)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(ending);
        limit.CancelAfter(_patience);
        for (int attempt = 0; attempt < Attempts && !limit.IsCancellationRequested; attempt++)
        {
            var link = SessionLink.To(grains, space.Name);
            if (await link.TryOpenAsync(socket is null ? null : socket with { Space = space.Id }, limit.Token))
            {
                return link;
            }
        }

        return null;
    }
}
