using System.Text;

namespace Orleans.Coord.Tree;

/// <summary>
/// Znodes that clients can read although the tree does not contain them. They tell clients what this system can do.
/// </summary>
internal sealed class VirtualNodes
{
    private readonly TreeCore _core;
    private readonly KeeperNodes _keeper;
    private readonly ZnodeTree _tree;
    private readonly Znode _about;
    private int _term;

    public VirtualNodes(TreeCore core)
    {
        _core = core;
        _tree = new ZnodeTree(core.Tree.Acls);
        _keeper = new KeeperNodes(_tree);
        _about = _tree.Add("coord"u8, null, default);
    }

    /// <summary>
    /// The znode that says which extensions there are. Lists of children and counts do not contain it.
    /// </summary>
    public static ReadOnlySpan<byte> AboutPath => "/zookeeper/coord"u8;

    /// <summary>What kind of client reads the data at this path.</summary>
    public static ClientDialect DialectOf(ReadOnlySpan<byte> path) =>
        path.SequenceEqual(AboutPath) ? ClientDialect.Coord
        : KeeperNodes.Announces(path) ? ClientDialect.Keeper
        : ClientDialect.ZooKeeper;

    /// <summary>The group has agreed to another feature level, or this member has other rules.</summary>
    public void Update()
    {
        _keeper.Announce(_core.ReadRules);
        byte[] text = Encoding.ASCII.GetBytes(
            $"orleans.coord 1\nfeature-level {(int)_core.FeatureLevel}\nnumbered-writes 1\nlinearizable-reads 1\n"
            + "change-history 1\nleadership-transfer 1\ntrace-context 1\nsession-end 1\nlock-turns 1\n"
            + "paged-lists 1\nreserve 1\ndisconnect-grace 1\n" + _core.ReadRules.About);
        _tree.ImportData(_about, text, _term, default);
    }

    /// <inheritdoc cref="CoordStateMachine.NoteTerm"/>
    public void NoteTerm(long term)
    {
        if (_term != (int)term)
        {
            _term = (int)term;
            Update();
        }
    }

    /// <summary>What reads see at a path: a znode, or a virtual one.</summary>
    public Znode? FindReadable(ReadOnlySpan<byte> path) =>
        path.SequenceEqual(AboutPath) ? _about
        : _core.Tree.Find(path) ?? _keeper.Find(path);
}
