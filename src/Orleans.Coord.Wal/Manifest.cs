using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace Orleans.Coord.Wal;

/// <summary>
/// Describes a data directory, as text: the format, the replica's incarnation (random, from the first start), the
/// generation (raised at each opening), and the newest segment of the log at that time. So a lost segment is noticed.
/// </summary>
/// <param name="Incarnation">Random, never 0, never changed.</param>
/// <param name="Generation">Rises each time the directory is opened. It is the owner's fencing epoch.</param>
/// <param name="NewestSegment">The newest segment when this was written; 0 before the log has one.</param>
/// <param name="Format">What a version must know to read the directory.</param>
internal sealed record Manifest(
    ulong Incarnation, long Generation, long NewestSegment, int Format = Manifest.FirstFormat)
{
    /// <summary>In this format, a segment's file may contain parts of a former one.</summary>
    internal const int OverwritingFormat = 2;

    /// <summary>In this format, a batch may contain packed entries.</summary>
    internal const int PackedFormat = 3;

    internal const int NewestFormat = PackedFormat;
    private const int FirstFormat = 1;
    private const string FormatLine = "orleans-coord data, format ";

    /// <summary>Reads the manifest; null if there is none.</summary>
    internal static Manifest? Read(IDisk disk, string directory)
    {
        string path = Path.Combine(directory, FileNames.Manifest);
        try
        {
            using IDiskFile file = disk.OpenRead(path);
            return Read(file, path);
        }
        catch (DiskException e) when (e.Error == DiskError.NotFound)
        {
            return null;
        }
    }

    /// <summary>Reads an open manifest.</summary>
    internal static Manifest Read(IDiskFile file, string path)
    {
        Span<byte> bytes = stackalloc byte[1024];
        return Parse(path, Encoding.ASCII.GetString(bytes[..file.Read(0, bytes)]));
    }

    /// <summary>Whether this is the other manifest, or a later one of the same run.</summary>
    internal bool IsAsNewAs(Manifest other) => (Incarnation, Generation) == (other.Incarnation, other.Generation)
        && NewestSegment >= other.NewestSegment && Format >= other.Format;

    /// <summary>Makes this the directory's manifest, durably.</summary>
    internal void Write(IDisk disk, string directory) =>
        TemporaryFile.Replace(disk, directory, FileNames.Manifest, Text());

    private static Manifest Parse(string path, string text)
    {
        string[] lines = text.Split('\n');
        if (!lines[0].StartsWith(FormatLine, StringComparison.Ordinal)
            || !int.TryParse(lines[0].AsSpan(FormatLine.Length), CultureInfo.InvariantCulture, out int format))
        {
            throw Refusal.Damaged(path, "its first line does not name a format");
        }

        if (format > NewestFormat)
        {
            throw Refusal.NewerFormat(path, format);
        }

        if (lines.Length < 5
            || !ulong.TryParse(Value(lines[1]), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong id)
            || !long.TryParse(Value(lines[2]), CultureInfo.InvariantCulture, out long generation)
            || !long.TryParse(Value(lines[3]), CultureInfo.InvariantCulture, out long newest)
            || new Manifest(id, generation, newest, format).Text() != text)
        {
            throw Refusal.Damaged(path, "its checksum does not match");
        }

        return new Manifest(id, generation, newest, format);
    }

    private static ReadOnlySpan<char> Value(string line) =>
        line.AsSpan(line.IndexOf(' ', StringComparison.Ordinal) + 1);

    private string Text()
    {
        string body = string.Create(
            CultureInfo.InvariantCulture,
            $"{FormatLine}{Format}\nincarnation {Incarnation:x16}\ngeneration {Generation}\nsegment {NewestSegment}\n");
        uint crc = Crc32C.Compute(0, Encoding.ASCII.GetBytes(body));
        return string.Create(CultureInfo.InvariantCulture, $"{body}crc32c {crc:x8}\n");
    }

    /// <summary>Draws a new incarnation from the operating system's generator.</summary>
    internal static ulong DrawIncarnation()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        System.Security.Cryptography.RandomNumberGenerator.Fill(bytes);
        return BinaryPrimitives.ReadUInt64LittleEndian(bytes) | 1;
    }
}
