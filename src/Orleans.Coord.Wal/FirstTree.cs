using System.Globalization;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>
/// Remembers, durably, which imported or restored tree a data directory began with (file <c>IMPORTED</c>). No majority
/// has agreed on that tree. So Raft's log matching (section 5.3) holds only among members that began with the same one.
/// </summary>
public static class FirstTree
{
    private const string Word = "tree ";

    /// <summary>The mark of the tree; 0 if the directory began empty, or if an older release has filled it.</summary>
    /// <exception cref="StorageException">The file is damaged, or cannot be read.</exception>
    public static ulong Read(string directory, IDisk disk) =>
        TextFile.Read(disk, directory, FileNames.Imported) is not { } text ? 0
        : text.StartsWith(Word, StringComparison.Ordinal)
            && ulong.TryParse(text.AsSpan(Word.Length), NumberStyles.HexNumber, null, out ulong mark) ? mark
        : throw Refusal.Damaged(Path.Combine(directory, FileNames.Imported), "its content has changed");

    /// <summary>The mark of a snapshot with this index, and this digest of its state.</summary>
    public static ulong MarkOf(long index, ulong digest) => (unchecked(digest + (ulong)index) << 1) | 1;

    /// <summary>Marks an owned directory as unusable until <see cref="Write"/>.</summary>
    /// <exception cref="StorageException">The file cannot be written.</exception>
    public static void Begin(string directory, IDisk disk) => TextFile.Write(disk, directory, FileNames.Unfinished, "");

    /// <summary>Marks a directory that holds a tree as its first snapshot.</summary>
    /// <param name="directory">An owned data directory.</param>
    /// <param name="disk">The disk.</param>
    /// <param name="index">The snapshot's index.</param>
    /// <param name="digest">The digest of its state.</param>
    /// <exception cref="StorageException">The file cannot be written.</exception>
    public static void Write(string directory, IDisk disk, long index, ulong digest)
    {
        TextFile.Write(
            disk, directory, FileNames.Imported,
            string.Create(CultureInfo.InvariantCulture, $"{Word}{MarkOf(index, digest):x16}\n"));
        try
        {
            disk.Delete(Path.Combine(directory, FileNames.Unfinished));
            disk.SyncDirectory(directory);
        }
        catch (DiskException e)
        {
            throw Refusal.Unusable(directory, e);
        }
    }
}
