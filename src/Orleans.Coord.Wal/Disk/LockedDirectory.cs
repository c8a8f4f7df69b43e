using System.Runtime.InteropServices;

namespace Orleans.Coord.Wal;

/// <summary>
/// A directory whose lock this process holds. An operator may move it away and put another one in its place. Open files
/// would then still take writes, but the next start would not find them.
/// </summary>
/// <param name="path">The directory.</param>
/// <param name="lockFile">Its lock, which this object releases.</param>
internal sealed class LockedDirectory(string path, NativeFile lockFile) : IDisposable
{
    private readonly (ulong Device, ulong Inode)? _identity = IdentityOf(path);
    private volatile bool _isReleased;

    /// <summary>Throws if the path now leads to another directory, or to none.</summary>
    public void RequireSame(string operation)
    {
        if (!_isReleased && _identity is { } own && IdentityOf(path) is { } now && now != own)
        {
            throw new DiskException(
                DiskError.NotFound, operation, path,
                "the directory was moved or replaced while this process wrote to it, so what it writes would be "
                + "lost. Put it back, because it has the newest data");
        }
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose()
    {
        _isReleased = true;
        lockFile.Dispose();
    }

    // Returns zeros if nothing is there, and null if the kernel does not say.
    private static (ulong Device, ulong Inode)? IdentityOf(string path)
    {
        const int Words = 32;
        const int InodeWord = 4;
        const int DeviceWord = 17;
        Span<ulong> words = stackalloc ulong[Words];
        ref uint first = ref MemoryMarshal.GetReference(MemoryMarshal.Cast<ulong, uint>(words));
        return Libc.Status(Libc.CurrentDirectory, path, Libc.FromCache, Libc.InodeNumber, ref first) == 0
            ? (words[DeviceWord], words[InodeWord])
            : Marshal.GetLastPInvokeError() is Libc.NoEntry or Libc.NotDirectory ? (0, 0) : null;
    }
}
