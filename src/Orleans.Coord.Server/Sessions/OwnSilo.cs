using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Server.Sessions;

/// <summary>
/// Leads the application's sessions straight to a replica, if this silo runs one of their tree. With the log in a
/// store, it otherwise leads them to the owner, and ends their connections when the owner changes.
/// </summary>
/// <param name="replicas">Has the replica of the default tree.</param>
/// <param name="services">Those of the silo.</param>
internal sealed class OwnSilo(LocalReplicas replicas, IServiceProvider services) : IOwnSilo
{
    public async Task<Transport?> TryConnectAsync(string? name, CancellationToken cancellationToken)
    {
        // This throws until the replica runs. A session that took the grain meanwhile would stay on it.
        LocalReplica root = replicas.Own;
        if (!string.IsNullOrEmpty(name))
        {
            return TryConnect(services.GetService<IGridSilo>()?.FindServing(name));
        }

        Transport? direct = TryConnect(root);
        if (direct is not null || services.GetService<OwnerSilo>() is not { } silo)
        {
            return direct;
        }

        OwnerRoute route = silo.Route;
        return !silo.Self.Equals(route.Owner) && await route.ConnectAsync(socket: null, cancellationToken) is { } link
            ? GrainConnection.Run(link, services, route.Ends)
            : TryConnect(replicas.Own) ?? throw new IOException(silo.Trouble?.TrimEnd('.') ?? "the log has moved");
    }

    private OwnReplicaTransport? TryConnect(LocalReplica? replica) =>
        replica is { Frontend: ReplicaPump, Stopped.IsCancellationRequested: false }
            ? new OwnReplicaTransport(replicas, replica, holdsKey: false)
            : null;
}
