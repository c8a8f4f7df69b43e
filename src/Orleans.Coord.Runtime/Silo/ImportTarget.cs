using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// Writes a tree as the first snapshot of a new data directory. Its index is above every imported zxid, so it can serve
/// clients that have seen those.
/// </summary>
internal static class ImportTarget
{
    /// <summary>
    /// The first zxid of a group that continues old data. Clients may have seen zxids that these data lack. They would
    /// refuse a server that is behind them, and fencing tokens would repeat.
    /// </summary>
    public static long ZxidAfter(long highest) => FirstZxids.After(highest, DateTimeOffset.UtcNow);

    /// <summary>Writes the tree, then reads it back and compares digests.</summary>
    /// <param name="path">The data directory.</param>
    /// <param name="voters">The members of the group that starts from it.</param>
    /// <param name="machine">The tree.</param>
    /// <param name="term">The group's first term; null for one above those of the group that the tree is from.</param>
    /// <param name="disk">Null for this machine's.</param>
    /// <param name="firstSegmentBytes">The size of the log's first file; null for the usual one.</param>
    /// <exception cref="StorageException">It cannot be written, or does not read back.</exception>
    public static void Write(
        string path, IEnumerable<ReplicaId> voters, CoordStateMachine machine, Term? term = null, IDisk? disk = null,
        long? firstSegmentBytes = null)
    {
        var metadata = new SnapshotMetadata(
            new LogIndex(machine.LastApplied), term ?? TermOf(machine.LastApplied),
            QuorumConfig.Create([.. voters]).WithTenures(machine.Ensemble.TenureOf).Encode());
        disk ??= new NativeDisk();
        var options = new WalOptions { OwnThreads = false, FirstSegmentBytes = firstSegmentBytes };
        using DataDirectory directory = DataDirectory.Open(path, options, disk);
        if (directory.Log.LastIndex.Value > 0)
        {
            throw new StartupException($"{path} holds a silo's log already; import into an empty folder.");
        }

        FirstTree.Begin(path, disk);
        directory.Log.Append([], new HardState(metadata.Term, ReplicaId.None, metadata.Index), 1);
        directory.Install(machine, metadata);
        ulong digest = CoordStateMachine.Restore(directory.Snapshots.ReadChunks(metadata)).Digest;
        if (digest != machine.Digest)
        {
            throw new StorageException($"Reading {path} back gave different data than what was written.");
        }

        // Otherwise a first start with wrong settings would decide this, and the others would refuse the member.
        FirstVoters.Settle(path, disk, [.. voters]);
        FirstTree.Write(path, disk, machine.LastApplied, digest);
    }

    /// <summary>Writes the first snapshot of an empty directory. After a crash, it has the tree or is empty.</summary>
    /// <exception cref="StorageException">It cannot be written.</exception>
    public static void Begin(DataDirectory directory, IEnumerable<ReplicaId> voters, CoordStateMachine tree, Term term)
    {
        directory.Log.Append([], new HardState(term, ReplicaId.None, default), 1);
        directory.Install(
            tree,
            new SnapshotMetadata(new LogIndex(tree.LastApplied), term, QuorumConfig.Create([.. voters]).Encode()));
    }

    /// <summary>
    /// Gives a stopped member a snapshot from beyond the end of its log, as if a leader had sent it. After a crash, the
    /// member has either its old data or the new.
    /// </summary>
    /// <exception cref="StorageException">It cannot be written.</exception>
    public static void Replace(string path, bool acceptTailLoss, CoordStateMachine machine, SnapshotMetadata metadata)
    {
        var options = new WalOptions { OwnThreads = false, AcceptTailLoss = acceptTailLoss };
        using DataDirectory directory = DataDirectory.Open(path, options, new NativeDisk());
        directory.Install(machine, metadata);
    }

    // A new group has zxids of a later epoch, and with them terms above those of the old group: an old member that is
    // started beside it by mistake never leads it. They stay far below the terms that members refuse as impossible.
    private static Term TermOf(long zxid)
    {
        const int ZxidBits = 32;
        const int TermBits = 20;
        // A zxid from the clock gives about one term for each second.
        long term = zxid < FirstZxids.OfClock ? zxid >> ZxidBits << TermBits : zxid >> TermBits;
        return new Term(Math.Clamp(term, 1, 1L << 31));
    }
}
