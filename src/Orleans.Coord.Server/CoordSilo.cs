using System.Net;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server;

/// <summary>The replica in an application's own Orleans silo, as a service.</summary>
public sealed class CoordSilo
{
    private readonly ApplicationLifecycle _silo;

    internal CoordSilo(ApplicationLifecycle silo) => _silo = silo;

    /// <summary>
    /// Completes when the replica serves, which takes a quorum of its group. The result is where ZooKeeper clients
    /// connect; null if there is no port for them. Fails with <see cref="CoordServerException"/> if the port is not
    /// available.
    /// </summary>
    public Task<IPEndPoint?> Serving => _silo.Serving;

    /// <summary>
    /// Completes with the reason if the replica has to stop by itself, for instance because its disk has failed. The
    /// port for ZooKeeper clients closes, and the silo continues without the replica. Stop the silo, so that another
    /// one takes its place.
    /// </summary>
    public Task<Exception> Failure => _silo.Failure;
}
