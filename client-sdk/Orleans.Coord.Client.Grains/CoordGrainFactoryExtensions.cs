using Orleans.Coord.Client;
using Orleans.Coord.Client.Grains;

namespace Orleans;

/// <summary>Sessions through grains: the same client, with Orleans in place of the socket.</summary>
public static class CoordGrainFactoryExtensions
{
    /// <summary>
    /// Creates a client, which is one session. It starts to connect at once, and calls wait until it is connected.
    /// </summary>
    /// <param name="grains">From an Orleans client or a silo. On a silo, that silo's own replica serves the
    /// client, if it has one of the client's namespace.</param>
    /// <param name="options">The client's options, which are copied. Null for the defaults.</param>
    /// <exception cref="ArgumentException">An option is not valid.</exception>
    public static CoordClient NewCoordClient(this IGrainFactory grains, CoordClientOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(grains);
        return new CoordClient(GrainConnection.Through(grains, options ?? new CoordClientOptions()));
    }

    /// <summary>Finds the stripes of a pool, whose sessions then run through grains.</summary>
    /// <param name="grains">From an Orleans client or a silo.</param>
    /// <param name="options">They have the pool's name as <see cref="CoordClientOptions.Namespace"/>.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ArgumentException">An option is not valid.</exception>
    /// <exception cref="CoordException">There is no such pool, or no silo answers.</exception>
    public static Task<CoordPool> OpenCoordPoolAsync(
        this IGrainFactory grains, CoordClientOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(grains);
        ArgumentNullException.ThrowIfNull(options);
        return CoordPool.OpenAsync(GrainConnection.Through(grains, options), cancellationToken);
    }
}
