using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Raises the zxid of a log in a store to the clock, so that fencing tokens rise even if the store has lost writes.
/// A zxid is a log index, so this takes a snapshot. It keeps the sessions, because their clients may still hold locks.
/// </summary>
internal static class ClockLeap
{
    private const int ReadBytes = 1 << 20;

    /// <summary>Leaps, and returns the new zxid. After a crash, the log has either the old zxid or the new.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="storage">Claimed, and perhaps empty. No replica runs on it.</param>
    /// <param name="now">The log's time, because this silo's clock may be wrong.</param>
    /// <param name="logger">Learns of an import.</param>
    /// <exception cref="StartupException">The snapshot that the settings name cannot be imported.</exception>
    /// <exception cref="StorageException">The log cannot be read or written.</exception>
    public static long Make(CoordSettings settings, ReplicaStorage storage, DateTimeOffset now, ILogger logger)
    {
        WalOptions options = ReplicaHost.WalOptionsOf(settings) with
        {
            OwnThreads = false,
            SnapshotsKept = storage.SnapshotsKept,
            LeastReusedBytes = long.MaxValue,
        };
        using DataDirectory directory = DataDirectory.Open(storage.Path, options, storage.Disk);
        CoordStateMachine tree = Replay(directory);
        tree = SnapshotImport.TreeFor(settings, storage, tree.LastApplied, logger) ?? tree;
        long zxid = FirstZxids.After(tree.LastApplied, now);
        tree.Advance(zxid);
        var term = new Term(Math.Max(1, directory.Log.HardState.Term.Value));
        ImportTarget.Replace(
            directory, tree, new SnapshotMetadata(new LogIndex(zxid), term, QuorumConfig.Create([new(1)]).Encode()));
        return zxid;
    }

    // In a group of one, each entry in the log is committed.
    private static CoordStateMachine Replay(DataDirectory directory)
    {
        CoordStateMachine tree = Replica.ReadTree(directory.Snapshots) ?? new();
        var result = new ApplyResult();
        List<Entry> entries = [];
        while (tree.LastApplied < directory.Log.LastIndex.Value)
        {
            entries.Clear();
            directory.Log.Read(new LogIndex(tree.LastApplied + 1), directory.Log.LastIndex, ReadBytes, entries);
            entries.ForEach(entry => tree = EntryReplay.Apply(tree, entry, result));
        }

        return tree;
    }
}
