using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Coord.Wal;

/// <summary>
/// What <see cref="PortableDisk"/> needs and .NET's file API lacks. On Unix, .NET's flush reports success where fsync
/// failed, and on no system can it flush a directory. These calls and constants are alike on all architectures.
/// </summary>
internal static partial class PortableCalls
{
    // macOS: fsync leaves the bytes in the drive's cache, and this command of fcntl does not.
    private const int FullSync = 51;

    private const int LockExclusiveAtOnce = 2 | 4;
    private const int Interrupted = 4;
    private const int Invalid = 22;
    private const int WrongDevice = 25;

    private const uint GenericWrite = 0x4000_0000;
    private const uint BackupSemantics = 0x0200_0000;
    private const int WindowsSharingViolation = 32;

    private static int NotSupported => OperatingSystem.IsLinux() ? 95 : 45;

    private static int WouldBlock => OperatingSystem.IsLinux() ? 11 : 35;

    /// <summary>Makes a file's content and size durable.</summary>
    /// <param name="file">The file.</param>
    /// <param name="mayBePipe">Whether to accept what cannot be flushed at all.</param>
    /// <exception cref="IOException">The disk has not stored them.</exception>
    public static void Flush(SafeFileHandle file, bool mayBePipe = false)
    {
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        // Some network file systems of macOS know only fsync. Any other failure is final.
        bool isFull = OperatingSystem.IsMacOS();
        int result = isFull ? Control(file, FullSync) : Sync(file);
        result = result != 0 && isFull && IsUnsupported() ? Sync(file) : result;
        if (result != 0 && !(mayBePipe && IsUnsupported()))
        {
            throw LastError();
        }
    }

    /// <summary>Makes the names in a directory durable.</summary>
    /// <exception cref="IOException">The disk has not stored them.</exception>
    public static void FlushDirectory(string path)
    {
        if (!OperatingSystem.IsWindows())
        {
            using SafeFileHandle directory = OpenWithoutLock(path);
            Flush(directory);
            return;
        }

        using SafeFileHandle handle = CreateFile(
            path, GenericWrite, FileShare.ReadWrite | FileShare.Delete, 0, FileMode.Open, BackupSemantics, 0);
        // NTFS and ReFS can flush a directory. Others deny it (5), or do not know the call (1, 50, 87).
        bool isFlushed = !handle.IsInvalid && FlushFileBuffers(handle);
        if (!isFlushed && Marshal.GetLastPInvokeError() is not (1 or 5 or 50 or 87))
        {
            throw LastError();
        }
    }

    /// <summary>Opens a file or a directory for reading, even while another process holds its lock.</summary>
    public static SafeFileHandle OpenWithoutLock(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        }

        int descriptor;
        do
        {
            descriptor = Open(path, flags: 0);
        }
        while (descriptor < 0 && Marshal.GetLastPInvokeError() == Interrupted);

        return descriptor >= 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : throw LastError();
    }

    /// <summary>
    /// Locks a file on Unix. .NET does that for <see cref="FileShare.None"/>, but ignores most failures, and a setting
    /// turns it off.
    /// </summary>
    public static void Lock(SafeFileHandle file)
    {
        if (!OperatingSystem.IsWindows() && FileLock(file, LockExclusiveAtOnce) != 0)
        {
            throw LastError();
        }
    }

    /// <summary>Whether a file could not be opened or locked because somebody else has it.</summary>
    public static bool IsHeld(Exception exception) => exception is IOException
        && NumberOf(exception) == (OperatingSystem.IsWindows() ? WindowsSharingViolation : WouldBlock);

    /// <summary>Free bytes that this user may write in a directory.</summary>
    public static long FreeBytes(string directory) =>
        !OperatingSystem.IsWindows() ? new DriveInfo(directory).AvailableFreeSpace
        // On Windows, DriveInfo knows only drive letters: no shares, and no volumes that are mounted in a folder.
        : GetDiskFreeSpace(Path.TrimEndingDirectorySeparator(directory) + '\\', out long free, 0, 0) ? free
        : throw LastError();

    /// <summary>Tells the causes of a failure apart.</summary>
    public static DiskError CauseOf(Exception exception) => exception switch
    {
        FileNotFoundException or DirectoryNotFoundException or DriveNotFoundException => DiskError.NotFound,
        UnauthorizedAccessException => DiskError.AccessDenied,
        _ when OperatingSystem.IsWindows() => NumberOf(exception) switch
        {
            2 or 3 => DiskError.NotFound,
            4 => DiskError.NoDescriptor,
            5 or 19 or WindowsSharingViolation => DiskError.AccessDenied,
            39 or 112 or 1295 => DiskError.NoSpace,
            _ => DiskError.Io,
        },
        _ => NumberOf(exception) switch
        {
            2 => DiskError.NotFound,
            1 or 13 or 30 => DiskError.AccessDenied,
            20 => DiskError.NotADirectory,
            23 or 24 => DiskError.NoDescriptor,
            int number when number == 28 || number == (OperatingSystem.IsLinux() ? 122 : 69) => DiskError.NoSpace,
            _ => DiskError.Io,
        },
    };

    // The errno on Unix, and the Win32 error on Windows.
    private static int NumberOf(Exception exception) => exception.HResult & 0xFFFF;

    private static bool IsUnsupported() =>
        Marshal.GetLastPInvokeError() is var number && (number is Invalid or WrongDevice || number == NotSupported);

    private static IOException LastError()
    {
        // On Windows, asking for the message resets the number.
        int number = Marshal.GetLastPInvokeError();
        return new IOException(Marshal.GetPInvokeErrorMessage(number), number);
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int FileLock(SafeFileHandle file, int operation);

    [LibraryImport(
        "kernel32.dll", EntryPoint = "CreateFileW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle CreateFile(
        string path, uint access, FileShare share, nint security, FileMode mode, uint flags, nint template);

    [LibraryImport("kernel32.dll", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);

    [LibraryImport(
        "kernel32.dll", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true,
        StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpace(string directory, out long free, nint total, nint totalFree);
}
