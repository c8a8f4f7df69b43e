using System.Globalization;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>The decisions at opening that concern manifest, log and snapshots together.</summary>
internal static class DirectoryRecovery
{
    /// <summary>
    /// Clears away leftovers and reads the manifest. Writes the first manifest of an empty directory.
    /// </summary>
    internal static Manifest TakeManifest(
        IDisk disk, string directory, OldFiles old, Func<ulong> drawIncarnation)
    {
        Manifest? manifest = Manifest.Read(disk, directory);
        string? data = null;
        foreach (string name in disk.List(directory))
        {
            if (name == FileNames.Unfinished)
            {
                throw Refusal.Unfinished(directory);
            }

            if (name.EndsWith(FileNames.Temporary, StringComparison.Ordinal))
            {
                old.Add(Path.Combine(directory, name));
            }
            else if (FileNames.IsSegment(name, out _) || FileNames.IsSnapshot(name, out _, out _))
            {
                data = name;
            }
        }

        if (manifest is not null)
        {
            return manifest;
        }

        if (data is not null)
        {
            throw Refusal.Missing(
                Path.Combine(directory, FileNames.Manifest),
                $"there is data in the directory ({data}), but not this file");
        }

        manifest = new Manifest(drawIncarnation(), 0, 0);
        manifest.Write(disk, directory);
        return manifest;
    }

    /// <summary>
    /// Checks that snapshot and log together hold everything. Returns true if the log must restart after the snapshot.
    /// That is so if the log ends before the snapshot, or holds another leader's entry in its place. A crash between
    /// installing a snapshot and resetting the log leaves this state.
    /// </summary>
    internal static bool Reconcile(string directory, LogRecovery log, SnapshotStore snapshots)
    {
        SnapshotMetadata? latest = snapshots.Latest;
        LogIndex covered = latest?.Index ?? default;
        LogIndex first = log.Map.FirstIndex;
        bool isWhole = log.Entries is { } entries && log.Map.LastIndex >= covered
            ? entries.Reach(log.Map.LastIndex)
            : first <= covered.Next;
        if (!isWhole)
        {
            throw Uncovered(directory, log, snapshots, first - 1);
        }

        foreach ((_, _, StorageException why) in snapshots.Damaged)
        {
            log.Notes.Add($"{Refusal.Finding(why)} It is not needed, because the log reaches back far enough.");
        }

        if (log.Gap is not null)
        {
            log.Notes.Add($"{Refusal.Finding(log.Gap)} A snapshot covers what was in it.");
        }

        return latest is not null
            && (log.Map.LastIndex < covered || (first <= covered && log.TermAt(covered) != latest.Term));
    }

    /// <summary>Writes what is queued before there is an observer.</summary>
    internal static void WriteNow(LogWriter writer)
    {
        UnstartedObserver observer = new();
        WriterStep step = writer.WriteOnce(observer);
        if (step != WriterStep.Wrote)
        {
            throw observer.Error ?? Refusal.DiskFailed(
                new DiskException(DiskError.NoSpace, "write", "the log", "no space left"));
        }
    }

    private static StorageException Uncovered(
        string directory, LogRecovery log, SnapshotStore snapshots, LogIndex needed)
    {
        foreach ((LogIndex index, _, StorageException why) in snapshots.Damaged)
        {
            if (index >= needed)
            {
                return why;
            }
        }

        return log.Gap ?? Refusal.Missing(
            Path.Combine(directory, "snapshot-*.snap"),
            string.Create(
                CultureInfo.InvariantCulture,
                $"the log starts after entry {needed}, so a snapshot of entry {needed} or a later one is needed"));
    }
}
