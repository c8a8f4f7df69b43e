using Orleans.Coord.Consensus;

namespace Orleans.Coord.Wal;

/// <summary>Where writing continues: the last segment, the next batch's number, the newest hard state.</summary>
internal readonly record struct LogPosition(Segment Segment, long NextSequence, HardState HardState);

/// <summary>Gives segments their header and name.</summary>
internal sealed class LogFiles(
    string directory, Manifest manifest, IDisk disk, SegmentFactory factory, Action wakeBackground, long lastNumber)
{
    private long _number = lastNumber;
    private volatile Manifest _manifest = manifest;

    /// <summary>The newest manifest that was written.</summary>
    internal Manifest Manifest => _manifest;

    /// <summary>Whether the manifest's file is gone or old. The start of a segment writes it again.</summary>
    internal bool IsManifestLost { get; set; }

    /// <summary>
    /// Starts the next segment. Its header is durable before its name, and its name before any batch in it. So a named
    /// segment without a good header is damaged, not torn.
    /// </summary>
    internal Segment Start(int batchBytes, long firstSequence, LogIndex previousIndex, HardState hardState) =>
        TemporaryFile.Publish(() => StartOnce(batchBytes, firstSequence, previousIndex, hardState));

    private Segment StartOnce(int batchBytes, long firstSequence, LogIndex previousIndex, HardState hardState)
    {
        (IDiskFile file, string temporary, long former) = factory.Take(Sector.Bytes + (long)batchBytes, _number);
        try
        {
            if (former != 0 && _manifest.Format < Manifest.OverwritingFormat)
            {
                // From now on, older versions refuse the directory. They would take the old content for damage.
                Write(_manifest with { Format = Manifest.OverwritingFormat });
            }

            SegmentHeader header = new(
                _manifest.Incarnation, _number + 1, file.Length, firstSequence, previousIndex, hardState, former);
            Span<byte> sector = stackalloc byte[Sector.Bytes];
            header.Encode(sector);
            file.Write(0, sector);
            file.Sync();
            string path = Path.Combine(directory, FileNames.Segment(_number + 1));
            disk.Rename(temporary, path);
            disk.SyncDirectory(directory);
            file = Reopen(file, path);

            // From now on, a lost newest segment is noticed. If this fails, the next attempt replaces the empty file.
            Write(_manifest with { NewestSegment = _number + 1 });
            _number++;
            return new Segment(path, file, header);
        }
        catch (DiskException)
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Makes older versions refuse the directory, because they would take packed entries for damage. Returns false if
    /// there is no space or no descriptor for that.
    /// </summary>
    internal bool TryAnnouncePacking()
    {
        try
        {
            if (_manifest.Format < Manifest.PackedFormat)
            {
                Write(_manifest with { Format = Manifest.PackedFormat });
            }

            return true;
        }
        catch (DiskException e) when (e.IsShortage)
        {
            return false;
        }
    }

    private void Write(Manifest changed)
    {
        changed.Write(disk, directory);
        _manifest = changed;
        IsManifestLost = false;
    }

    // Opened again under its final name, so that errors show it.
    private IDiskFile Reopen(IDiskFile file, string path)
    {
        IDiskFile named;
        try
        {
            named = disk.Open(path);
        }
        catch (DiskException e) when (e.IsShortage || e.Error == DiskError.AccessDenied)
        {
            // It is the same file.
            return file;
        }

        file.Dispose();
        return named;
    }

    /// <summary>Asks for the next segment in time, once this one is half full.</summary>
    internal void Used(Segment segment)
    {
        if (!segment.SpareWanted && segment.End > segment.Header.Capacity / 2 && !factory.IsStillSmall(segment))
        {
            segment.SpareWanted = true;
            factory.WantSpare();
            wakeBackground();
        }
    }
}
