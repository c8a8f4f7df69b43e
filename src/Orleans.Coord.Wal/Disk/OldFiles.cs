using System.Globalization;

namespace Orleans.Coord.Wal;

/// <summary>
/// Files that are no longer needed, so that new ones are written over them. On many disks, it takes a tenth of a second
/// to free a large file's blocks, and the log's syncs wait for that. Once the directory is quiet, the files are deleted
/// in small steps. Only the background uses this object.
/// </summary>
internal sealed class OldFiles
{
    private const string Prefix = "old-";
    private const long StepBytes = 2 << 20;
    private const int MostKept = 32;
    private const int QuietSeconds = 5;

    // The log is quiet if it writes less than this share of a segment in a second.
    private const int QuietShare = 1000;
    private readonly string _directory;
    private readonly WalOptions _options;
    private readonly IDisk _disk;
    private readonly Func<bool> _hasRoom;
    private readonly List<OldFile> _kept = [];
    private long _number;
    private long _logBytes;
    private int _quietSeconds;

    private readonly record struct OldFile(string Path, long Bytes, Segment? Content);

    internal OldFiles(string directory, WalOptions options, IDisk disk, Func<bool> hasRoom)
    {
        (_directory, _options, _disk, _hasRoom) = (directory, options, disk, hasRoom);
        _number = disk.List(directory).Select(NumberOf).DefaultIfEmpty().Max();
    }

    /// <summary>Takes a file that nobody needs any more. It has no valid name from now on.</summary>
    /// <param name="path">The file.</param>
    /// <param name="content">The segment that it is, if the next one may rely on that.</param>
    internal void Add(string path, Segment? content = null)
    {
        string old = PathOf(++_number);
        try
        {
            _disk.Rename(path, old);
            using IDiskFile file = _disk.Open(old);
            long bytes = file.Length;
            // Somebody may still copy a snapshot, or keep a hard link to it as a backup. If only our name is deleted,
            // the file stays whole for them.
            if (bytes >= _options.LeastReusedBytes && !file.IsUsedElsewhere())
            {
                _kept.Add(new OldFile(old, bytes, content));
                _quietSeconds = 0;
                return;
            }
        }
        catch (DiskException e) when (e.IsShortage || IsOutOfReach(e))
        {
            // Perhaps it still has its first name.
            _disk.Delete(path);
        }

        _disk.Delete(old);
    }

    /// <summary>
    /// Gives the largest file of a right size a new name, to be written over. Returns null if there is none.
    /// <paramref name="content"/> is the segment that it contains, or null if the next one cannot rely on its content.
    /// </summary>
    internal IDiskFile? TryTake(string path, Func<long, bool> fits, out Segment? content)
    {
        OldFile old = _kept.Where(file => fits(file.Bytes)).OrderByDescending(file => file.Bytes).FirstOrDefault();
        content = old.Content;
        if (!_kept.Remove(old))
        {
            return null;
        }

        try
        {
            _disk.Rename(old.Path, path);
            // The name under which the content was valid must be durably gone before anything is overwritten.
            _disk.SyncDirectory(_directory);
            return _disk.Open(path);
        }
        catch (DiskException e) when (IsOutOfReach(e))
        {
            _disk.Delete(path);
            content = null;
            return null;
        }
    }

    /// <summary>No segment may rely on what the kept files contain.</summary>
    internal void ForgetContents()
    {
        for (int i = 0; i < _kept.Count; i++)
        {
            _kept[i] = _kept[i] with { Content = null };
        }
    }

    /// <summary>The background had nothing to do for a second. The log may have grown meanwhile.</summary>
    internal void PassSecond(long logBytes)
    {
        bool isQuiet = logBytes - _logBytes < _options.SegmentBytes / QuietShare;
        _quietSeconds = isQuiet ? _quietSeconds + 1 : 0;
        _logBytes = logBytes;
    }

    /// <summary>Frees a little, if there are too many files or nobody needs them. Returns whether it did.</summary>
    internal bool RunOnce()
    {
        bool isWanted = _kept.Count <= MostKept && _quietSeconds < QuietSeconds;
        if (_kept.Count == 0 || (isWanted && _hasRoom()))
        {
            return false;
        }

        // Small segments that were made in a hurry cannot become spare ones. They must not push out those that can.
        OldFile smallest = _kept.MinBy(static file => file.Bytes);
        OldFile shorter = smallest with { Bytes = smallest.Bytes - StepBytes };
        if (shorter.Bytes > 0 && TryShorten(smallest.Path, shorter.Bytes))
        {
            _kept[_kept.IndexOf(smallest)] = shorter;
            return true;
        }

        _disk.Delete(smallest.Path);
        _kept.Remove(smallest);
        return true;
    }

    // Returns false if the file cannot be opened. It can still be deleted then.
    private bool TryShorten(string path, long bytes)
    {
        try
        {
            _disk.SyncDirectory(_directory);
            using IDiskFile file = _disk.Open(path);
            file.Truncate(bytes);
            file.Sync();
            return true;
        }
        catch (DiskException e) when (e.IsShortage || IsOutOfReach(e))
        {
            return false;
        }
    }

    // An operator may delete a file to make room. A backup job may change its owner or mode, even through a hard link.
    private static bool IsOutOfReach(DiskException e) => e.Error is DiskError.NotFound or DiskError.AccessDenied;

    private static long NumberOf(string name) => name.StartsWith(Prefix, StringComparison.Ordinal)
        && long.TryParse(
            Path.GetFileNameWithoutExtension(name)[Prefix.Length..], NumberStyles.None, CultureInfo.InvariantCulture,
            out long number) ? number : 0;

    private string PathOf(long number) => Path.Combine(
        _directory, string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number}{FileNames.Temporary}"));
}
