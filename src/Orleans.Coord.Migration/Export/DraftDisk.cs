using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Export;

/// <summary>
/// Shows the files of a real directory, and keeps all changes in memory. Opening a log repairs it, for instance by
/// cutting a damaged batch. A command that only reads must not do that to what may be the last copy.
/// </summary>
/// <param name="isIdle">Whether a silo may have the directory, because its member is known not to write.</param>
internal sealed class DraftDisk(bool isIdle = false) : IDisk
{
    private const int CopyBytes = 1 << 20;

    private readonly NativeDisk _real = new();
    private readonly Dictionary<string, Draft> _files = new(StringComparer.Ordinal);

    public void CreateDirectory(string path)
    {
        // It exists.
    }

    public IDiskFile Create(string path) => new DraftFile(_files[path] = new Draft(path) { Copy = NewCopy() }, null);

    public IDiskFile Open(string path)
    {
        Draft draft = Find(path, "open");
        return new DraftFile(draft, draft.Copy is null ? _real.OpenRead(draft.RealPath) : null);
    }

    public IReadOnlyList<string> List(string directory) =>
        [.. _files.Keys.Select(static path => Path.GetFileName(path))];

    public void Rename(string from, string to)
    {
        _files[to] = Find(from, "rename");
        _files.Remove(from);
    }

    public void Delete(string path) => _files.Remove(path);

    public void SyncDirectory(string path)
    {
        // Nothing is to last.
    }

    public long FreeBytes(string directory) => 1L << 40;

    /// <summary>Takes the real lock, and then finds the files beside it. So no silo changes them meanwhile.</summary>
    public IDisposable? TryLock(string path, out string owner)
    {
        IDisposable? held = _real.TryLock(path, out owner);
        string directory = Path.GetDirectoryName(path)!;
        foreach (string file in _real.List(directory).Select(name => Path.Combine(directory, name)))
        {
            _files[file] = new Draft(file);
        }

        return held ?? (isIdle ? Stream.Null : null);
    }

    private static IDiskFile NewCopy() => new MemoryDisk().Create("copy");

    private Draft Find(string path, string operation) => _files.GetValueOrDefault(path)
        ?? throw new DiskException(DiskError.NotFound, operation, path, "there is no such file");

    /// <summary>A real file, and its copy from the first change on.</summary>
    private sealed record Draft(string RealPath)
    {
        public IDiskFile? Copy { get; set; }
    }

    private sealed class DraftFile(Draft draft, IDiskFile? real) : IDiskFile
    {
        public long Length => (draft.Copy ?? real!).Length;

        public int Read(long offset, Span<byte> buffer) => (draft.Copy ?? real!).Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => Copy().Write(offset, bytes);

        public void Truncate(long length) => Copy().Truncate(length);

        public void Allocate(long length) => Copy().Allocate(length);

        public void Sync()
        {
            // Nothing is to last.
        }

        public void Dispose() => real?.Dispose();

        private IDiskFile Copy()
        {
            if (draft.Copy is null)
            {
                IDiskFile copy = NewCopy();
                byte[] buffer = new byte[CopyBytes];
                while (real!.Read(copy.Length, buffer) is > 0 and int count)
                {
                    copy.Write(copy.Length, buffer.AsSpan(0, count));
                }

                draft.Copy = copy;
            }

            return draft.Copy;
        }
    }
}
