using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>
/// Looks for the files that the next start needs. An operator or a cleaning job may delete, move or overwrite them. The
/// replica still has its state in memory, so a new segment and a new snapshot make the directory whole again. Only the
/// background uses this object, because it is also the one that removes files on purpose.
/// </summary>
internal sealed class FileWatch(
    string directory, IDisk disk, LogFiles files, LogMap map, SegmentFactory factory, SnapshotStore snapshots)
{
    // The newest snapshot that was lost.
    private LogIndex _lost;
    private volatile bool _isRepairing;

    /// <summary>Whether a lost file is not replaced yet. Any thread may ask.</summary>
    internal bool IsRepairing => _isRepairing;

    /// <summary>Reads a few sectors of each file, by its name, and reports what is gone.</summary>
    /// <exception cref="DiskException">The whole directory is gone, or the disk fails.</exception>
    internal void Check(ILogStoreObserver observer)
    {
        _ = disk.FreeBytes(directory);
        foreach ((LogIndex index, string path) in snapshots.DropLost(HasSize))
        {
            _lost = LogIndex.Max(_lost, index);
            if (index > Covered)
            {
                Report(path, observer);
            }
        }

        CheckManifest(observer);
        Segment[] segments = map.Segments();
        bool isCovered = LogIndex.Max(_lost, CheckSegments(segments, observer)) <= Covered;
        if (!isCovered && !snapshots.IsBusy)
        {
            observer.SnapshotNeeded();
        }
        else if (_isRepairing && isCovered && !segments[^1].IsLost && !files.IsManifestLost)
        {
            _isRepairing = false;
            observer.FilesReplaced();
        }
    }

    private LogIndex Covered => snapshots.Latest?.Index ?? default;

    // An older copy lacks the end of the segment. Later batches may have filled the end again, but not the place where
    // the last check left off.
    private static bool HasBatches(IDiskFile file, Segment segment)
    {
        (long before, long end) = (segment.CheckedEnd, segment.End);
        segment.CheckedEnd = end;
        return HasSector(file, segment, before - Sector.Bytes)
            && (before == end || (HasSector(file, segment, before) && HasSector(file, segment, end - Sector.Bytes)));
    }

    private static bool HasSector(IDiskFile file, Segment segment, long offset)
    {
        Span<byte> sector = stackalloc byte[Sector.Bytes];
        return file.Read(offset, sector) == Sector.Bytes
            && Sector.Check(sector, segment.Seed, offset, out _) == SectorState.Whole;
    }

    // Returns the newest entry that is in a lost segment.
    private LogIndex CheckSegments(Segment[] segments, ILogStoreObserver observer)
    {
        LogIndex lost = default;
        for (int i = 0; i < segments.Length; i++)
        {
            Segment segment = segments[i];
            bool isNewest = i == segments.Length - 1;
            LogIndex last = isNewest ? map.LastIndex : segments[i + 1].Header.PreviousIndex;
            if (!segment.IsLost && (isNewest || last > Covered)
                && !Passes(segment.Path, file => HasBatches(file, segment)))
            {
                Report(segment.Path, observer);
                segment.IsLost = true;
            }

            lost = segment.IsLost ? LogIndex.Max(lost, last) : lost;
        }

        return lost;
    }

    private void CheckManifest(ILogStoreObserver observer)
    {
        // Taken first, because the log may write a newer one at any time.
        Manifest known = files.Manifest;
        string path = Path.Combine(directory, FileNames.Manifest);
        if (!files.IsManifestLost && !Passes(path, file => Manifest.Read(file, path).IsAsNewAs(known)))
        {
            Report(path, observer);
            files.IsManifestLost = true;
        }
    }

    private void Report(string path, ILogStoreObserver observer)
    {
        _isRepairing = true;
        factory.DistrustSpares();
        observer.FileLost(path);
    }

    private bool HasSize(string path, long bytes) => Passes(path, file => file.Length >= bytes);

    private bool Passes(string path, Func<IDiskFile, bool> test)
    {
        try
        {
            using IDiskFile file = disk.OpenRead(path);
            return test(file);
        }
        catch (DiskException e)
        {
            // Other failures say nothing about the file. For instance, no descriptor may be left.
            return e.Error != DiskError.NotFound;
        }
        catch (StorageException)
        {
            return false;
        }
    }
}
