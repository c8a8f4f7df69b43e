using System.Net;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Server;

/// <summary>The replica in an application's own Orleans silo, as a service.</summary>
public sealed class CoordSilo
{
    internal CoordSilo(Task<IPEndPoint?> serving, Task<Exception> failure) => (Serving, Failure) = (serving, failure);

    /// <summary>
    /// Completes when the tree is served: with <c>UseCoordCluster</c> once the group has a quorum, and with
    /// <c>AddCoord</c> once the log's owner answers. The result is where ZooKeeper clients connect; null if there is no
    /// port for them. Fails with <see cref="CoordServerException"/> if the port is not available, or the store is
    /// refused.
    /// </summary>
    public Task<IPEndPoint?> Serving { get; }

    /// <summary>
    /// Completes with the reason if the replica has to stop by itself, for instance because its disk has failed. The
    /// port for ZooKeeper clients closes, and the silo continues with the other members. Stop the silo, so that another
    /// one takes its place. The only voter of <c>UseCoordCluster</c> stops its application itself.
    /// </summary>
    public Task<Exception> Failure { get; }

    /// <exception cref="StartupException">The silo has a replica already.</exception>
    internal static void RequireNone(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(CoordSilo)))
        {
            throw new StartupException(
                "This application has a tree already. Call one of AddCoordPostgres, AddCoord and UseCoordCluster, and "
                + "only once.");
        }
    }
}
