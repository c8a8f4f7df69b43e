namespace Orleans.Coord.Tree;

/// <summary>What ends a znode's life.</summary>
internal enum ZnodeKind : byte
{
    /// <summary>A delete request.</summary>
    Persistent = 0,

    /// <summary>The end of the session that owns it.</summary>
    Ephemeral = 1,

    /// <summary>The deletion of its last child.</summary>
    Container = 2,

    /// <summary>The end of its time to live after the last write, if it has no children.</summary>
    Ttl = 3,
}

/// <summary>
/// One znode of a store. It only refers to a record, and takes no memory of its own. It stays valid after the znode is
/// deleted, until the entry is over. Names and data are valid until a znode is created, deleted or changed.
/// </summary>
internal readonly record struct Znode(ZnodeStore Store, int Slot)
{
    /// <summary>Whether both are the same znode of the same store.</summary>
    public bool Equals(Znode other) => Slot == other.Slot && ReferenceEquals(Store, other.Store);

    public override int GetHashCode() => Slot;

    /// <summary>Its own name as UTF-8; empty for the root.</summary>
    public ReadOnlySpan<byte> Name => Store.NameOf(Slot);

    public ZnodeData Data => Store.DataOf(Slot);

    public ZnodeFields Fields => Store.FieldsOf(Slot);

    public AclList Acl => Store.AclOf(Slot);

    public ZnodeKind Kind => Store.HeadOf(Slot).Kind;

    public long OwnerOrTtl => Fields.OwnerOrTtl;

    public long EphemeralOwner => Fields is { Kind: ZnodeKind.Ephemeral } fields ? fields.OwnerOrTtl : 0;

    public long Czxid => Store.HeadOf(Slot).Czxid;

    public int Version => Fields.Version;

    public int CreatedChildren => Fields.CreatedChildren;

    /// <summary>Null for the root.</summary>
    public Znode? Parent => TableAround is { } table ? new Znode(Store, table.Owner) : null;

    /// <summary>
    /// Hash of the whole path: the name's hash, seeded with the parent's. It decides the place in the parent's table.
    /// </summary>
    public ulong PathHash => ChildTable is { } own ? own.PathHash
        : TableAround is { } table ? table.Names.HashOf(Name)
        : ZnodeTree.RootHash;

    public int ChildCount => ChildTable?.Count ?? 0;

    /// <summary>Number of znodes below this one, without it.</summary>
    public int Below => ChildTable?.Below ?? 0;

    /// <summary>Bytes of data of all znodes below this one, without its own.</summary>
    public long BytesBelow => ChildTable?.BytesBelow ?? 0;

    /// <summary>The children, in the order of their table.</summary>
    public ChildList Children => new(Store, ChildTable);

    /// <summary>The table of its children. A leaf has none.</summary>
    public ChildTable? ChildTable => Store.TableBelow(Slot);

    /// <summary>The table that it is in; null for the root.</summary>
    public ChildTable? TableAround => Store.TableAround(Slot);

    /// <summary>Bytes of the absolute path.</summary>
    public int PathLength => TableAround is { } table ? table.PathLength + 1 + Name.Length : 1;

    /// <summary>Number of names in its path, up to <see cref="CoordLimits.MaxPathNames"/>; 0 for the root.</summary>
    public int Depth => TableAround is { } table ? table.Depth + 1 : 0;

    /// <summary>The znode's metadata as clients see it.</summary>
    public Stat ToStat()
    {
        Read(out ZnodeFields fields, out ZnodeData data);
        return ToStat(fields, data);
    }

    /// <summary>Reads everything but its name, with one look at its record.</summary>
    public void Read(out ZnodeFields fields, out ZnodeData data) => Store.Read(Slot, out fields, out _, out data);

    /// <summary>The znode's metadata, from what <see cref="Read"/> gave.</summary>
    public Stat ToStat(in ZnodeFields fields, ZnodeData data) =>
        fields.ToStat(data.Length, Store.Tables[fields.Children]?.Count ?? 0);

    /// <summary>This znode and all below it, parents before their children. None may come or go meanwhile.</summary>
    /// <param name="most">How many to look at.</param>
    public IEnumerable<Znode> SelfAndBelow(int most = int.MaxValue)
    {
        var waiting = new Stack<Znode>();
        waiting.Push(this);
        int found = 1;
        while (waiting.TryPop(out Znode node))
        {
            yield return node;
            for (ChildList.Enumerator child = node.Children.GetEnumerator(); found < most && child.MoveNext(); found++)
            {
                waiting.Push(child.Current);
            }
        }
    }

    /// <summary>Finds a child by its name.</summary>
    public Znode? FindChild(ReadOnlySpan<byte> name) =>
        ChildTable?.Find(name) is >= 0 and int slot ? new Znode(Store, slot) : null;

    /// <summary>The child that a path leads through, see <see cref="ChildTable.Enter"/>; null for none.</summary>
    public Znode? EnterChild(ReadOnlySpan<byte> name) =>
        ChildTable?.Enter(name) is >= 0 and int slot ? new Znode(Store, slot) : null;

    /// <summary>The absolute path as UTF-8.</summary>
    public byte[] FullPath()
    {
        byte[] path = new byte[PathLength];
        CopyPath(path);
        return path;
    }

    /// <summary>Writes the absolute path. <paramref name="path"/> has exactly its length.</summary>
    public void CopyPath(Span<byte> path)
    {
        int length = path.Length;
        Znode node = this;
        for (ChildTable? table = TableAround; table is not null; table = table.Above)
        {
            ReadOnlySpan<byte> name = node.Name;
            length -= name.Length;
            name.CopyTo(path[length..]);
            path[--length] = (byte)'/';
            node = new Znode(Store, table.Owner);
        }

        if (node == this)
        {
            path[--length] = (byte)'/';
        }

        Invariant.Check(length == 0);
    }
}
