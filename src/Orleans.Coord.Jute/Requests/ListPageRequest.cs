namespace Orleans.Coord.Jute;

/// <summary>
/// Body of <see cref="OpCode.ListPage"/>. Reads in place. The reply has the names, the parent's stat, and whether more
/// names follow.
/// </summary>
public readonly ref struct ListPageRequest
{
    /// <summary>The most names of one page. A request for more gets this many.</summary>
    public static int MaxNames => 100_000;

    /// <summary>The parent's path, UTF-8, not validated.</summary>
    public ReadOnlySpan<byte> Path { get; init; }

    /// <summary>The page has only names whose bytes sort after these. Empty for the first page.</summary>
    public ReadOnlySpan<byte> After { get; init; }

    /// <summary>The most names to return, at least 1.</summary>
    public int Limit { get; init; }

    /// <summary>Reads the record. If that fails, the reader says so.</summary>
    public static ListPageRequest Read(ref JuteReader reader) =>
        new() { Path = reader.ReadString(), After = reader.ReadBuffer(), Limit = reader.ReadInt() };

    /// <summary>Writes the record.</summary>
    public static void Write(JuteWriter writer, ReadOnlySpan<char> path, ReadOnlySpan<char> after, int limit)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.WriteString(path);
        writer.WriteString(after);
        writer.WriteInt(limit);
    }
}
