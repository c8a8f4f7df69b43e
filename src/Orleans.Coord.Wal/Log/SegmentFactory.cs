namespace Orleans.Coord.Wal;

/// <summary>
/// Makes empty segments: allocated in advance, filled with zeros and synced. An append to a growing file would double
/// the cost of a sync, and blank sectors prove after a crash what was never written. The next full-sized segment is
/// made in the background. If there is a trimmed one, its file is used, and its sectors can remain. After a crash they
/// prove the same, because they are sealed for the trimmed segment.
/// </summary>
internal sealed class SegmentFactory(string directory, WalOptions options, IDisk disk, OldFiles old, SpaceMonitor space)
{
    private const int ChunkBytes = 1 << 20;
    private const int MostGrowths = 8;
    private const string SpareName = "spare" + FileNames.Temporary;
    private const string QuickName = "segment" + FileNames.Temporary;
    private static readonly byte[] Zeros = new byte[ChunkBytes];
    private readonly Lock _gate = new();
    private readonly Queue<(Segment Segment, bool IsLost)> _retired = new();
    private IDiskFile? _ready;
    private IDiskFile? _preparing;
    private long _former;
    private long _preparedBytes;
    private bool _wanted;

    private long QuickBytes => Math.Min(options.QuickSegmentBytes, options.SegmentBytes);

    /// <summary>Whether a log that has begun small should go on without a spare after this segment.</summary>
    internal bool IsStillSmall(Segment segment) =>
        options.FirstSegmentBytes is not null && segment.Header.Capacity < QuickBytes;

    /// <summary>Asks for the next full-sized segment.</summary>
    internal void WantSpare()
    {
        lock (_gate)
        {
            _wanted = _ready is null;
        }
    }

    /// <summary>Takes segments that are no longer needed, to reuse or delete them.</summary>
    internal void Retire(IEnumerable<Segment> segments)
    {
        lock (_gate)
        {
            foreach (Segment segment in segments)
            {
                _retired.Enqueue((segment, segment.IsLost));
            }
        }
    }

    /// <summary>
    /// An empty segment with room for a batch: the prepared one, or a small one made now. Its zeros become durable no
    /// later than the header, which the caller writes and syncs. <c>Former</c> is for this header.
    /// </summary>
    internal (IDiskFile File, string Path, long Former) Take(long neededBytes, long segmentsBefore)
    {
        lock (_gate)
        {
            if (_ready is not null && options.SegmentBytes >= neededBytes)
            {
                IDiskFile ready = _ready;
                _ready = null;
                return (ready, PathOf(SpareName), _former);
            }
        }

        string path = PathOf(QuickName);
        long grown = (options.FirstSegmentBytes ?? QuickBytes) << (2 * (int)Math.Min(segmentsBefore, MostGrowths));
        long wanted = Math.Max(neededBytes, Math.Min(grown, QuickBytes));
        long bytes = (wanted + Sector.Bytes - 1) / Sector.Bytes * Sector.Bytes;
        disk.Delete(path);
        IDiskFile file = disk.Create(path);
        try
        {
            file.Allocate(bytes);
            Zero(file, 0, bytes);
            return (file, path, 0);
        }
        catch (DiskException)
        {
            // On a full disk, the part that did fit must not stay.
            file.Dispose();
            disk.Delete(path);
            throw;
        }
    }

    /// <summary>
    /// Does one piece of background work. Returns false if there is none. Lack of space is not an error.
    /// </summary>
    internal bool RunOnce()
    {
        if (_preparing is not null)
        {
            return PrepareMore(_preparing);
        }

        (Segment Segment, bool IsLost) retired;
        bool isRetired;
        bool wanted;
        lock (_gate)
        {
            wanted = _wanted && _ready is null;
            isRetired = _retired.TryDequeue(out retired);
        }

        if (isRetired)
        {
            retired.Segment.File.Dispose();
            old.Add(retired.Segment.Path, retired.IsLost ? null : retired.Segment);
            return true;
        }

        return wanted && BeginSpare();
    }

    /// <summary>Somebody may have written into the spare files, so they must be filled with zeros again.</summary>
    internal void DistrustSpares()
    {
        old.ForgetContents();
        lock (_gate)
        {
            _ready?.Dispose();
            _preparing?.Dispose();
            (_ready, _preparing) = (null, null);
        }
    }

    internal void Close()
    {
        _ready?.Dispose();
        _preparing?.Dispose();
        foreach ((Segment segment, _) in _retired)
        {
            segment.File.Dispose();
        }
    }

    internal static void Zero(IDiskFile file, long from, long to)
    {
        for (long at = from; at < to; at += ChunkBytes)
        {
            file.Write(at, Zeros.AsSpan(0, (int)Math.Min(ChunkBytes, to - at)));
        }
    }

    private bool BeginSpare()
    {
        (_former, _preparedBytes) = (0, 0);
        disk.Delete(PathOf(SpareName));
        try
        {
            _preparing = old.TryTake(
                PathOf(SpareName), bytes => bytes == options.SegmentBytes, out Segment? content);
            if (content is not null)
            {
                // What lies behind its batches may come from a still older one.
                bool keepOlder = Plants.Built && (options.Faults & WalFaults.KeepOlder) != 0;
                (_former, _preparedBytes) = (content.Header.Number, keepOlder ? options.SegmentBytes : content.End);
            }

            if (_preparing is not null)
            {
                return true;
            }

            // The reserve is for writes that cannot wait. A spare segment can.
            if (disk.FreeBytes(directory) < space.Reserve + options.SegmentBytes)
            {
                return false;
            }

            _preparing = disk.Create(PathOf(SpareName));
            _preparing.Allocate(options.SegmentBytes);
            return true;
        }
        catch (DiskException e) when (e.IsShortage)
        {
            GiveUp(_preparing);
            return false;
        }
    }

    private bool PrepareMore(IDiskFile file)
    {
        try
        {
            // Synced piece by piece, so that the log's own syncs never queue behind a whole segment of zeros.
            long end = Math.Min(_preparedBytes + ChunkBytes, options.SegmentBytes);
            Zero(file, _preparedBytes, end);
            file.Sync();
            _preparedBytes = end;
        }
        catch (DiskException e) when (e.IsShortage || e.Error == DiskError.NotFound)
        {
            GiveUp(file);
            return false;
        }

        if (_preparedBytes == options.SegmentBytes)
        {
            lock (_gate)
            {
                _ready = file;
                _preparing = null;
                _wanted = false;
            }
        }

        return true;
    }

    private void GiveUp(IDiskFile? file)
    {
        _preparing = null;
        file?.Dispose();
        disk.Delete(PathOf(SpareName));
    }

    private string PathOf(string name) => Path.Combine(directory, name);
}
