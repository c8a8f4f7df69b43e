using Orleans.Coord.Consensus;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// How a default tree begins. The founder with the lowest id writes an empty tree as its first snapshot, with a zxid
/// from the clock. The other founders begin with empty logs. The first election needs the vote of every founder, so
/// only that founder can win, and the others get the tree from it. A founder that has data gives no such vote, so
/// members that have lost their disks never found a second group while it is away.
/// </summary>
internal static class Founding
{
    // The first leader has a later term.
    private static readonly Term _termOfEmptyTree = new(1);

    /// <summary>Writes the empty tree, if this member is the first founder and has never started.</summary>
    /// <exception cref="Replication.StorageException">The data directory cannot be used.</exception>
    public static void Prepare(CoordSettings settings, ReplicaStorage storage, IReadOnlyList<ReplicaId> founders)
    {
        if (settings.IsOfNamespace || storage.Disk is RecordDisk || founders.Count == 0
            || founders.Min() != settings.Replica || FirstVotersOf(storage) is not null)
        {
            return;
        }

        // A silo may start on a disk that is low, and the tree takes a few hundred bytes.
        WalOptions options = ReplicaHost.WalOptionsOf(settings) with { OwnThreads = false, ReserveBytes = 0 };
        using DataDirectory directory = DataDirectory.Open(storage.Path, options, storage.Disk);
        if (directory.Log.LastIndex.Value == 0)
        {
            long zxid = Math.Max(FirstZxids.At(DateTimeOffset.UtcNow), FirstZxids.OfClock);
            ImportTarget.Begin(directory, founders, CoordStateMachine.FoundedAt(zxid), _termOfEmptyTree);
        }
    }

    /// <summary>The voters that the data began with; null before the first start.</summary>
    /// <exception cref="Replication.StorageException">The data directory cannot be read.</exception>
    public static IReadOnlyList<ReplicaId>? FirstVotersOf(ReplicaStorage storage) =>
        storage.Disk is MemoryDisk || Directory.Exists(storage.Path)
            ? FirstVoters.Read(storage.Path, storage.Disk)
            : null;

    /// <summary>Whether a member of the root group has nothing from a leader or an import.</summary>
    public static bool IsEmpty(DataDirectory directory) =>
        directory.Log.LastIndex.Value == 0 || HasOnlyEmptyTree(directory);

    /// <summary>Whether a member of the root group has written the empty tree, and has not been elected yet.</summary>
    public static bool HasOnlyEmptyTree(DataDirectory directory) =>
        directory.Snapshots.Latest is { } first && IsEmptyTree(first) && first.Index >= directory.Log.LastIndex;

    /// <summary>Whether a snapshot is the empty tree with which its group began.</summary>
    public static bool IsEmptyTree(SnapshotMetadata snapshot) =>
        snapshot.Index.Value >= FirstZxids.OfClock && snapshot.Term == _termOfEmptyTree;

    /// <summary>Until the log has an entry after this term, the member needs all votes. Null if it has one.</summary>
    public static Term? TermBeforeFirstLeader(DataDirectory directory) =>
        IsEmpty(directory) ? directory.Snapshots.Latest?.Term ?? default : null;
}
