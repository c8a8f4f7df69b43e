using System.Globalization;
using System.IO.Compression;

namespace Orleans.Coord.Migration.Import;

/// <summary>A file with a hexadecimal zxid in its name, from ZooKeeper.</summary>
/// <param name="Path">Where it is.</param>
/// <param name="Zxid">The zxid in its name.</param>
/// <param name="Suffix">What follows the zxid, such as <c>.gz</c>.</param>
internal sealed record NumberedFile(string Path, long Zxid, string Suffix)
{
    /// <summary>Its name without the folder.</summary>
    public string Name => System.IO.Path.GetFileName(Path);

    /// <summary>The files of a folder with a prefix, by zxid.</summary>
    public static List<NumberedFile> All(string folder, string prefix) =>
    [
        .. Directory.EnumerateFiles(folder)
            .Where(file => System.IO.Path.GetFileName(file).StartsWith(prefix, StringComparison.Ordinal))
            .Select(file => Of(file, prefix))
            .OfType<NumberedFile>()
            .OrderBy(static file => file.Zxid)
            .ThenByDescending(static file => file.Suffix, StringComparer.Ordinal),
    ];

    /// <summary>Opens the file without decompressing it.</summary>
    public FileStream Open() => SharedFile.OpenRead(Path, 1 << 16);

    /// <summary>The content of a snapshot, decompressed according to its suffix.</summary>
    /// <exception cref="InvalidDataException">The suffix is unknown.</exception>
    public Stream Decompress(Stream raw) => Suffix switch
    {
        "" => raw,
        ".gz" => new GZipStream(raw, CompressionMode.Decompress),
        ".snappy" => new SnappyStream(raw),
        ".tmp" => throw new InvalidDataException("it was not finished"),
        _ => throw new InvalidDataException($"snapshots with the ending {Suffix} are not supported"),
    };

    private static NumberedFile? Of(string path, string prefix)
    {
        string number = System.IO.Path.GetFileName(path)[prefix.Length..];
        int dot = number.IndexOf('.', StringComparison.Ordinal);
        string suffix = dot < 0 ? "" : number[dot..];
        bool isOne = long.TryParse(
            dot < 0 ? number : number[..dot], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture,
            out long zxid);
        return isOne && zxid >= 0 ? new NumberedFile(path, zxid, suffix) : null;
    }
}
