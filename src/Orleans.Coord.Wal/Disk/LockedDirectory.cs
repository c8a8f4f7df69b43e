using System.Runtime.InteropServices;

namespace Orleans.Coord.Wal;

/// <summary>
/// A directory whose lock this process holds. An operator may move it or its files away, or replace them. Open files
/// would then still take writes, but the next start would not find them.
/// </summary>
/// <param name="path">The directory.</param>
/// <param name="lockPath">The path of its lock.</param>
/// <param name="lockFile">Its lock, which this object releases.</param>
internal sealed class LockedDirectory(string path, string lockPath, NativeFile lockFile) : IDisposable
{
    private readonly (ulong Device, ulong Inode)? _identity = IdentityOf(path, out _);
    private readonly (ulong Device, ulong Inode)? _lockIdentity = IdentityOf(lockPath, out _);
    private volatile bool _isReleased;

    /// <summary>Throws if the path now leads to another directory, or the lock is not in it any more.</summary>
    public void RequireSame(string operation)
    {
        // A lock with a single name vouches for its directory. That saves a system call for each sync.
        if (!_isReleased
            && (IsOther(lockPath, _lockIdentity, out uint names) || (names > 1 && IsOther(path, _identity, out _))))
        {
            // A lock without links was deleted. A move to another disk deletes it too.
            throw new DiskException(
                DiskError.NotFound, operation, path,
                lockFile.CountNames() == 0
                    ? "the directory or its file LOCK was deleted while this process wrote to it, so what it writes "
                        + "would be lost. If you moved it to another disk, put it back, because it has the newest data"
                    : "the directory or its file LOCK was moved or replaced while this process wrote to it, so what "
                        + "it writes would be lost. Put it back, because it has the newest data");
        }
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose()
    {
        if (_isReleased)
        {
            return;
        }

        _isReleased = true;
        // Closing is not enough, because a child process that is starting shares the descriptor.
        _ = Libc.Lock(lockFile.Descriptor, Libc.Unlock);
        lockFile.Dispose();
    }

    private static bool IsOther(string path, (ulong, ulong)? own, out uint names) =>
        IdentityOf(path, out names) is { } now && own is not null && now != own;

    // Returns zeros if nothing is there, and null if the kernel does not say.
    private static (ulong Device, ulong Inode)? IdentityOf(string path, out uint names)
    {
        const int Words = 32;
        const int LinksWord = 2;
        const int InodeWord = 4;
        const int DeviceWord = 17;
        Span<ulong> words = stackalloc ulong[Words];
        ref uint first = ref MemoryMarshal.GetReference(MemoryMarshal.Cast<ulong, uint>(words));
        int result = Libc.Status(
            Libc.CurrentDirectory, path, Libc.FromCache, Libc.InodeNumber | Libc.NumberOfLinks, ref first);
        names = (uint)words[LinksWord];
        return result == 0
            ? (words[DeviceWord], words[InodeWord])
            : Marshal.GetLastPInvokeError() is Libc.NoEntry or Libc.NotDirectory ? (0, 0) : null;
    }
}
