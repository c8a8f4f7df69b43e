namespace Orleans.Coord.Tree;

/// <summary>Finds the table of a znode's children by its path. Callers mostly ask for the same ones again.</summary>
internal sealed class FolderFinder(ZnodeStore store)
{
    // Fewer folders stay in the processor's cache, so a small tree saves the memory for recent ones.
    private const int ManyFolders = 64;

    // A request's own cost covers a walk through so many folders.
    private const int OrdinarySteps = 8;

    // The folder that was found last, and its path.
    private readonly byte[] _lastPath = new byte[CoordLimits.MaxPathBytes];
    private ChildTable? _last;

    /// <summary>Null until the tree has many folders.</summary>
    public RecentFolders? Recent { get; private set; }

    /// <summary>What all long walks have cost so far, in the units of <see cref="ReadWork"/>.</summary>
    public long Work { get; private set; }

    /// <summary>Returns null if there is none. The path begins with a slash, or is empty for the root.</summary>
    public ChildTable? Find(Znode root, ReadOnlySpan<byte> path)
    {
        if (_last is not null && path.SequenceEqual(_lastPath.AsSpan(0, _last.PathLength)))
        {
            return _last;
        }

        bool mayBeRecent = store.Tables.Count >= ManyFolders && path.Length <= RecentFolders.MaxPathBytes;
        RecentFolders? recent = mayBeRecent ? Recent ??= new RecentFolders() : null;
        ChildTable? table = recent?.Find(path, RecentFolders.PlaceOf(path));
        if (table is null && (table = Walk(root, path)) is not null)
        {
            recent?.Add(path, table);
        }

        if (table is not null && path.Length <= _lastPath.Length)
        {
            path.CopyTo(_lastPath);
            _last = table;
        }

        return table;
    }

    /// <summary>Forgets a table that leaves the tree.</summary>
    public void Forget(ChildTable? table)
    {
        if (table is not null)
        {
            _last = table == _last ? null : _last;
            Recent?.Remove(table);
        }
    }

    private ChildTable? Walk(Znode root, ReadOnlySpan<byte> path)
    {
        ChildTable? table = _last is null ? root.ChildTable : Nearest(_last, path);
        int steps = 0;
        for (ReadOnlySpan<byte> rest = path[(table?.PathLength ?? 0)..]; !rest.IsEmpty && table is not null;)
        {
            rest = rest[1..];
            int slash = rest.IndexOf((byte)'/');
            ReadOnlySpan<byte> name = slash < 0 ? rest : rest[..slash];
            rest = rest[name.Length..];
            Work += ++steps > OrdinarySteps ? ReadWork.Step : 0;
            table = table.Descend(name);
        }

        return table;
    }

    // The folder where a path leaves the path of the last one. Neighbours in a deep subtree share most names.
    private ChildTable Nearest(ChildTable table, ReadOnlySpan<byte> path)
    {
        int same = path.CommonPrefixLength(_lastPath.AsSpan(0, table.PathLength));
        while (table.PathLength > same || (table.PathLength < path.Length && path[table.PathLength] != '/'))
        {
            table = table.Above!;
        }

        return table;
    }
}
