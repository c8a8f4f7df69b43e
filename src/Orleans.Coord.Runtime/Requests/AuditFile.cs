using System.Collections.Concurrent;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>A file of the audit log, which no other silo may write. One thread at a time may use it.</summary>
internal sealed class AuditFile : IDisposable
{
    // Linux's EAGAIN.
    private const int LockIsHeld = 11;

    // The lock belongs to the process, so it does not keep out another server of the same process.
    private static readonly ConcurrentDictionary<string, FileStream> _open = new();

    // No other silo can write the file while this is open.
    private readonly FileStream _file;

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
        FileStream file = SecretFile.Open(path, options, UnixFileMode.GroupRead);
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
    public void Append(ReadOnlySpan<byte> lines) => _file.Write(lines);

    /// <inheritdoc/>
    public void Dispose() => Close(_file);

    private static void Close(FileStream file)
    {
        _open.TryRemove(new(file.Name, file));
        file.Dispose();
    }
}
