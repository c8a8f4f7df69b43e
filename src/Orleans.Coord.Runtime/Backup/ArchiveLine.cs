namespace Orleans.Coord.Runtime.Backup;

/// <summary>
/// All files of one line of an archive: the unbroken history of one group, as far as the archive has it.
/// </summary>
internal sealed class ArchiveLine
{
    // The pieces that no later piece contains, and their first entries. Both ends of these pieces ascend.
    private readonly List<ArchiveFile> _useful = [];
    private readonly List<long> _starts = [];

    private ArchiveLine(string name, IEnumerable<ArchiveFile> files)
    {
        Name = name;
        Files = [.. files];
        Snapshots = [.. Files.Where(static file => file.IsSnapshot).OrderBy(static file => file.Last)];
        Pieces = [.. Files.Where(static file => !file.IsSnapshot).OrderBy(static file => file.Last)];
        Tip = Files.MaxBy(static file => file.Last)!;
        foreach (ArchiveFile piece in Pieces.Reverse())
        {
            if (_starts.Count == 0 || piece.First < _starts[^1])
            {
                _useful.Add(piece);
                _starts.Add(piece.First);
            }
        }

        _useful.Reverse();
        _starts.Reverse();
    }

    /// <summary>Its folder.</summary>
    public string Name { get; }

    /// <summary>All files.</summary>
    public IReadOnlyList<ArchiveFile> Files { get; }

    /// <summary>The snapshots, oldest first.</summary>
    public IReadOnlyList<ArchiveFile> Snapshots { get; }

    /// <summary>The pieces of the log, by their last entries. They may overlap: any member writes them.</summary>
    public IReadOnlyList<ArchiveFile> Pieces { get; }

    /// <summary>The file that reaches furthest.</summary>
    public ArchiveFile Tip { get; }

    /// <summary>
    /// The last entry of its log. The next piece continues after it. A snapshot may reach further, but does not replace
    /// the log before it: a restore from an older snapshot needs that log.
    /// </summary>
    public long LogEnd => Pieces.Count > 0 ? Pieces[^1].Last : Tip.Last;

    /// <summary>The lines of an archive, oldest first.</summary>
    /// <param name="names">All names in a store. Names of other files are ignored.</param>
    public static IReadOnlyList<ArchiveLine> Of(IEnumerable<string> names) =>
        OfFiles(names.Select(ArchiveFile.TryParse).OfType<ArchiveFile>());

    /// <summary>The lines of these files, oldest first.</summary>
    public static IReadOnlyList<ArchiveLine> OfFiles(IEnumerable<ArchiveFile> files) =>
    [
        .. files.GroupBy(static file => file.Line)
            .Select(static line => new ArchiveLine(line.Key, line))
            .OrderBy(static line => line.Name, StringComparer.Ordinal),
    ];

    /// <summary>
    /// Of the pieces that continue after an entry, the one that reaches furthest; null if there is none.
    /// </summary>
    public ArchiveFile? After(long entry)
    {
        int found = _starts.BinarySearch(entry + 1);
        int at = found < 0 ? ~found - 1 : found;
        return at >= 0 && _useful[at].Last > entry ? _useful[at] : null;
    }

    /// <summary>The files that are not needed to restore any moment since a given time.</summary>
    public IReadOnlyList<ArchiveFile> NotNeededSince(DateTimeOffset time) =>
        Snapshots.LastOrDefault(one => one.Time <= time) is { } first
            ? [.. Files.Where(file => file.Last <= first.Last && file != first)]
            : [];

    /// <summary>The ranges of entries that are missing between its first snapshot and its end.</summary>
    public IReadOnlyList<(long First, long Last)> Gaps()
    {
        List<(long, long)> gaps = [];
        if (Snapshots.Count == 0)
        {
            return gaps;
        }

        long at = Snapshots[0].Last;
        while (at < Tip.Last)
        {
            if (After(at) is { } next)
            {
                at = next.Last;
                continue;
            }

            // Later pieces, or a later snapshot, end the gap.
            long resumes = Files.Where(file => file.Last > at)
                .Min(static file => file.IsSnapshot ? file.Last : file.First - 1);
            gaps.Add((at + 1, resumes));
            at = resumes;
        }

        return gaps;
    }
}
