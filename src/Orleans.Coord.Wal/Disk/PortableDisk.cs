using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Coord.Wal;

/// <summary>
/// The machine's own file system, through .NET's file API. It writes the same files as <see cref="LinuxDisk"/>, and is
/// as careful about flushes. It reuses no old files, and notices less of what an operator does to a running directory.
/// </summary>
internal sealed class PortableDisk : IDisk
{
    // As on Unix, an open file may be opened again, renamed and deleted.
    private const FileShare ShareAll = FileShare.ReadWrite | FileShare.Delete;

    // Windows refuses to replace a file that is open, and a virus scanner may hold any file for a moment.
    private const int AttemptsOnWindows = 100;
    private const int PauseMs = 50;

    // The lock file of each directory that this disk has locked.
    private readonly ConcurrentDictionary<string, string> _locks = [];

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        if (Directory.Exists(path))
        {
            return;
        }

        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (File.Exists(full) || File.Exists(Path.GetDirectoryName(full)))
        {
            throw new DiskException(DiskError.NotADirectory, "mkdir", path, "a file is in the way");
        }

        Call("mkdir", path, () => Directory.CreateDirectory(path));
        SyncDirectory(Path.GetDirectoryName(full) ?? full);
    }

    /// <inheritdoc/>
    public IDiskFile Create(string path) => OpenFile(path, FileMode.CreateNew, FileAccess.ReadWrite);

    /// <inheritdoc/>
    public IDiskFile Open(string path) => OpenFile(path, FileMode.Open, FileAccess.ReadWrite);

    /// <inheritdoc/>
    public IDiskFile OpenRead(string path) => OpenFile(path, FileMode.Open, FileAccess.Read);

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        RequireLock("list", directory);
        return Call("list", directory, () => Directory.GetFiles(directory).Select(f => Path.GetFileName(f)).ToList());
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        RequireLock("rename", Path.GetDirectoryName(from));
        Patiently("rename", from, () => File.Move(from, to, overwrite: true));
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        if (Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(path))))
        {
            Patiently("unlink", path, () => File.Delete(path));
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path)
    {
        RequireLock("fsync", path);
        Call("fsync", path, () => PortableCalls.FlushDirectory(path));
    }

    /// <inheritdoc/>
    public long FreeBytes(string directory)
    {
        RequireLock("statvfs", directory);
        return Call("statvfs", directory, () => PortableCalls.FreeBytes(Path.GetFullPath(directory)));
    }

    /// <inheritdoc/>
    public IDisposable? TryLock(string path, out string owner)
    {
        FileStream? file = null;
        try
        {
            // On Windows this keeps other writers out, and lets them read who the owner is.
            FileShare share = OperatingSystem.IsWindows() ? FileShare.Read : FileShare.None;
            file = OpenStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, share);
            PortableCalls.Lock(file.SafeFileHandle);
            owner = Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
            file.SetLength(0);
            file.Write(Encoding.ASCII.GetBytes(owner + "\n"));
        }
        catch (Exception e) when (IsFailure(e))
        {
            file?.Dispose();
            owner = PortableCalls.IsHeld(e)
                ? Call("open", path, () => ReadOwner(path))
                : throw Failure("flock", path, e);
            return null;
        }

        string directory = Path.GetDirectoryName(path) ?? "";
        _locks[directory] = path;
        return new HeldLock(this, directory, file);
    }

    private static string ReadOwner(string path)
    {
        using SafeFileHandle file = PortableCalls.OpenWithoutLock(path);
        Span<byte> text = stackalloc byte[32];
        return Encoding.ASCII.GetString(text[..RandomAccess.Read(file, text, 0)]).Trim();
    }

    private static FileStream OpenStream(string path, FileMode mode, FileAccess access, FileShare share)
    {
        var options = new FileStreamOptions { Mode = mode, Access = access, Share = share, BufferSize = 0 };
        if (!OperatingSystem.IsWindows() && mode != FileMode.Open)
        {
            // The files hold all znodes and the sessions' passwords.
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        }

        return new FileStream(path, options);
    }

    // .NET reports a file beyond `ulimit -f` as an argument that is out of range.
    private static bool IsFailure(Exception e) =>
        e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException;

    private static DiskException Failure(string operation, string path, Exception e) =>
        new(PortableCalls.CauseOf(e), operation, path, e.Message);

    private static T Call<T>(string operation, string path, Func<T> call)
    {
        try
        {
            return call();
        }
        catch (Exception e) when (IsFailure(e))
        {
            throw Failure(operation, path, e);
        }
    }

    private static void Call(string operation, string path, Action call) => Call(operation, path, () =>
    {
        call();
        return true;
    });

    private static void Patiently(string operation, string path, Action call)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                Call(operation, path, call);
                return;
            }
            catch (DiskException e) when (
                OperatingSystem.IsWindows() && e.Error == DiskError.AccessDenied && attempt < AttemptsOnWindows)
            {
                Thread.Sleep(PauseMs);
            }
        }
    }

    private PortableFile OpenFile(string path, FileMode mode, FileAccess access)
    {
        RequireLock("open", Path.GetDirectoryName(path));
        return new PortableFile(this, path, Call("open", path, () => OpenStream(path, mode, access, ShareAll)));
    }

    // Open files would still take writes in a directory that was moved away, but the next start would not find them.
    private void RequireLock(string operation, string? directory)
    {
        if (_locks.TryGetValue(Path.TrimEndingDirectorySeparator(directory ?? ""), out string? file)
            && !File.Exists(file))
        {
            throw new DiskException(
                DiskError.NotFound, operation, directory!,
                "the directory or its file LOCK was deleted or moved while this process wrote to it, so what it writes "
                + "would be lost. If you moved it, put it back, because it has the newest data");
        }
    }

    private sealed class HeldLock(PortableDisk disk, string directory, FileStream file) : IDisposable
    {
        public void Dispose()
        {
            if (file.CanWrite)
            {
                disk._locks.TryRemove(directory, out _);
                file.Dispose();
            }
        }
    }

    private sealed class PortableFile(PortableDisk disk, string path, FileStream stream) : IDiskFile
    {
        private readonly SafeFileHandle _handle = stream.SafeFileHandle;

        public long Length => Call("fstat", path, () => RandomAccess.GetLength(_handle));

        public int Read(long offset, Span<byte> buffer)
        {
            try
            {
                int done = 0;
                while (done < buffer.Length
                    && RandomAccess.Read(_handle, buffer[done..], offset + done) is > 0 and int count)
                {
                    done += count;
                }

                return done;
            }
            catch (Exception e) when (IsFailure(e))
            {
                throw Failure("pread", path, e);
            }
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            try
            {
                RandomAccess.Write(_handle, bytes, offset);
            }
            catch (Exception e) when (IsFailure(e))
            {
                throw Failure("pwrite", path, e);
            }
        }

        public void Sync()
        {
            Call("fsync", path, () => PortableCalls.Flush(_handle));
            disk.RequireLock("fsync", Path.GetDirectoryName(path));
        }

        public void Truncate(long length) => Call("ftruncate", path, () => RandomAccess.SetLength(_handle, length));

        public void Allocate(long length) => Truncate(Math.Max(length, Length));

        public void Dispose() => stream.Dispose();
    }
}
