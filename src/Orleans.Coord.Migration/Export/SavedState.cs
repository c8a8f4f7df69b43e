using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Export;

/// <summary>A silo's state on disk.</summary>
/// <param name="Machine">The tree after all entries of the log.</param>
/// <param name="Group">The group's voters after them.</param>
/// <param name="Last">The log's last entry.</param>
/// <param name="Committed">Up to where the group has decided, as far as this member has recorded it.</param>
internal sealed record SavedState(CoordStateMachine Machine, QuorumConfig Group, LogIndex Last, LogIndex Committed)
{
    private const int ReadBytes = 1 << 20;

    /// <summary>The term of the last entry.</summary>
    public Term LastTerm { get; init; }

    /// <summary>How many of the last entries may not have been acknowledged.</summary>
    public long Undecided => Math.Max(0, Last.Value - Committed.Value);

    /// <summary>What was left out of the log, for the operator.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>Reads a snapshot that a silo took.</summary>
    /// <exception cref="StartupException">It is not a snapshot, or is damaged or from a newer version.</exception>
    public static CoordStateMachine OfSnapshot(string file) => Reading(
        () => CoordStateMachine.Restore(SnapshotFile.ReadChunks(Path.GetFullPath(file), new NativeDisk())));

    /// <summary>Reads a stopped silo's data directory: its newest snapshot and the log after it.</summary>
    /// <exception cref="StartupException">It is not a data directory or is in use, or one member's files cannot tell
    /// what the group has decided.</exception>
    public static CoordStateMachine OfDirectory(string path)
    {
        RequireData(path);
        SavedState saved = OfMember(path);
        // One of several members cannot tell alone which of its last entries are valid.
        bool isDecided = saved.Committed >= saved.Last || (!saved.Group.IsJoint && saved.Group.Voters.Length <= 1);
        return isDecided
            ? saved.Machine
            : throw new StartupException(
                $"{path} belongs to a group of {saved.Group.Voters.Length} members, and the group may not have "
                + "accepted its last entries. Take a snapshot from the running group (GET /commands/snapshot), and "
                + "pass it with --from-snapshot.");
    }

    /// <summary>Refuses a folder that no silo has used. It would read as an empty tree.</summary>
    /// <exception cref="StartupException">It is not a data directory.</exception>
    public static void RequireData(string path)
    {
        if (!DataDirectory.Exists(path))
        {
            throw new StartupException(Directory.Exists(path)
                ? $"{path} is not a silo's data directory: it has no file MANIFEST."
                : $"There is no folder {path}.");
        }
    }

    /// <summary>
    /// Reads a stopped member's directory with all entries of its log, even those that the group may not have
    /// committed. Changes none of its data files.
    /// </summary>
    /// <param name="path">The directory.</param>
    /// <param name="acceptTailLoss">Whether to cut off a damaged last batch.</param>
    /// <param name="isIdle">Whether the member may run, because it has no quorum and so appends nothing.</param>
    /// <exception cref="StartupException">It is in use, damaged, or from a newer version.</exception>
    public static SavedState OfMember(string path, bool acceptTailLoss = false, bool isIdle = false) => Reading(() =>
    {
        var options = new WalOptions { OwnThreads = false, AcceptTailLoss = acceptTailLoss };
        string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        using DataDirectory directory = DataDirectory.Open(folder, options, new DraftDisk(isIdle));
        return Of(directory, new NativeDisk());
    });

    /// <summary>Reads an open directory with all entries of its log.</summary>
    public static SavedState Of(DataDirectory directory, IDisk disk) => Replay(
        directory, disk,
        directory.Snapshots.Latest is { } latest
            ? CoordStateMachine.Restore(directory.Snapshots.ReadChunks(latest))
            : new CoordStateMachine());

    private static T Reading<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is StorageException or SnapshotFormatException or FeatureLevelException)
        {
            throw new StartupException(e.Message, e);
        }
    }

    private static SavedState Replay(DataDirectory directory, IDisk disk, CoordStateMachine machine)
    {
        var result = new ApplyResult();
        var entries = new List<Entry>();
        QuorumConfig group = directory.Snapshots.Latest is { } latest
            && QuorumConfig.TryDecode(latest.Configuration.Span, out QuorumConfig? saved)
                ? saved
                : Beginning(directory, disk);
        LogIndex last = directory.Log.LastIndex;
        for (var next = new LogIndex(machine.LastApplied + 1); next <= last; next = entries[^1].Index.Next)
        {
            entries.Clear();
            directory.Log.Read(next, last, ReadBytes, entries);
            foreach (Entry entry in entries)
            {
                if (entry.Kind == EntryKind.Configuration
                    && QuorumConfig.TryDecode(entry.Payload.Span, out QuorumConfig? changed))
                {
                    group = changed;
                }

                machine = EntryReplay.Apply(machine, entry, result);
            }
        }

        return new SavedState(machine, group, last, directory.Log.HardState.Commit)
        {
            LastTerm = entries is [.., var newest] ? newest.Term : directory.Snapshots.Latest?.Term ?? default,
            Notes = directory.Notes,
        };
    }

    // Without a snapshot, and until the voters change, only the file names them.
    private static QuorumConfig Beginning(DataDirectory directory, IDisk disk) =>
        FirstVoters.Read(directory.Path, disk) is { Count: > 0 } voters
            ? QuorumConfig.Create([.. voters])
            : QuorumConfig.Empty;
}
