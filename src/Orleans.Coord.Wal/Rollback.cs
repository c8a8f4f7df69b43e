using System.Globalization;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>
/// An operator's decision that a directory may run although it is an old copy. The empty file <c>ROLLBACK-TERM</c>
/// records it, with the term of the newest entry. The term is in the name, so that the silo's user need not be able to
/// read a file that root has made. The file has no effect once the log has an entry of a later term.
/// </summary>
internal static class Rollback
{
    private const string Prefix = "ROLLBACK-";
    private const string NewestPrefix = "NEWEST-";

    /// <summary>Records the decision. Forgets how far the others had come, and who has refused this member.</summary>
    /// <exception cref="StorageException">The directory cannot be written.</exception>
    public static void Accept(string directory, IDisk disk, Term lastTerm)
    {
        try
        {
            // The mark must be durable first. Without it, a majority of older copies could outvote the newest.
            string mark = string.Create(CultureInfo.InvariantCulture, $"{Prefix}{lastTerm.Value}");
            IReadOnlyList<string> names = disk.List(directory);
            if (!names.Contains(mark))
            {
                disk.Create(Path.Combine(directory, mark)).Dispose();
            }

            disk.SyncDirectory(directory);
            foreach (string name in names.Intersect([FileNames.Shown, FileNames.Refused]))
            {
                disk.Delete(Path.Combine(directory, name));
            }

            disk.SyncDirectory(directory);
        }
        catch (DiskException e)
        {
            throw Refusal.Unusable(directory, e);
        }
    }

    /// <summary>The term of the newest such decision; null if there was none.</summary>
    /// <exception cref="StorageException">The directory cannot be read.</exception>
    public static Term? Read(string directory, IDisk disk)
    {
        try
        {
            return disk.List(directory).Max(TermOf) is { } term ? new Term(term) : null;
        }
        catch (DiskException e)
        {
            throw Refusal.Unusable(directory, e);
        }
    }

    /// <summary>
    /// Records that the other members lack entries which this one knows to be committed. The empty file
    /// <c>NEWEST-INDEX</c> names the end of the log, so it has no effect once this member has taken part again.
    /// </summary>
    /// <exception cref="DiskException">It cannot be written.</exception>
    public static void NoteNewest(string directory, IDisk disk, LogIndex last)
    {
        if (!IsNewest(directory, disk, last))
        {
            disk.Create(Path.Combine(directory, NewestName(last))).Dispose();
            disk.SyncDirectory(directory);
        }
    }

    /// <summary>Whether <see cref="NoteNewest"/> was called for a log that ends at this index.</summary>
    /// <exception cref="DiskException">The directory cannot be read.</exception>
    public static bool IsNewest(string directory, IDisk disk, LogIndex last) =>
        disk.List(directory).Contains(NewestName(last));

    private static string NewestName(LogIndex last) =>
        string.Create(CultureInfo.InvariantCulture, $"{NewestPrefix}{last.Value}");

    private static long? TermOf(string name) => name.StartsWith(Prefix, StringComparison.Ordinal)
        && long.TryParse(name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out long term)
            ? term
            : null;
}
