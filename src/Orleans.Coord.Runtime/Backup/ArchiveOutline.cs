namespace Orleans.Coord.Runtime.Backup;

/// <summary>
/// The few files that a member must know to continue an archive. Busy clients cause millions of pieces, and their names
/// would not fit into a small silo's memory.
/// </summary>
/// <param name="ownLine">The line whose oldest pieces may have to be removed; null for none.</param>
internal sealed class ArchiveOutline(string? ownLine)
{
    /// <summary>The most pieces that one look can remove.</summary>
    public const int MostOld = 20_000;

    private readonly List<ArchiveFile> _snapshots = [];
    private readonly Dictionary<string, ArchiveFile> _newest = [];
    private readonly PriorityQueue<ArchiveFile, long> _oldest = new();

    /// <summary>Each line with its snapshots and its newest piece. The own line also has its oldest pieces.</summary>
    public IReadOnlyList<ArchiveLine> ToLines() => ArchiveLine.OfFiles(
        _oldest.UnorderedItems.Select(static old => old.Element).Union(_newest.Values).Concat(_snapshots));

    /// <summary>Takes the next name of a listing, in any order. Names of other files are ignored.</summary>
    public void Add(string name)
    {
        if (ArchiveFile.TryParse(name) is not { } file)
        {
            return;
        }

        if (file.IsSnapshot)
        {
            _snapshots.Add(file);
            return;
        }

        if (!_newest.TryGetValue(file.Line, out ArchiveFile? newest) || file.Last > newest.Last)
        {
            _newest[file.Line] = file;
        }

        if (file.Line == ownLine)
        {
            _oldest.Enqueue(file, -file.Last);
        }

        if (_oldest.Count > MostOld)
        {
            _oldest.Dequeue();
        }
    }
}
