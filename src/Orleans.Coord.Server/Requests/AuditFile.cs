using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Requests;

/// <summary>
/// A file of the audit log. Many lines are written past the system's cache. That takes a quarter of the processor time,
/// and leaves the cache's memory to the data. One thread at a time may use it.
/// </summary>
internal sealed class AuditFile : IDisposable
{
    // Past the cache, a file system takes whole blocks, from memory that begins at a multiple of a block's size.
    private const int BlockBytes = 4096;

    // Writing fewer past the cache would take longer.
    private const int ManyBytes = 256 << 10;
    private const int MostAtOnce = 1 << 20;

    // Linux's EAGAIN.
    private const int LockIsHeld = 11;

    // The lock belongs to the process, so it does not keep out another server of the same process.
    private static readonly ConcurrentDictionary<string, FileStream> _open = new();

    // No other silo can write the file while this is open.
    private readonly FileStream _file;
    private IDiskFile? _pastCache;
    private Memory<byte> _blocks;

    private AuditFile(FileStream file) => _file = file;

    /// <summary>Its size in bytes.</summary>
    public long Length => _file.Position;

    /// <summary>Opens a file, or creates it. Its owner may write it, and its group may read it.</summary>
    public static AuditFile Open(string path)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.Append, Access = FileAccess.Write, Share = FileShare.Read, BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        }

        var file = new FileStream(path, options);
        if (!file.CanSeek)
        {
            file.Dispose();
            throw new IOException("it is a pipe or a terminal, but must be a regular file");
        }

        try
        {
            if (!_open.TryAdd(file.Name, file))
            {
                throw new IOException("It is open in this process.", LockIsHeld);
            }

            if (OperatingSystem.IsLinux())
            {
                // Sharing modes keep no writer out here. Two would overwrite each other's lines.
                file.Lock(0, 1);
            }
        }
        catch (IOException e) when (e.HResult == LockIsHeld)
        {
            Close(file);
            throw new IOException("another silo writes to it", e);
        }
        catch (IOException)
        {
            // This file system has no locks.
        }

        return new AuditFile(file);
    }

    /// <summary>Writes lines at the end. Other processes can read them at once.</summary>
    public void Append(ReadOnlySpan<byte> lines)
    {
        if (lines.Length >= ManyBytes && OperatingSystem.IsLinux())
        {
            int untilBlock = (int)(-Length & (BlockBytes - 1));
            _file.Write(lines[..untilBlock]);
            lines = lines[untilBlock..];
            while (lines.Length >= BlockBytes && TryWriteBlocks(ref lines))
            {
            }
        }

        _file.Write(lines);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _pastCache?.Dispose();
        Close(_file);
    }

    private static void Close(FileStream file)
    {
        _open.TryRemove(new(file.Name, file));
        file.Dispose();
    }

    private bool TryWriteBlocks(ref ReadOnlySpan<byte> lines)
    {
        if (_pastCache is null)
        {
            // Not by its name, which an operator may have changed.
            _pastCache = new NativeDisk().Open($"/proc/self/fd/{_file.SafeFileHandle.DangerousGetHandle()}");
            byte[] array = GC.AllocateUninitializedArray<byte>(MostAtOnce + BlockBytes, pinned: true);
            int start = (int)(-Marshal.UnsafeAddrOfPinnedArrayElement(array, 0) & (BlockBytes - 1));
            _blocks = array.AsMemory(start, MostAtOnce);
        }

        int count = Math.Min(lines.Length, MostAtOnce) & -BlockBytes;
        lines[..count].CopyTo(_blocks.Span);
        if (!_pastCache.TryWritePastCache(Length, _blocks.Span[..count]))
        {
            return false;
        }

        _file.Position += count;
        lines = lines[count..];
        return true;
    }
}
