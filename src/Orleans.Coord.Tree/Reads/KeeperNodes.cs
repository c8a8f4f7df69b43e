namespace Orleans.Coord.Tree;

/// <summary>
/// The virtual znodes that tell ClickHouse's clients what a Keeper can do: <c>/keeper/api_version</c> and
/// <c>/keeper/feature_flags</c>. Neither the root's list of children nor counts and the digest contain them. Real
/// znodes of these names hide them.
/// </summary>
internal sealed class KeeperNodes
{
    private readonly ZnodeTree _tree;
    private readonly Znode _root;
    private readonly Znode _version;
    private readonly Znode _features;

    public KeeperNodes(ZnodeTree tree)
    {
        _tree = tree;
        _root = tree.Add("keeper"u8, (byte[])[], default);
        _version = Add(tree, "api_version"u8, "3"u8.ToArray());
        _features = Add(tree, "feature_flags"u8, []);
    }

    // ClickHouse's enum KeeperFeatureFlag as of 26.7. Its first flag is the highest bit of the first byte.
    [Flags]
    private enum Features
    {
        None = 0,
        FilteredList = 1 << 15,
        MultiRead = 1 << 14,
        CheckNotExists = 1 << 13,
        CreateIfNotExists = 1 << 12,
        RemoveRecursive = 1 << 11,

        // Not served: a multiRead ignores watches, as in ZooKeeper. ClickHouse then sends single reads.
        MultiWatches = 1 << 10,
        CheckStat = 1 << 9,
        PersistentWatches = 1 << 8,
        CreateWithStats = 1 << 7,
        TryRemove = 1 << 6,
        ListWithStatAndData = 1 << 5,
        GetChildrenRecursive = 1 << 4,
        CreateTtl = 1 << 3,
        CreateContainer = 1 << 2,
    }

    /// <summary>Whether a path is one of those from which ClickHouse learns what a Keeper can do.</summary>
    public static bool Announces(ReadOnlySpan<byte> path) =>
        path.SequenceEqual("/keeper/feature_flags"u8) || path.SequenceEqual("/keeper/api_version"u8);

    /// <summary>Sets the flags to what this member serves.</summary>
    public void Announce(ReadRules rules)
    {
        Features served = Features.FilteredList | Features.MultiRead | Features.CheckNotExists
            | Features.CreateIfNotExists | Features.RemoveRecursive | Features.CheckStat | Features.PersistentWatches
            | Features.TryRemove | Features.ListWithStatAndData | Features.GetChildrenRecursive
            | Features.CreateContainer | Features.CreateWithStats
            | (rules.HasTtl ? Features.CreateTtl : Features.None);
        _tree.ImportData(_features, (byte[])[(byte)((int)served >> 8), (byte)served], 0, default);
    }

    /// <summary>The virtual znode at a path, or null.</summary>
    public Znode? Find(ReadOnlySpan<byte> path) =>
        !path.StartsWith("/keeper"u8) ? null
        : path.Length == "/keeper".Length ? _root
        : path.SequenceEqual("/keeper/api_version"u8) ? _version
        : path.SequenceEqual("/keeper/feature_flags"u8) ? _features
        : null;

    private Znode Add(ZnodeTree tree, ReadOnlySpan<byte> name, byte[] data)
    {
        Znode node = tree.Import(_root, name, tree.Acls.Open, ZnodeKind.Persistent, 0);
        tree.ImportData(node, data, 0, default);
        return node;
    }
}
