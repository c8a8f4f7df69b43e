using System.Diagnostics.CodeAnalysis;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>A znode of another system.</summary>
public sealed record ImportedZnode
{
    /// <summary>Its data. Null and empty are different.</summary>
    public byte[]? Data { get; init; }

    /// <summary>Its access control list as a jute vector; null if everybody may do everything.</summary>
    public byte[]? Acl { get; init; }

    /// <summary>
    /// Its list is not known yet. Nobody may do anything until <see cref="TreeReplay"/> brings the list. If it never
    /// does, the import is refused.
    /// </summary>
    public bool IsAclMissing { get; init; }

    /// <summary>
    /// Its stat. <see cref="CreatedChildren"/> replaces <see cref="Stat.Cversion"/>, and <see cref="Owner"/> replaces
    /// <see cref="Stat.EphemeralOwner"/>.
    /// </summary>
    public Stat Stat { get; init; }

    /// <summary>How many children were ever created below it: the suffix of the next sequential one.</summary>
    public int CreatedChildren { get; init; }

    /// <summary>
    /// What ends its life: a session, a time to live, or the deletion of its last child. By default, only a delete
    /// request does.
    /// </summary>
    public ZooKeeperOwner Owner { get; init; }
}

/// <summary>
/// Builds a state from another system's znodes, with their stats. So the versions and zxids that clients have seen stay
/// true. Ephemeral znodes are kept until the end, so that everything read can be compared with its source. They belong
/// to sessions, which stay behind.
/// </summary>
public sealed class TreeImport
{
    // A list whose only entry allows nothing.
    private static readonly byte[] NobodyEncoded = EncodeNobody();

    private readonly HashSet<Znode> _withoutAcl = [];
    private long _lastTime;

    /// <summary>Number of znodes, including the root and <c>/zookeeper</c>.</summary>
    public int Count => Tree.Count;

    /// <summary>Number of ephemeral znodes.</summary>
    public int EphemeralCount => Tree.EphemeralCount;

    /// <summary>Number of sessions that own ephemeral znodes.</summary>
    public int OwnerCount => Tree.Owners.Count;

    /// <summary>The highest zxid seen.</summary>
    public long LastZxid { get; private set; }

    /// <summary>Paths of the znodes whose access control list is missing.</summary>
    public IEnumerable<byte[]> WithoutAcl => _withoutAcl.Select(static node => node.FullPath());

    /// <summary>Paths of the ephemeral znodes that have children. <see cref="Finish"/> would drop those too.</summary>
    public IEnumerable<byte[]> EphemeralParents =>
        Tree.Owners.SelectMany(OwnedBy).Where(static node => node.ChildCount > 0).Select(node => node.FullPath());

    internal ZnodeTree Tree { get; } = new();

    /// <summary>Records a zxid and a time that the other system has used.</summary>
    public void Note(long zxid, long time)
    {
        LastZxid = Math.Max(LastZxid, zxid);
        _lastTime = Math.Max(_lastTime, time);
    }

    /// <summary>
    /// Adds a znode, or replaces the one at the same path. If that was a different znode, everything below it is
    /// removed too. Does not change its parent's stat.
    /// </summary>
    /// <returns>False if the path or the list is invalid, or the parent is missing.</returns>
    public bool Put(ReadOnlySpan<byte> path, ImportedZnode znode)
    {
        ArgumentNullException.ThrowIfNull(znode);
        Note(Math.Max(znode.Stat.Czxid, Math.Max(znode.Stat.Mzxid, znode.Stat.Pzxid)), znode.Stat.Mtime);
        if (!ZnodePath.IsValid(path) || !TryIntern(znode, out AclList? acl))
        {
            return false;
        }

        Znode? node = Tree.Find(path);
        ZnodeKind kind = KindOf(znode.Owner);
        // The znodes that every tree begins with have no creation zxid.
        if (node is { Parent: not null } known
            && ((known.Czxid != 0 && known.Czxid != znode.Stat.Czxid) || known.Kind != kind))
        {
            RemoveAll(known);
            node = null;
        }

        if (node is not { } target)
        {
            if (Tree.Find(ZnodePath.Parent(path)) is not { } parent)
            {
                return false;
            }

            long ownerOrTtl = kind == ZnodeKind.Ephemeral ? znode.Owner.Session : znode.Owner.TtlMs;
            target = Tree.Import(parent, ZnodePath.Name(path), acl, kind, ownerOrTtl);
        }

        SetAcl(target, acl, znode.Stat.Aversion, znode.IsAclMissing);
        Tree.ImportData(target, znode.Data, znode.Stat.Version, new Change(znode.Stat.Mzxid, znode.Stat.Mtime));
        Tree.SetOrigin(target, znode.Stat, znode.CreatedChildren);
        return true;
    }

    /// <summary>Whether there is a znode at a path.</summary>
    public bool Contains(ReadOnlySpan<byte> path) => Tree.Find(path) is not null;

    /// <summary>Paths of all znodes below a path.</summary>
    public IReadOnlyList<byte[]> PathsBelow(ReadOnlySpan<byte> path) =>
        Tree.Find(path) is { ChildCount: > 0 } node
            ? [.. node.SelfAndBelow().Skip(1).Select(static below => below.FullPath())]
            : [];

    /// <summary>Removes a znode and everything below it. Does not change its parent's stat.</summary>
    public void Remove(ReadOnlySpan<byte> path)
    {
        if (Tree.Find(path) is { Parent: not null } node)
        {
            RemoveAll(node);
        }
    }

    /// <summary>Shows all znodes to a visitor, parents before their children.</summary>
    public void Visit(ZnodeVisitor visitor) => VisitedZnode.Visit(Tree, visitor);

    /// <summary>
    /// Returns the state without ephemeral znodes. The next write gets a higher zxid than all that were seen.
    /// </summary>
    /// <param name="leastZxid">The lowest zxid that the state may have.</param>
    /// <exception cref="InvalidOperationException">An access control list is missing.</exception>
    public CoordStateMachine Finish(long leastZxid)
    {
        if (_withoutAcl.Count > 0)
        {
            throw new InvalidOperationException("Some znodes have no access control list.");
        }

        Znode[] ephemerals = [.. Tree.Owners.SelectMany(OwnedBy)];
        foreach (Znode node in ephemerals)
        {
            RemoveAll(node);
        }

        Tree.EndEntry();
        // A lower level has fewer limits, and it would rise only once all voters have started.
        return CoordStateMachine.FromImport(
            Tree, Math.Max(1, Math.Max(leastZxid, LastZxid)), _lastTime, FeatureLevels.Latest);
    }

    internal Znode[] OwnedBy(long session) => Tree.EphemeralsOf(session) is { } slots
        ? [.. Enumerable.Range(0, slots.Count).Select(i => Tree[slots[i]]!.Value)]
        : [];

    internal void SetAcl(Znode node, AclList acl, int aversion, bool isMissing)
    {
        Tree.SetAcl(node, acl, aversion);
        if (isMissing)
        {
            _withoutAcl.Add(node);
        }
        else
        {
            _withoutAcl.Remove(node);
        }
    }

    /// <summary>Removes a znode and everything below it. Does not change its parent's stat.</summary>
    internal void RemoveAll(Znode node)
    {
        Znode parent = node.Parent!.Value;
        Stat stat = parent.ToStat();
        int created = parent.CreatedChildren;
        Znode[] all = [.. node.SelfAndBelow()];
        for (int i = all.Length - 1; i >= 0; i--)
        {
            _withoutAcl.Remove(all[i]);
            Tree.Delete(all[i], new Change(stat.Pzxid, stat.Mtime));
        }

        Tree.SetOrigin(parent, stat, created);
        Tree.FreeDeleted();
    }

    internal bool TryIntern(byte[]? encoded, [NotNullWhen(true)] out AclList? acl)
    {
        acl = null;
        if (encoded is null)
        {
            acl = Tree.Acls.Open;
            return true;
        }

        if (Tree.Acls.Find(encoded) is { } known)
        {
            acl = known;
            return true;
        }

        var reader = new JuteReader(encoded);
        reader.SkipAcl();
        if (reader.Failed || !reader.Rest.IsEmpty || encoded.Length < sizeof(int))
        {
            return false;
        }

        acl = Tree.Acls.Intern(encoded);
        return true;
    }

    private static ZnodeKind KindOf(ZooKeeperOwner owner) => owner.IsContainer ? ZnodeKind.Container
        : owner.TtlMs > 0 ? ZnodeKind.Ttl
        : owner.Session != 0 ? ZnodeKind.Ephemeral
        : ZnodeKind.Persistent;

    private static byte[] EncodeNobody()
    {
        var list = new JuteWriter();
        list.WriteInt(1);
        list.WriteInt(0);
        list.WriteBuffer("world"u8);
        list.WriteBuffer("anyone"u8);
        return list.Written.ToArray();
    }

    private bool TryIntern(ImportedZnode znode, [NotNullWhen(true)] out AclList? acl) =>
        TryIntern(znode.IsAclMissing ? NobodyEncoded : znode.Acl, out acl);
}
