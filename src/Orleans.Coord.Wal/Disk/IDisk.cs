namespace Orleans.Coord.Wal;

/// <summary>
/// The part of a file system that the log needs. Each call does exactly what the system call behind it does. Failures
/// are <see cref="DiskException"/>. Creating, renaming and deleting are durable only after <see cref="SyncDirectory"/>.
/// </summary>
public interface IDisk
{
    /// <summary>Makes the directory and its missing parents. Does nothing if it exists.</summary>
    void CreateDirectory(string path);

    /// <summary>Creates an empty file, which must not exist yet, for reading and writing.</summary>
    IDiskFile Create(string path);

    /// <summary>Opens an existing file for reading and writing.</summary>
    IDiskFile Open(string path);

    /// <summary>Opens an existing file for reading. It needs no right to write.</summary>
    IDiskFile OpenRead(string path) => Open(path);

    /// <summary>Names of the files in a directory, without its path, in no particular order.</summary>
    IReadOnlyList<string> List(string directory);

    /// <summary>Renames a file within its directory. Replaces a file that has the new name.</summary>
    void Rename(string from, string to);

    /// <summary>Removes a file. Does nothing if it does not exist.</summary>
    void Delete(string path);

    /// <summary>Makes the directory's entries durable.</summary>
    void SyncDirectory(string path);

    /// <summary>Free bytes that this user may write on the directory's file system.</summary>
    long FreeBytes(string directory);

    /// <summary>
    /// Takes the exclusive lock that a file names, until the result is disposed or the process ends. Returns null if
    /// somebody else holds it. <paramref name="owner"/> is then what the holder wrote into the file, its process id.
    /// </summary>
    IDisposable? TryLock(string path, out string owner);
}

/// <summary>An open file.</summary>
public interface IDiskFile : IDisposable
{
    /// <summary>Its size in bytes.</summary>
    long Length { get; }

    /// <summary>Reads up to the buffer's length. Returns fewer bytes only at the end of the file.</summary>
    int Read(long offset, Span<byte> buffer);

    /// <summary>Writes all bytes; durable only after <see cref="Sync"/>.</summary>
    void Write(long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Makes everything written durable, and the size. A failure is final: never call it again.</summary>
    void Sync();

    /// <summary>
    /// Writes all bytes and makes them durable in one step, past the system's cache. That is quicker for a few sectors,
    /// but not every file system can do it. Returns false if nothing is promised: then write and sync as usual.
    /// </summary>
    bool TryWriteThrough(long offset, ReadOnlySpan<byte> bytes) => false;

    /// <summary>Closes the extra descriptor for writing past the cache. The file stays usable.</summary>
    void ReleaseWriters()
    {
    }

    /// <summary>
    /// Drops a synced file from the system's cache, so that the next reads show what the disk has. Returns false if the
    /// system cannot do that.
    /// </summary>
    bool TryDropCache() => false;

    /// <summary>Whether anybody else may have the file open, or it may have another name (a hard link).</summary>
    bool IsUsedElsewhere() => true;

    /// <summary>Sets the size; a larger one reads as zeros.</summary>
    void Truncate(long length);

    /// <summary>Makes the file this large, and reserves its blocks if the file system can.</summary>
    void Allocate(long length);
}
