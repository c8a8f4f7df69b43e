using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Server.Grid;

/// <summary>The metrics of a member of a namespace, which its silo exports with its own.</summary>
internal static class NamespaceFigures
{
    /// <summary>Reads them in a turn of the replica.</summary>
    /// <param name="name">The namespace.</param>
    /// <param name="replica">The member's replica; null if it does not run.</param>
    public static Figure[] Of(string name, Replica? replica)
    {
        Figure serving = Gauge("serving", "1 if this silo's member serves clients.", replica?.CanServe == true ? 1 : 0);
        return replica is null
            ? [serving]
            :
            [
                serving,
                Gauge("leader", "1 if this silo's member leads.", replica.Raft.Leader == replica.Raft.Id ? 1 : 0),
                Gauge("full", "1 if its memory or disk is full.", replica.IsTreeFull || replica.IsDiskLow ? 1 : 0),
                Gauge("applied_zxid", "The newest entry that it has applied.", replica.Machine.LastApplied),
                Gauge("znodes", "Its znodes.", replica.Machine.ZnodeCount),
                Gauge("tree_bytes", "The memory of its tree.", replica.Machine.MemoryBytes),
                Gauge("connections", "Connections with a session at this member.", replica.LocalSessionCount),
            ];

        // Kubernetes gives every metric a label `namespace` of its own.
        Figure Gauge(string key, string help, long value) =>
            new($"coord_namespace_{key}", FigureKind.Gauge, help, value) { Label = ("name", name) };
    }
}
