using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>The metrics of a namespace, which each silo exports with its own.</summary>
internal static class NamespaceFigures
{
    /// <summary>
    /// All that a silo exports. Even one without a member exports the size, so that an alert still knows the namespace
    /// when all its members are gone.
    /// </summary>
    /// <param name="space">The namespace.</param>
    /// <param name="member">The silo's member; null if it has none.</param>
    /// <param name="backupIntervalMs">The time between two backups.</param>
    public static IEnumerable<Figure> OfSilo(Space space, LocalMember? member, int backupIntervalMs)
    {
        yield return Labelled(space.Name, "size", "How many voters it should have.", space.Size);
        foreach (Figure figure in member?.Figures ?? [])
        {
            yield return figure;
        }

        if (member?.Running?.Replica.Archiver is { } archiver)
        {
            yield return Labelled(
                space.Name, "backup_overdue_seconds", "By how much its backup is older than the interval of backups.",
                Math.Max(0, (long)archiver.Age.TotalMilliseconds - backupIntervalMs) / 1000);
        }
    }

    /// <summary>Reads those of a member, in a turn of the replica.</summary>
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

        Figure Gauge(string key, string help, long value) => Labelled(name, key, help, value);
    }

    // Kubernetes gives every metric a label `namespace` of its own.
    private static Figure Labelled(string name, string key, string help, long value) =>
        new($"coord_namespace_{key}", FigureKind.Gauge, help, value) { Label = ("name", name) };
}
