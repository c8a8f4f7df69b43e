namespace Orleans.Coord.Wal;

/// <summary>An open segment of the log.</summary>
internal sealed class Segment(string path, IDiskFile file, SegmentHeader header)
{
    internal string Path { get; } = path;

    internal IDiskFile File { get; } = file;

    internal SegmentHeader Header { get; } = header;

    internal uint Seed { get; } = Sector.Seed(header.Incarnation, header.Number);

    /// <summary>The seed of sectors that count as blank, because they are from the file's former segment.</summary>
    internal uint? FormerSeed { get; } =
        header.Former == 0 ? null : Sector.Seed(header.Incarnation, header.Former);

    /// <summary>Where the next batch goes.</summary>
    internal long End { get; set; } = Sector.Bytes;

    /// <summary>Where the batches ended when <see cref="FileWatch"/> last found them.</summary>
    internal long CheckedEnd { get; set; } = Sector.Bytes;

    /// <summary>Whether its name no longer leads to its batches. The log then goes on in a new segment.</summary>
    internal bool IsLost { get; set; }

    /// <summary>Whether the next segment has been asked for.</summary>
    internal bool SpareWanted { get; set; }
}
