using System.Text;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary>
/// A subtree as JSON lines: a heading, then one znode per line, parents before children. Text is written as text, and
/// other data in base64.
/// </summary>
internal static class DumpFile
{
    private const int Version = 1;
    private const int ChunkChars = 1 << 15;

    private static readonly string[] _keys = ["coordDump", "root", "zxid", "znodes"];

    /// <summary>The first line of a dump.</summary>
    public static string Heading(string root, long zxid, int znodes) => JsonText.Compose(
        new JsonObject { ["coordDump"] = Version, ["root"] = root, ["zxid"] = Units.Hex(zxid), ["znodes"] = znodes });

    /// <summary>Writes a dump, many lines at a time: standard output has no buffer of its own.</summary>
    public static void Write(TextWriter writer, string heading, IEnumerable<DumpedZnode> znodes)
    {
        StringBuilder chunk = new StringBuilder(heading).Append('\n');
        foreach (DumpedZnode znode in znodes)
        {
            if (chunk.Append(znode.ToLine()).Append('\n').Length >= ChunkChars)
            {
                writer.Write(chunk.ToString());
                chunk.Clear();
            }
        }

        writer.Write(chunk.ToString());
        writer.Flush();
    }

    /// <summary>Reads a dump.</summary>
    /// <param name="text">The dump.</param>
    /// <param name="add">Takes a znode, and says whether its path is new.</param>
    /// <returns>The root that the dump was taken from.</returns>
    /// <exception cref="InputException">The text is not a dump, or is not complete.</exception>
    public static string Read(InputText text, Func<DumpedZnode, bool> add)
    {
        try
        {
            (string root, long promised) = ParseHeading(NextLine(text) ?? throw text.Error("the file is empty."));
            long count = 0;
            for (; NextLine(text) is { } line; count++)
            {
                DumpedZnode znode = DumpedZnode.Parse(line);
                if (!add(znode))
                {
                    throw text.Error($"the path \"{znode.Below}\" is in the dump twice.");
                }
            }

            return count == promised
                ? root
                : throw text.Error(
                    $"the dump is {(count < promised ? "not complete" : "too long")}: its first line says {promised} "
                    + $"znodes, but it contains {count}. If you have edited it, correct \"znodes\" there.");
        }
        catch (FormatException e)
        {
            throw text.Error(e.Message);
        }
    }

    private static string? NextLine(InputText text)
    {
        string? line;
        do
        {
            line = text.ReadLine();
        }
        while (line is not null && string.IsNullOrWhiteSpace(line));
        return line;
    }

    private static (string Root, long Count) ParseHeading(string line)
    {
        if (!line.Contains(_keys[0], StringComparison.OrdinalIgnoreCase) && line.Trim() is not ("{" or "["))
        {
            throw new FormatException("this is neither a tar file nor a dump, which begins with {\"coordDump\":1, …}.");
        }

        var heading = new DumpLine(line, _keys);
        return (heading.Number("coordDump"), heading.Path("root"), heading.Number("znodes")) switch
        {
            (Version, { } root, { } count) => (root, count),
            (not (Version or null) and var other, _, _) => throw new FormatException(
                $"the dump has format {other}; this program reads only format {Version}."),
            _ => throw new FormatException("the first line needs the keys \"coordDump\", \"root\" and \"znodes\"."),
        };
    }
}
