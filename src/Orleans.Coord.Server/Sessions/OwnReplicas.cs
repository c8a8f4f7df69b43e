using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Sessions;

/// <summary>Leads the application's sessions straight to a replica, if this silo runs one of their tree.</summary>
/// <param name="replicas">Has the replica of the default tree.</param>
/// <param name="services">Those of the silo.</param>
internal sealed class OwnReplicas(LocalReplicas replicas, IServiceProvider services) : IOwnSilo
{
    public Transport? TryConnect(string? name)
    {
        // This throws until the replica runs. A session that took the grain meanwhile would stay on it.
        LocalReplica root = replicas.Own;
        LocalReplica? replica = string.IsNullOrEmpty(name) ? root : services.GetService<IGridSilo>()?.FindServing(name);
        return replica is { Frontend: ReplicaPump, Stopped.IsCancellationRequested: false }
            ? new OwnReplicaTransport(replicas, replica, holdsKey: false)
            : null;
    }
}
