using System.Globalization;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>Lists the zxids that a log in a store has skipped (file <c>GAPS</c>). Each line has one gap.</summary>
internal static class GapFile
{
    private const int MostGaps = 256;

    /// <summary>The gaps, oldest first.</summary>
    /// <exception cref="StorageException">The file is damaged, or cannot be read.</exception>
    public static IReadOnlyList<ZxidGap> Read(string directory, IDisk disk)
    {
        string text = TextFile.Read(disk, directory, FileNames.Gaps) ?? "";
        return Array.ConvertAll(text.Split('\n', StringSplitOptions.RemoveEmptyEntries), line =>
            line.Split(' ') is [var from, var to] && long.TryParse(from, CultureInfo.InvariantCulture, out long first)
                && long.TryParse(to, CultureInfo.InvariantCulture, out long last)
                ? new ZxidGap(first, last)
                : throw Refusal.Damaged(Path.Combine(directory, FileNames.Gaps), "its content has changed"));
    }

    /// <summary>Writes the file with one more gap, and returns what it then lists.</summary>
    /// <exception cref="StorageException">The file cannot be written.</exception>
    public static IReadOnlyList<ZxidGap> Add(string directory, IDisk disk, IReadOnlyList<ZxidGap> known, ZxidGap gap)
    {
        List<ZxidGap> gaps = [.. known, gap];
        if (gaps.Count > MostGaps)
        {
            // No gap is forgotten. A client that has seen nothing since these two loses its session, which is safe.
            gaps[1] = gaps[1] with { First = gaps[0].First };
            gaps.RemoveAt(0);
        }

        TextFile.Write(disk, directory, FileNames.Gaps, string.Concat(gaps.Select(
            static one => string.Create(CultureInfo.InvariantCulture, $"{one.First} {one.Last}\n"))));
        return gaps;
    }
}
