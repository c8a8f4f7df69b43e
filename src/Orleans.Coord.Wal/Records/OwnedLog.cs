using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Wal;

/// <summary>
/// The log in a store as its new owner has loaded it, before the replica starts. The holders' sessions run out
/// meanwhile, so each record is read once, and the tree is not written again.
/// </summary>
internal sealed class OwnedLog
{
    private readonly DataDirectory _directory;
    private readonly IDisk _disk;

    /// <summary>Reads the snapshot, and applies the whole log. In a group of one, each entry is committed.</summary>
    /// <param name="directory">Opened with <see cref="Adapt"/>, and not started.</param>
    /// <param name="disk">The directory's disk.</param>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    /// <exception cref="FeatureLevelException">It has a level that this version does not know.</exception>
    public OwnedLog(DataDirectory directory, IDisk disk)
    {
        (_directory, _disk) = (directory, disk);
        Gaps = GapFile.Read(directory.Path, disk);
        Tree = Replica.ReadTree(directory.Snapshots) ?? new();
        Term term = directory.Snapshots.Latest?.Term ?? default;
        var result = new ApplyResult();
        foreach (Entry entry in directory.Recovered!.Take())
        {
            if (entry.Kind == EntryKind.Command && Command.LevelOf(entry.Payload.Span) is var level
                && level > FeatureLevels.Latest)
            {
                throw FeatureLevelException.Above($"Entry {entry.Index}", level, FeatureLevels.Latest);
            }

            SkipTo(entry.Index.Value - 1);
            (Tree, term) = (EntryReplay.Apply(Tree, entry, result), entry.Term);
        }

        SkipTo(directory.Log.LastIndex.Value);
        End = new(directory.Log.LastIndex, term, QuorumConfig.Create([new(1)]).Encode());
    }

    /// <summary>The state after the whole log.</summary>
    public CoordStateMachine Tree { get; private set; }

    /// <summary>Where the log ends. The replica starts as if it had a snapshot from there.</summary>
    public SnapshotMetadata End { get; private set; }

    /// <summary>The zxids that this owner and earlier ones have skipped, oldest first.</summary>
    public IReadOnlyList<ZxidGap> Gaps { get; private set; }

    /// <summary>The highest zxid so far. A crash may have come between a gap's record and its leap.</summary>
    public long HighestZxid => Math.Max(Tree.LastApplied, Gaps is [.., var newest] ? newest.Last : 0);

    /// <summary>The options with which an owner opens its directory.</summary>
    public static WalOptions Adapt(WalOptions options) => options with
    {
        IsOwned = true,

        // The store keeps what it has confirmed. A second snapshot would only double the log that a take-over reads.
        SnapshotsKept = 1,

        // A new file costs nothing there. An old one keeps its records, and a write into it reads them first.
        LeastReusedBytes = long.MaxValue,
    };

    /// <summary>
    /// Raises the zxid, so that fencing tokens rise even if the store has lost writes. The sessions stay, because their
    /// clients may still hold locks. After a crash, the log has either the old zxid or the new.
    /// </summary>
    /// <param name="zxid">Above <see cref="HighestZxid"/>.</param>
    /// <param name="level">The log's feature level.</param>
    /// <exception cref="StorageException">The log cannot be written.</exception>
    public void Leap(long zxid, byte level)
    {
        if (Tree.Sessions.Count > 0)
        {
            // This comes first, because the next owner could not tell where an unrecorded gap began.
            Gaps = GapFile.Add(_directory.Path, _disk, Gaps, new(Tree.LastApplied + 1, zxid));
        }

        // Silos of a lower level may own the log next, and they take a gap without a snapshot for damage.
        if (level < FeatureLevels.LogGaps || _directory.Snapshots.Latest is null)
        {
            Begin(Tree, zxid);
            return;
        }

        Tree.Leap(zxid);
        End = End with { Index = new(zxid) };
        _directory.RestartLog(End);
    }

    /// <summary>Does the same, and ends all sessions. Their clients must have given up their locks.</summary>
    /// <exception cref="StorageException">The log cannot be written.</exception>
    public void LeapWithoutSessions(long zxid) => Begin(
        Tree.Sessions.Count == 0
            ? Tree
            : Tree.At(Tree.LastApplied + 1, Tree.LastTime, Tree.Ensemble, Tree.FeatureLevel),
        zxid);

    /// <summary>Lets the log go on with a snapshot of a tree, at a zxid above those of that tree and the log.</summary>
    /// <exception cref="StorageException">The log cannot be written.</exception>
    public void Begin(CoordStateMachine tree, long zxid)
    {
        tree.Leap(zxid);
        Tree = tree;
        End = End with { Index = new(zxid), Term = new(Math.Max(1, End.Term.Value)) };
        _directory.Install(Tree, End);
    }

    private void SkipTo(long zxid)
    {
        if (zxid > Tree.LastApplied)
        {
            Tree.Leap(zxid);
        }
    }
}
