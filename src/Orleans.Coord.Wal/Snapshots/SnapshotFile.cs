using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>A snapshot's file anywhere, for instance an operator's copy.</summary>
public static class SnapshotFile
{
    /// <summary>
    /// Reads its chunks in the order and size in which they were written, and checks each. A chunk is valid until the
    /// next one is read.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="disk">The disk that has it.</param>
    /// <exception cref="StorageException">The file is missing, is not a snapshot, or fails a checksum.</exception>
    /// <exception cref="DiskException">The process has no descriptor left. A later attempt may work.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> ReadChunks(string path, IDisk disk) =>
        ReadChunks(path, disk, static file => file.Dispose());

    internal static IEnumerable<ReadOnlyMemory<byte>> ReadChunks(string path, IDisk disk, Action<IDisposable> close)
    {
        SnapshotFileReader reader = Open(path, disk);
        try
        {
            byte[] chunk = [];
            while (reader.TryReadChunk(ref chunk, out int length))
            {
                yield return chunk.AsMemory(0, length);
            }
        }
        finally
        {
            close(reader);
        }
    }

    private static SnapshotFileReader Open(string path, IDisk disk)
    {
        try
        {
            return new SnapshotFileReader(disk, path);
        }
        catch (DiskException e) when (!e.IsShortage)
        {
            throw Refusal.ReadFailed(path, e);
        }
    }
}
