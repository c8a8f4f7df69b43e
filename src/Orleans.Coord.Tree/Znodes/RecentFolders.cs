namespace Orleans.Coord.Tree;

/// <summary>
/// Finds recently used folders by their whole paths. A walk from the root waits for memory several times at each name.
/// A path has two possible places here. If both are used, it takes one. So chosen paths can only make it useless.
/// </summary>
internal sealed class RecentFolders
{
    /// <summary>Longer paths are not kept.</summary>
    public const int MaxPathBytes = 128;

    private const int Places = 4096;

    private readonly ChildTable?[] _tables = new ChildTable?[Places];
    private readonly byte[] _paths = new byte[Places * MaxPathBytes];

    /// <summary>The preferred place of a path. Its other place is next to it.</summary>
    public static int PlaceOf(ReadOnlySpan<byte> path) => (int)(TreeHash.Bytes(path, 0) % Places);

    /// <summary>The table of a folder's children, by its path and preferred place; null if it is not here.</summary>
    public ChildTable? Find(ReadOnlySpan<byte> path, int place) => At(place, path) ?? At(place ^ 1, path);

    /// <summary>Reads what <see cref="Find"/> and its caller need, for <see cref="Prefetch"/>.</summary>
    public int Touch(int place) =>
        _paths[place * MaxPathBytes] + (_tables[place] is { } table ? table.PathLength + table.Held + table.Places : 0);

    /// <summary>Remembers a folder that is not here.</summary>
    public void Add(ReadOnlySpan<byte> path, ChildTable table)
    {
        int place = PlaceOf(path);
        place ^= _tables[place] is not null && _tables[place ^ 1] is null ? 1 : 0;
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

    private ChildTable? At(int place, ReadOnlySpan<byte> path) =>
        _tables[place] is { } table && table.PathLength == path.Length
        && path.SequenceEqual(_paths.AsSpan(place * MaxPathBytes, path.Length)) ? table : null;
}
