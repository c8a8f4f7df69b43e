namespace Orleans.Coord.Wal;

/// <summary>Why a disk operation failed, as far as callers distinguish causes.</summary>
public enum DiskError
{
    /// <summary>Any other failure, above all an I/O error. What is on disk is now unknown.</summary>
    Io,

    /// <summary>The disk, or the user's quota, is full.</summary>
    NoSpace,

    /// <summary>No such file or directory.</summary>
    NotFound,

    /// <summary>The process, or the machine, has no file descriptor left.</summary>
    NoDescriptor,

    /// <summary>Permission denied, or a read-only file system.</summary>
    AccessDenied,

    /// <summary>Part of the path is a file, not a directory.</summary>
    NotADirectory,

    /// <summary>Another owner has taken over the disk. Nothing that this one writes counts.</summary>
    TakenOver,

    /// <summary>The store has an older state than one that it has confirmed to this owner.</summary>
    RolledBack,
}

/// <summary>A disk operation failed. The message names the operation, the file and the system's reason.</summary>
public sealed class DiskException : IOException
{
    /// <summary>Creates an exception for a failed operation.</summary>
    public DiskException(DiskError error, string operation, string path, string reason)
        : base($"{operation} {path}: {reason}")
    {
        // Orleans sends Data with an exception, and nothing else of its members.
        Data[nameof(Error)] = (int)error;
        Data[nameof(Path)] = path;
    }

    /// <summary>Why it failed.</summary>
    public DiskError Error => (DiskError)(Data[nameof(Error)] as int? ?? 0);

    /// <summary>Whether it makes sense to try again later, because something is used up that may be freed.</summary>
    public bool IsShortage => Error is DiskError.NoSpace or DiskError.NoDescriptor;

    /// <summary>The file or directory operated on.</summary>
    public string Path => Data[nameof(Path)] as string ?? "";
}
