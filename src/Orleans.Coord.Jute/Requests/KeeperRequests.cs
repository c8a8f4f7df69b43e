namespace Orleans.Coord.Jute;

/// <summary>Body of ClickHouse Keeper's filtered lists.</summary>
public static class FilteredListRequest
{
    /// <summary>Skips the record, and returns whether it has a path. If that fails, the reader says so.</summary>
    public static bool Skip(OpCode op, ref JuteReader reader)
    {
        bool hasPath = !WatchedPathRequest.Read(ref reader).PathIsNull;
        reader.ReadByte();
        if (op == OpCode.FilteredListWithStatsAndData)
        {
            reader.ReadBool();
            reader.ReadBool();
        }

        return hasPath;
    }

    /// <summary>
    /// Writes the record of a list without stats, data and watch. <paramref name="which"/> is 0 for all children, 1 for
    /// the persistent ones, and 2 for the ephemeral ones.
    /// </summary>
    public static void Write(JuteWriter writer, ReadOnlySpan<char> path, byte which)
    {
        writer.WriteString(path);
        writer.WriteBool(false);
        writer.WriteByte(which);
    }
}

/// <summary>Body of ClickHouse Keeper's check of a stat. Reads in place. A field of −1 is not checked.</summary>
public readonly ref struct CheckStatRequest
{
    /// <summary>The path, UTF-8, not validated.</summary>
    public ReadOnlySpan<byte> Path { get; init; }

    /// <summary>Whether the path is null.</summary>
    public bool PathIsNull { get; init; }

    /// <summary>The version that the znode must have; −1 for any.</summary>
    public int Version { get; init; }

    /// <summary>The stat that it must have.</summary>
    public Stat Expected { get; init; }

    /// <summary>Reads the record. If that fails, the reader says so.</summary>
    public static CheckStatRequest Read(ref JuteReader reader) => new()
    {
        Path = reader.ReadBuffer(out bool isNull),
        PathIsNull = isNull,
        Version = reader.ReadInt(),
        Expected = reader.ReadStat(),
    };

    /// <summary>Writes the record.</summary>
    public void Write(JuteWriter writer)
    {
        writer.WriteBufferOrNull(Path, PathIsNull);
        writer.WriteInt(Version);
        writer.WriteStat(Expected);
    }

    /// <summary>Whether a stat is as expected.</summary>
    public bool Matches(in Stat stat) =>
        Fits(Expected.Czxid, stat.Czxid) && Fits(Expected.Mzxid, stat.Mzxid) && Fits(Expected.Pzxid, stat.Pzxid)
        && Fits(Expected.Ctime, stat.Ctime) && Fits(Expected.Mtime, stat.Mtime)
        && Fits(Expected.Version, stat.Version) && Fits(Expected.Cversion, stat.Cversion)
        && Fits(Expected.Aversion, stat.Aversion) && Fits(Expected.EphemeralOwner, stat.EphemeralOwner)
        && Fits(Expected.DataLength, stat.DataLength) && Fits(Expected.NumChildren, stat.NumChildren);

    private static bool Fits(long expected, long actual) => expected == -1 || expected == actual;
}
