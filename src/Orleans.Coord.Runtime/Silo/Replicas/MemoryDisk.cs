using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime;

/// <summary>A disk in memory, for servers whose data need not outlive their process. Safe for concurrent use.</summary>
internal sealed class MemoryDisk : IDisk
{
    // The process's memory is the limit, so no replica has to wait for room.
    private const long Capacity = 1L << 40;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Content> _files = new(StringComparer.Ordinal);
    private readonly HashSet<string> _locks = new(StringComparer.Ordinal);

    public void CreateDirectory(string path)
    {
        // A directory is only a name.
    }

    public IDiskFile Create(string path)
    {
        lock (_gate)
        {
            var content = new Content();
            return _files.TryAdd(Name(path), content)
                ? content
                : throw new DiskException(DiskError.Io, "create", path, "it exists");
        }
    }

    public IDiskFile Open(string path)
    {
        lock (_gate)
        {
            return _files.TryGetValue(Name(path), out Content? content)
                ? content
                : throw new DiskException(DiskError.NotFound, "open", path, "there is no such file");
        }
    }

    public IReadOnlyList<string> List(string directory)
    {
        lock (_gate)
        {
            string prefix = Name(directory).TrimEnd('/') + "/";
            return [.. _files.Keys
                .Where(path => path.StartsWith(prefix, StringComparison.Ordinal))
                .Select(path => path[prefix.Length..])
                .Where(static name => !name.Contains('/', StringComparison.Ordinal))];
        }
    }

    public void Rename(string from, string to)
    {
        lock (_gate)
        {
            if (!_files.Remove(Name(from), out Content? content))
            {
                throw new DiskException(DiskError.NotFound, "rename", from, "there is no such file");
            }

            _files[Name(to)] = content;
        }
    }

    public void Delete(string path)
    {
        lock (_gate)
        {
            _files.Remove(Name(path));
        }
    }

    public void SyncDirectory(string path)
    {
        // Nothing outlives the process anyway.
    }

    public long FreeBytes(string directory) => Capacity;

    public IDisposable? TryLock(string path, out string owner)
    {
        owner = "this process";
        lock (_gate)
        {
            return _locks.Add(path) ? new Held(this, path) : null;
        }
    }

    // Windows puts backslashes between names.
    private static string Name(string path) => path.Replace('\\', '/');

    private sealed class Held(MemoryDisk disk, string path) : IDisposable
    {
        public void Dispose()
        {
            lock (disk._gate)
            {
                disk._locks.Remove(path);
            }
        }
    }

    /// <summary>A file's bytes in pages. Pages that were never written take no room.</summary>
    private sealed class Content : IDiskFile
    {
        private const int PageBytes = 64 * 1024;
        private readonly Lock _gate = new();
        private readonly List<byte[]?> _pages = [];
        private long _length;

        public long Length
        {
            get
            {
                lock (_gate)
                {
                    return _length;
                }
            }
        }

        public int Read(long offset, Span<byte> buffer)
        {
            lock (_gate)
            {
                int count = (int)Math.Clamp(_length - offset, 0, buffer.Length);
                for (int done = 0; done < count;)
                {
                    (int page, int from) = At(offset + done);
                    int part = Math.Min(count - done, PageBytes - from);
                    Span<byte> target = buffer.Slice(done, part);
                    if (_pages[page] is { } bytes)
                    {
                        bytes.AsSpan(from, part).CopyTo(target);
                    }
                    else
                    {
                        target.Clear();
                    }

                    done += part;
                }

                return count;
            }
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            lock (_gate)
            {
                Resize(Math.Max(_length, offset + bytes.Length));
                while (bytes.Length > 0)
                {
                    (int page, int from) = At(offset);
                    int part = Math.Min(bytes.Length, PageBytes - from);
                    bytes[..part].CopyTo((_pages[page] ??= new byte[PageBytes]).AsSpan(from));
                    bytes = bytes[part..];
                    offset += part;
                }
            }
        }

        public void Truncate(long length)
        {
            lock (_gate)
            {
                if (length < _length)
                {
                    (int page, int from) = At(length);
                    if (page < _pages.Count)
                    {
                        _pages[page]?.AsSpan(from).Clear();
                    }
                }

                Resize(length);
            }
        }

        public void Allocate(long length)
        {
            lock (_gate)
            {
                Resize(Math.Max(length, _length));
            }
        }

        public void Sync()
        {
            // Nothing outlives the process anyway.
        }

        public void Dispose()
        {
            // The bytes belong to the disk.
        }

        private static (int Page, int From) At(long offset) => ((int)(offset / PageBytes), (int)(offset % PageBytes));

        private void Resize(long length)
        {
            int pages = (int)((length + PageBytes - 1) / PageBytes);
            if (pages < _pages.Count)
            {
                _pages.RemoveRange(pages, _pages.Count - pages);
            }

            while (_pages.Count < pages)
            {
                _pages.Add(null);
            }

            _length = length;
        }
    }
}
