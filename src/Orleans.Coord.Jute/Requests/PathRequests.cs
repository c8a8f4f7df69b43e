namespace Orleans.Coord.Jute;

/// <summary>A body that is only a path.</summary>
public static class PathRequest
{
    /// <summary>Writes the record.</summary>
    public static void Write(JuteWriter writer, ReadOnlySpan<char> path) => writer.WriteString(path);
}

/// <summary>Body of getData, exists and both lists of children. Reads in place.</summary>
public readonly ref struct WatchedPathRequest
{
    /// <summary>The path, UTF-8, not validated.</summary>
    public ReadOnlySpan<byte> Path { get; init; }

    /// <summary>Whether the path is null.</summary>
    public bool PathIsNull { get; init; }

    /// <summary>Whether to set a watch.</summary>
    public bool Watch { get; init; }

    /// <summary>Reads the record. If that fails, the reader says so.</summary>
    public static WatchedPathRequest Read(ref JuteReader reader) => new()
    {
        Path = reader.ReadBuffer(out bool isNull),
        PathIsNull = isNull,
        Watch = reader.ReadBool(),
    };

    /// <summary>Writes the record.</summary>
    public static void Write(JuteWriter writer, ReadOnlySpan<char> path, bool watch)
    {
        writer.WriteString(path);
        writer.WriteBool(watch);
    }
}

/// <summary>
/// Body of the operations with a path and a number. Reads in place. The number is a version (delete, check), a limit,
/// or a kind of watch.
/// </summary>
public readonly ref struct NumberedPathRequest
{
    /// <summary>The path, UTF-8, not validated.</summary>
    public ReadOnlySpan<byte> Path { get; init; }

    /// <summary>Whether the path is null.</summary>
    public bool PathIsNull { get; init; }

    /// <summary>The number. For a version, −1 means any.</summary>
    public int Number { get; init; }

    /// <summary>Reads the record. If that fails, the reader says so.</summary>
    public static NumberedPathRequest Read(ref JuteReader reader) => new()
    {
        Path = reader.ReadBuffer(out bool isNull),
        PathIsNull = isNull,
        Number = reader.ReadInt(),
    };

    /// <summary>Writes the record.</summary>
    public static void Write(JuteWriter writer, ReadOnlySpan<char> path, int number)
    {
        writer.WriteString(path);
        writer.WriteInt(number);
    }
}
