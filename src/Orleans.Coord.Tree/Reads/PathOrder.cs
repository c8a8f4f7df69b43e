using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>Sorts paths within a reply. An array for each path would cause long garbage collections.</summary>
internal static class PathOrder
{
    /// <summary>Sorts the vector of paths that fills a reply from <paramref name="start"/> on.</summary>
    public static void Sort(JuteWriter reply, int start)
    {
        byte[] unsorted = reply.Written[start..].ToArray();
        var reader = new JuteReader(unsorted);
        var paths = new Range[reader.ReadInt()];
        foreach (ref Range path in paths.AsSpan())
        {
            int length = reader.ReadBuffer().Length;
            path = ^(reader.Rest.Length + length)..^reader.Rest.Length;
        }

        Array.Sort(paths, (a, b) => unsorted.AsSpan(a).SequenceCompareTo(unsorted.AsSpan(b)));
        reply.Truncate(start + sizeof(int));
        foreach (Range path in paths)
        {
            reply.WriteBuffer(unsorted.AsSpan(path));
        }
    }
}
