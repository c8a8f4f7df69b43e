using System.Runtime.InteropServices;

namespace Orleans.Coord.Wal;

/// <summary>A file descriptor; every return value is checked.</summary>
internal sealed class NativeFile : IDiskFile
{
    private const int NotTried = -2;

    private readonly string _path;
    private readonly LockedDirectory? _directory;
    private int _descriptor;

    // The same file, opened again to write past the cache.
    private int _through = NotTried;

    internal NativeFile(string path, int descriptor, LockedDirectory? directory)
    {
        _path = path;
        _directory = directory;
        _descriptor = descriptor;
    }

    /// <inheritdoc/>
    public long Length
    {
        get
        {
            long length = Libc.Seek(Descriptor, 0, 2);
            return length >= 0 ? length : throw LinuxDisk.Failure("lseek", _path);
        }
    }

    internal int Descriptor
    {
        get
        {
            ObjectDisposedException.ThrowIf(_descriptor < 0, this);
            return _descriptor;
        }
    }

    /// <inheritdoc/>
    public int Read(long offset, Span<byte> buffer)
    {
        int done = 0;
        while (done < buffer.Length)
        {
            Span<byte> rest = buffer[done..];
            nint count = Libc.Read(Descriptor, ref MemoryMarshal.GetReference(rest), rest.Length, offset + done);
            if (count == 0)
            {
                break;
            }

            if (count > 0)
            {
                done += (int)count;
            }
            else if (Marshal.GetLastPInvokeError() != Libc.Interrupted)
            {
                throw LinuxDisk.Failure("pread", _path);
            }
        }

        return done;
    }

    /// <inheritdoc/>
    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        int done = 0;
        while (done < bytes.Length)
        {
            ReadOnlySpan<byte> rest = bytes[done..];
            nint count = Libc.Write(
                Descriptor, in MemoryMarshal.GetReference(rest), rest.Length, offset + done);
            if (count > 0)
            {
                done += (int)count;
            }
            else if (count == 0 || Marshal.GetLastPInvokeError() != Libc.Interrupted)
            {
                throw LinuxDisk.Failure("pwrite", _path);
            }
        }
    }

    /// <inheritdoc/>
    public void Sync()
    {
        // Not even EINTR is retried: after a failure the kernel may already have dropped the dirty pages.
        if (Libc.DataSync(Descriptor) != 0)
        {
            throw LinuxDisk.Failure("fdatasync", _path);
        }

        RequireName();
    }

    /// <inheritdoc/>
    public bool TryWriteThrough(long offset, ReadOnlySpan<byte> bytes)
    {
        if (_through == NotTried)
        {
            // Through its descriptor, as the file may have been renamed.
            int flags = Libc.ReadWrite | Libc.CloseOnExec | Libc.PastCache | Libc.WriteDurably;
            _through = Libc.Open($"/proc/self/fd/{Descriptor}", flags, 0);
        }

        if (_through < 0)
        {
            return false;
        }

        nint count = Libc.Write(_through, in MemoryMarshal.GetReference(bytes), bytes.Length, offset);
        if (count == bytes.Length)
        {
            RequireName();
            return true;
        }

        // Some disks have larger sectors than the caller thinks. After any other failure, nobody may try again.
        if (count < 0 && Marshal.GetLastPInvokeError() is not (Libc.Invalid or Libc.NotSupported))
        {
            throw LinuxDisk.Failure("pwrite", _path);
        }

        Close(ref _through);
        return false;
    }

    // A deleted file can still be written and synced, but is lost when the process ends. The kernel has the number of
    // links in memory, so asking costs next to nothing compared with a sync.
    private void RequireName()
    {
        if (CountNames() == 0)
        {
            throw new DiskException(
                DiskError.NotFound, "fdatasync", _path,
                "the file was deleted while this process wrote to it, so what it writes would be lost");
        }

        _directory?.RequireSame("fdatasync");
    }

    /// <summary>Counts the file's hard links. Returns null if the kernel does not say.</summary>
    internal uint? CountNames()
    {
        const int Words = 64;
        const int LinksWord = 4;
        Span<uint> words = stackalloc uint[Words];
        int result = Libc.Status(
            Descriptor, "", Libc.EmptyPath, Libc.NumberOfLinks, ref MemoryMarshal.GetReference(words));
        return result == 0 ? words[LinksWord] : null;
    }

    /// <inheritdoc/>
    public bool TryDropCache()
    {
        const int DontNeed = 4;
        return Libc.Advise(Descriptor, 0, 0, DontNeed) == 0;
    }

    /// <inheritdoc/>
    public bool IsUsedElsewhere()
    {
        if (CountNames() != 1)
        {
            return true;
        }

        // The kernel grants this lease only to a file's single user. Somebody who opens the file while it lasts makes
        // the kernel send a signal, which would end the process if it were the usual one.
        bool isAlone = Libc.Control(Descriptor, Libc.SetSignal, Libc.HarmlessSignal) == 0
            && Libc.Control(Descriptor, Libc.SetLease, Libc.LeaseToWrite) == 0;
        return !isAlone || Libc.Control(Descriptor, Libc.SetLease, Libc.NoLease) != 0;
    }

    /// <inheritdoc/>
    public void Truncate(long length)
    {
        if (Libc.Truncate(Descriptor, length) != 0)
        {
            throw LinuxDisk.Failure("ftruncate", _path);
        }
    }

    /// <inheritdoc/>
    public void Allocate(long length)
    {
        if (Libc.Allocate(Descriptor, 0, 0, length) == 0)
        {
            return;
        }

        if (Marshal.GetLastPInvokeError() != Libc.NotSupported)
        {
            throw LinuxDisk.Failure("fallocate", _path);
        }

        Truncate(length);
    }

    /// <inheritdoc/>
    public void ReleaseWriters() => Close(ref _through);

    /// <inheritdoc/>
    public void Dispose()
    {
        ReleaseWriters();
        Close(ref _descriptor);
    }

    private void Close(ref int place)
    {
        int descriptor = Interlocked.Exchange(ref place, -1);
        if (descriptor >= 0 && Libc.Close(descriptor) != 0 && Marshal.GetLastPInvokeError() != Libc.Interrupted)
        {
            throw LinuxDisk.Failure("close", _path);
        }
    }
}
