using System.Globalization;
using System.Text;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>
/// Small ASCII files of a data directory. Each is read as a whole and replaced as a whole, durably. The last line holds
/// a checksum, so that damaged content is never used.
/// </summary>
internal static class TextFile
{
    private const int MaxBytes = 64 * 1024;
    private const string ChecksumWord = "crc32c ";

    /// <summary>The file's text; null if it does not exist.</summary>
    /// <exception cref="StorageException">It cannot be read, or is damaged.</exception>
    public static string? Read(IDisk disk, string directory, string name)
    {
        byte[] bytes = new byte[MaxBytes];
        try
        {
            using IDiskFile file = disk.OpenRead(Path.Combine(directory, name));
            string whole = Encoding.ASCII.GetString(bytes, 0, file.Read(0, bytes));
            int end = whole.LastIndexOf(ChecksumWord, StringComparison.Ordinal);
            return end >= 0 && whole[end..] == Checksum(whole[..end])
                ? whole[..end]
                : throw Refusal.Damaged(Path.Combine(directory, name), "its checksum does not match");
        }
        catch (DiskException e) when (e.Error == DiskError.NotFound)
        {
            return null;
        }
        catch (DiskException e)
        {
            throw Refusal.Unusable(directory, e);
        }
    }

    /// <summary>Replaces or creates the file. A crash leaves either the old text or the new one.</summary>
    /// <exception cref="StorageException">It cannot be written.</exception>
    public static void Write(IDisk disk, string directory, string name, string text)
    {
        try
        {
            TemporaryFile.Replace(disk, directory, name, text + Checksum(text));
        }
        catch (DiskException e)
        {
            throw Refusal.Unusable(directory, e);
        }
    }

    private static string Checksum(string text) => string.Create(
        CultureInfo.InvariantCulture, $"{ChecksumWord}{Crc32C.Compute(0, Encoding.ASCII.GetBytes(text)):x8}\n");
}
