namespace Orleans.Coord.Tree;

/// <summary>
/// Finds recently used folders by their whole paths. A walk from the root waits for memory several times at each name.
/// Each path has one place here, and takes it from the path before. So chosen paths can only make it useless.
/// </summary>
internal sealed class RecentFolders
{
    /// <summary>Longer paths are not kept.</summary>
    public const int MaxPathBytes = 128;

    private const int Places = 4096;

    private readonly ChildTable?[] _tables = new ChildTable?[Places];
    private readonly byte[] _paths = new byte[Places * MaxPathBytes];

    /// <summary>The table of a folder's children; null if it is not here.</summary>
    public ChildTable? Find(ReadOnlySpan<byte> path)
    {
        int place = PlaceOf(path);
        return path.SequenceEqual(_paths.AsSpan(place * MaxPathBytes, path.Length))
            && _tables[place] is { } table && table.PathLength == path.Length ? table : null;
    }

    /// <summary>Remembers a folder.</summary>
    public void Add(ReadOnlySpan<byte> path, ChildTable table)
    {
        int place = PlaceOf(path);
        path.CopyTo(_paths.AsSpan(place * MaxPathBytes, MaxPathBytes));
        (_tables[place], table.RecentPlace) = (table, (ushort)place);
    }

    /// <summary>Forgets a table that leaves the tree.</summary>
    public void Remove(ChildTable table)
    {
        if (_tables[table.RecentPlace] == table)
        {
            _tables[table.RecentPlace] = null;
        }
    }

    private static int PlaceOf(ReadOnlySpan<byte> path) => (int)(TreeHash.Bytes(path, 0) % Places);
}
