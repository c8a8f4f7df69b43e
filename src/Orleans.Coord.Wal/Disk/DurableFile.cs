namespace Orleans.Coord.Wal;

/// <summary>
/// Makes files outside the data directory durable, such as backups. .NET's own flush does not report a failed sync, and
/// a network file system may report a full disk only then.
/// </summary>
public static class DurableFile
{
    /// <summary>Writes a stream's bytes to its disk. Pipes and the like are only flushed.</summary>
    /// <exception cref="IOException">The disk has not stored them.</exception>
    public static void Sync(FileStream file)
    {
        ArgumentNullException.ThrowIfNull(file);
        file.Flush();
        try
        {
            PortableCalls.Flush(file.SafeFileHandle, mayBePipe: true);
        }
        catch (IOException e)
        {
            throw new DiskException(PortableCalls.CauseOf(e), "fsync", file.Name, e.Message);
        }
    }

    /// <summary>Makes the name of a new file or folder durable, if its file system allows that.</summary>
    public static void SyncName(string path)
    {
        try
        {
            new NativeDisk().SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path)) ?? "/");
        }
        catch (DiskException)
        {
            // Many network file systems cannot sync a folder, and a folder may be closed to readers.
        }
    }
}
