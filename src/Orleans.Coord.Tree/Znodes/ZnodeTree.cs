using System.Runtime.CompilerServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The znodes, and everything that must agree with them: registry, shared access control lists, counts, the rolling
/// digest, the copies for a running snapshot, and the undo log of a multi. It knows nothing of requests and their
/// rules.
/// </summary>
internal sealed partial class ZnodeTree
{
    /// <summary>What a znode counts for in <see cref="MemoryBytes"/>, besides its path and data.</summary>
    public const int BytesPerZnode = 200;

    /// <summary>The root's path hash. All others derive from it.</summary>
    public const ulong RootHash = 0x5EED_0000_0000_0004;

    private readonly Dictionary<long, IndexedSet> _ephemerals = new(IdComparer.Instance);
    private readonly SlotPositions _positions = new();
    private readonly ZnodeStore _store;
    private readonly FolderFinder _folders;

    /// <summary>Creates the tree of a new ZooKeeper.</summary>
    public ZnodeTree()
        : this(new AclTable())
    {
        Root = AddInitial(null, default, Acls.Open, 0);
        Znode system = AddInitial(Root, "zookeeper"u8, Acls.Open, 0);
        AddInitial(system, "quota"u8, Acls.Open, 0);
        AddInitial(system, "config"u8, Acls.Intern(AclRules.ReadOnlyEncoded), -1);
        Acls.DropUnused();
    }

    /// <summary>Creates a tree for restoring. See <see cref="SnapshotReader"/>.</summary>
    public ZnodeTree(AclTable acls)
    {
        _store = new ZnodeStore(acls);
        _folders = new FolderFinder(_store);
        Prefetch = new Prefetch(this, _store, _folders);
    }

    public Prefetch Prefetch { get; }

    /// <summary>See <see cref="ZnodeStore.Lasting"/>.</summary>
    public ReadOnlyMemory<byte> Lasting
    {
        set => _store.Lasting = value;
    }

    public Znode Root { get; private set; }

    public AclTable Acls => _store.Acls;

    /// <summary>Number of znodes.</summary>
    public int Count => _store.Registry.Count;

    /// <summary>One more than the highest slot ever used.</summary>
    public int HighWater => _store.Registry.HighWater;

    /// <summary>See <see cref="CoordStateMachine.MemoryBytes"/>.</summary>
    public long MemoryBytes => DataSize + Acls.Bytes + (BytesPerZnode * ((long)Count + FolderCount));

    /// <summary>Bytes of all names and data. Unlike <see cref="DataSize"/>, it leaves out the parents' paths.</summary>
    public long ContentBytes { get; private set; }

    /// <summary>Number of znodes with children. Each has a table, which takes as much as another znode.</summary>
    public int FolderCount => _store.Tables.Count;

    /// <inheritdoc cref="ZnodeStore.Departures"/>
    public Departures Departures => _store.Departures;

    /// <inheritdoc cref="ZnodeStore.CopiedBytes"/>
    public long CopiedBytes => _store.CopiedBytes;

    /// <inheritdoc cref="FolderFinder.Work"/>
    public long WalkWork => _folders.Work;

    /// <inheritdoc cref="ZnodeStore.Moved"/>
    public long Moved => _store.Moved;

    /// <inheritdoc cref="ZnodeStore.BeginEntry"/>
    public void BeginEntry() => _store.BeginEntry();

    /// <summary>The znode with this slot.</summary>
    public Znode? this[int slot] => _store.Has(slot) ? new Znode(_store, slot) : null;

    /// <summary>Slots of containers and TTL znodes. The leader searches them for znodes to delete.</summary>
    public IndexedSet Reapable => field ??= new(_positions);

    public int EphemeralCount { get; private set; }

    /// <summary>Sum over all znodes of path and data length.</summary>
    public long DataSize { get; private set; }

    /// <summary>Sum over all znodes of their hashes.</summary>
    public ulong Digest { get; private set; }

    /// <summary>The running snapshot, or null. It is told before a znode changes or is deleted.</summary>
    public TreeSnapshot? Snapshot { get; set; }

    /// <summary>Reports another tree's digest and memory. See <see cref="HollowState"/>.</summary>
    public void StandFor(ZnodeTree other) =>
        (Digest, DataSize) = (other.Digest, DataSize + other.MemoryBytes - MemoryBytes);

    /// <summary>Finds a znode by its path. An empty path also means the root, as in ZooKeeper.</summary>
    public Znode? Find(ReadOnlySpan<byte> path)
    {
        if (path.IsEmpty || (path.Length == 1 && path[0] == '/'))
        {
            return Root;
        }

        if (path[0] != '/')
        {
            return null;
        }

        if (Prefetch.Take(path) is >= 0 and int known)
        {
            return new Znode(_store, known);
        }

        int last = path.LastIndexOf((byte)'/');
        ChildTable? folder = _folders.Find(Root, path[..last]);
        return folder?.Find(path[(last + 1)..]) is >= 0 and int slot ? new Znode(_store, slot) : null;
    }

    public Znode Create(
        Znode parent,
        ReadOnlySpan<byte> name,
        ZnodeData data,
        AclList acl,
        ZnodeKind kind,
        long ownerOrTtl,
        Change change)
    {
        Invariant.Check(kind == ZnodeKind.Persistent || ownerOrTtl != 0 || kind == ZnodeKind.Container);
        Invariant.Check(parent.FindChild(name) is null);
        Snapshot?.BeforeChange(parent);
        Znode node = Add(name, data, new ZnodeFields
        {
            Table = TableOf(parent),
            Acl = acl.Place,
            Kind = kind,
            OwnerOrTtl = ownerOrTtl,
            Czxid = change.Zxid,
            Mzxid = change.Zxid,
            Pzxid = change.Zxid,
            Ctime = change.Time,
            Mtime = change.Time,
        });
        _undo?.Add(UndoEntry.OfCreate(parent, node));
        Link(node);
        ZnodeFields fields = parent.Fields;
        SetFields(parent, fields with
        {
            CreatedChildren = unchecked(fields.CreatedChildren + 1),
            Pzxid = change.Zxid,
        });
        return node;
    }

    public void Delete(Znode node, Change change)
    {
        Invariant.Check(_store.Has(node.Slot) && node.ChildCount == 0);
        Invariant.Check(node != Root);
        Znode parent = node.Parent!.Value;
        Snapshot?.BeforeChange(node);
        Snapshot?.BeforeChange(parent);
        _undo?.Add(UndoEntry.OfDelete(parent, node));
        SetPzxid(parent, change.Zxid);
        Unlink(node);
    }

    /// <summary>
    /// An entry is over. Its watches have fired, and nothing will be undone. Frees what nobody needs any more.
    /// </summary>
    public void EndEntry()
    {
        (_store.CopiedBytes, _store.IsInEntry) = (0, false);
        FreeDeleted();
        Acls.DropUnused();
    }

    /// <summary>Frees the memory of deleted znodes.</summary>
    public void FreeDeleted()
    {
        if (_store.Registry.Dead.Count == 0)
        {
            return;
        }

        Invariant.Check(_undo is null);
        foreach (int slot in _store.Registry.Dead)
        {
            // A slot is there twice if its znode was deleted again after the first deletion was undone.
            if (_store.Registry[slot] != 0 && !_store.Has(slot))
            {
                new Znode(_store, slot).TableAround?.Depart(slot);
            }
        }

        foreach (int slot in _store.Registry.Dead)
        {
            if (_store.Registry[slot] != 0 && !_store.Has(slot))
            {
                DropTable(_store.FieldsOf(slot).Table);
                _store.Free(slot);
            }
        }

        _store.Registry.ForgetDead();
    }

    /// <summary>Sets a znode's data. Returns its new stat.</summary>
    public Stat SetData(Znode node, ZnodeData data, int version, Change change)
    {
        Invariant.Check(version != -1);
        return Replace(node, data, version, change);
    }

    /// <summary>Sets the configuration's znode. Its version is −1 from its first change on, as in ZooKeeper.</summary>
    public void SetConfig(Znode node, byte[] data, Change change) => Replace(node, data, -1, change);

    /// <summary>Sets a quota's statistics, without a new version or zxid.</summary>
    public void SetStatistics(Znode node, byte[] data)
    {
        ZnodeFields fields = node.Fields;
        Replace(node, data, fields.Version, new Change(fields.Mzxid, fields.Mtime));
    }

    public void SetAcl(Znode node, AclList acl, int aversion)
    {
        Invariant.Check(_store.Has(node.Slot));
        Invariant.Check(_undo is null);
        Snapshot?.BeforeChange(node);
        AclTable.Acquire(acl);
        AclList before = node.Acl;
        SetFields(node, node.Fields with { Acl = acl.Place, Aversion = aversion });
        Acls.Release(before);
    }

    /// <summary>At import: enters a znode without changing its parent's stat.</summary>
    public Znode Import(Znode parent, ReadOnlySpan<byte> name, AclList acl, ZnodeKind kind, long ownerOrTtl)
    {
        Invariant.Check(kind != ZnodeKind.Ephemeral || ownerOrTtl != 0);
        Znode node = Add(name, null, new ZnodeFields
        {
            Table = TableOf(parent),
            Acl = acl.Place,
            Kind = kind,
            OwnerOrTtl = ownerOrTtl,
        });
        Link(node);
        return node;
    }

    /// <summary>At import: gives a znode the data and version of its source.</summary>
    public void ImportData(Znode node, byte[]? data, int version, Change change) =>
        Replace(node, data, version, change);

    /// <summary>At import: gives a znode the stat of its source, except for versions and data.</summary>
    public void SetOrigin(Znode node, in Stat stat, int createdChildren)
    {
        Snapshot?.BeforeChange(node);
        SetFields(node, node.Fields with
        {
            Czxid = stat.Czxid,
            Mzxid = stat.Mzxid,
            Pzxid = stat.Pzxid,
            Ctime = stat.Ctime,
            Mtime = stat.Mtime,
            CreatedChildren = createdChildren,
        });
        if (EphemeralsOf(node.EphemeralOwner) is { } owned && owned.Remove(node.Slot))
        {
            owned.Add(node.Slot, stat.Czxid);
        }
    }

    /// <summary>Adds a znode without a place in the tree.</summary>
    public Znode Add(ReadOnlySpan<byte> name, ZnodeData data, in ZnodeFields fields)
    {
        var node = new Znode(_store, _store.Add(fields, name, data));
        Snapshot?.LeaveOut(node);
        return node;
    }

    /// <summary>At restore: a received znode is the root.</summary>
    public void AdoptRoot(Znode node)
    {
        Root = node;
        Link(node);
    }

    /// <summary>
    /// At restore: adds a znode whose parent is in the tree. Its fields name the parent's table already, but only
    /// <see cref="TryFill"/> puts it there.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Adopt(ReadOnlySpan<byte> name, ZnodeData data, in ZnodeFields fields, AdoptedChildren adopted)
    {
        int slot = _store.Add(fields, name, data);
        adopted.Add(fields.Table, slot, Enlist(slot, fields, name, data, isAdopted: true));
    }

    /// <summary>At restore: does the same with a znode that was received before its parent.</summary>
    public void Adopt(Znode node, int table, AdoptedChildren adopted)
    {
        _store.Place(node.Slot, table);
        _store.Read(node.Slot, out ZnodeFields fields, out ReadOnlySpan<byte> name, out ZnodeData data);
        adopted.Add(table, node.Slot, Enlist(node.Slot, fields, name, data, isAdopted: true));
    }

    /// <summary>
    /// At restore: puts the adopted znodes into their parents' tables. Returns false if two have the same path.
    /// </summary>
    public bool TryFill(AdoptedChildren adopted) => adopted.TryFill(_store.Tables);

    /// <summary>The number of the table of a znode's children. Makes one for the first child.</summary>
    public int TableOf(Znode parent)
    {
        ZnodeFields fields = parent.Fields;
        if (fields.Children == 0)
        {
            var table = new ChildTable(_store, parent.Slot, parent.TableAround, parent.PathHash);
            fields.Children = _store.Tables.Add(table);
            _store.Write(parent.Slot, fields);
        }

        return fields.Children;
    }

    /// <summary>The sessions that own ephemeral znodes.</summary>
    public IReadOnlyCollection<long> Owners => _ephemerals.Keys;

    /// <summary>Slots of the znodes that a session owns; null if it owns none.</summary>
    public IndexedSet? EphemeralsOf(long sessionId) => _ephemerals.GetValueOrDefault(sessionId);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong PathHashOf(in ZnodeFields fields, ReadOnlySpan<byte> name) =>
        _store.Tables[fields.Children] is { } own ? own.PathHash
        : _store.Tables[fields.Table] is { } table ? table.Names.HashOf(name)
        : RootHash;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong StatHash(in ZnodeFields fields, ulong pathHash)
    {
        ulong h = TreeHash.Step(pathHash, (ulong)fields.Czxid, (ulong)fields.Mzxid);
        h = TreeHash.Step(h, (ulong)fields.Ctime, (ulong)fields.Mtime);
        h = TreeHash.Step(h, (ulong)fields.Pzxid, (ulong)fields.OwnerOrTtl);
        ulong versions = ((ulong)(uint)fields.Version << 32) | (uint)fields.Aversion;
        h = TreeHash.Step(h, versions, Acls[fields.Acl].Hash);
        return TreeHash.Pair(h, ((ulong)(uint)fields.CreatedChildren << 2) | (byte)fields.Kind);
    }

    /// <summary>
    /// Separate from the stat's hash, so that a new child does not cost a pass over its parent's data.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong DataHash(ZnodeData data, ulong pathHash)
    {
        const ulong Null = 0x5EED_0000_0000_0005;
        return data.IsNull ? TreeHash.Pair(Null, pathHash) : TreeHash.Bytes(data.Bytes, pathHash);
    }

    /// <summary>Does the same for a znode with these data. Hashes large ones only once.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong DataHashOf(int slot, ZnodeData data, ulong pathHash) =>
        data.Length > ZnodeLayout.MaxBodyBytes && _store.LargeBodyOf(slot) is { } body
            ? body.DataHash ??= DataHash(data, pathHash)
            : DataHash(data, pathHash);

    private Znode AddInitial(Znode? parent, ReadOnlySpan<byte> name, AclList acl, int aversion)
    {
        int table = parent is { } known ? TableOf(known) : 0;
        Znode node = Add(name, (byte[])[], new ZnodeFields { Table = table, Acl = acl.Place, Aversion = aversion });
        Link(node);
        return node;
    }

    /// <summary>Drops a table without children.</summary>
    private void DropTable(int number)
    {
        if (_store.Tables[number] is { Count: 0 } table)
        {
            _folders.Forget(table);
            _store.Write(table.Owner, _store.FieldsOf(table.Owner) with { Children = 0 });
            _store.Tables.Remove(number);
        }
    }

    /// <summary>Changes fields. A running snapshot has its copy already.</summary>
    private void SetFields(Znode node, in ZnodeFields fields)
    {
        _store.Read(node.Slot, out ZnodeFields before, out ReadOnlySpan<byte> name, out _);
        ulong path = PathHashOf(before, name);
        Digest += StatHash(fields, path) - StatHash(before, path);
        _store.Write(node.Slot, fields);
    }

    // The deletion of many children changes it only once.
    private void SetPzxid(Znode node, long zxid)
    {
        ZnodeFields fields = node.Fields;
        if (fields.Pzxid != zxid)
        {
            SetFields(node, fields with { Pzxid = zxid });
        }
    }

    private Stat Replace(Znode node, ZnodeData data, int version, Change change)
    {
        _undo?.Add(UndoEntry.OfSetData(node));
        Snapshot?.BeforeChange(node);
        return SetDataAndStat(node, data, version, change);
    }

    private Stat SetDataAndStat(Znode node, ZnodeData data, int version, Change change)
    {
        _store.Read(node.Slot, out ZnodeFields fields, out ReadOnlySpan<byte> name, out ZnodeData before);
        ulong path = PathHashOf(fields, name);
        long more = (long)data.Length - before.Length;
        ulong digest = Digest - StatHash(fields, path) - DataHashOf(node.Slot, before, path);
        fields.Version = version;
        fields.Mzxid = change.Zxid;
        fields.Mtime = change.Time;
        _store.Write(node.Slot, fields, data);
        Digest = digest + StatHash(fields, path) + DataHashOf(node.Slot, data, path);
        if (more != 0)
        {
            DataSize += more;
            ContentBytes += more;
            CountAbove(fields, 0, more, nameBytes: 0);
        }

        return node.ToStat(fields, data);
    }

    /// <summary>Updates the sums of all znodes above, or only those of the parent.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void CountAbove(in ZnodeFields fields, int znodes, long bytes, int nameBytes, bool onlyParent = false)
    {
        ChildTable? table = _store.Tables[fields.Table];
        (int pathBytes, int names) = table is null ? default : (table.PathLength + 1 + nameBytes, table.Depth + 1);
        for (; table is not null; table = onlyParent ? null : table.Above)
        {
            table.PathBytesBelow += (uint)(znodes * pathBytes);
            table.NamesBelow += (uint)(znodes * names);
            table.Below += znodes;
            table.BytesBelow += bytes;
        }
    }

    /// <summary>Adds a znode to everything that must know it.</summary>
    private void Link(Znode node)
    {
        _store.Read(node.Slot, out ZnodeFields fields, out ReadOnlySpan<byte> name, out ZnodeData data);
        ulong path = Enlist(node.Slot, fields, name, data, isAdopted: false);
        node.TableAround?.Add(node.Slot, path);
    }

    /// <summary>Adds a znode to everything but its parent's table. Returns the hash of its path.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong Enlist(int slot, in ZnodeFields fields, ReadOnlySpan<byte> name, ZnodeData data, bool isAdopted)
    {
        ulong path = PathHashOf(fields, name);
        AclTable.Acquire(Acls[fields.Acl]);
        CountAbove(fields, 1, data.Length, name.Length, onlyParent: isAdopted);
        ChildTable? table = _store.Tables[fields.Table];
        table?.HasLongNames |= name.Length > byte.MaxValue;
        DataSize += (table?.PathLength ?? 0) + 1 + name.Length + data.Length;
        ContentBytes += name.Length + data.Length;
        Digest += StatHash(fields, path) + DataHashOf(slot, data, path);
        if (fields.Kind == ZnodeKind.Ephemeral)
        {
            if (!_ephemerals.TryGetValue(fields.OwnerOrTtl, out IndexedSet? owned))
            {
                _ephemerals.Add(fields.OwnerOrTtl, owned = new IndexedSet(_positions));
            }

            owned.Add(slot, fields.Czxid);
            EphemeralCount++;
        }
        else if (fields.Kind != ZnodeKind.Persistent)
        {
            Reapable.Add(slot);
        }

        return path;
    }

    /// <summary>The exact opposite of <see cref="Link"/>. The znode is dead then.</summary>
    private void Unlink(Znode node)
    {
        _store.Read(node.Slot, out ZnodeFields fields, out ReadOnlySpan<byte> name, out ZnodeData data);
        if (fields.Kind == ZnodeKind.Ephemeral)
        {
            IndexedSet owned = _ephemerals[fields.OwnerOrTtl];
            owned.Remove(node.Slot);
            EphemeralCount--;
            if (owned.Count == 0)
            {
                _ephemerals.Remove(fields.OwnerOrTtl);
            }
        }
        else if (fields.Kind != ZnodeKind.Persistent)
        {
            Reapable.Remove(node.Slot);
        }

        ulong path = PathHashOf(fields, name);
        Digest -= StatHash(fields, path) + DataHashOf(node.Slot, data, path);
        CountAbove(fields, -1, -data.Length, name.Length);
        DataSize -= node.PathLength + data.Length;
        ContentBytes -= name.Length + data.Length;
        Acls.Release(Acls[fields.Acl]);
        _store.Tables[fields.Table]!.Remove(node.Slot, path);
        _folders.Forget(_store.Tables[fields.Children]);
        Prefetch.Forget();
        _store.Mark(node.Slot, isDead: true);
        _store.Registry.MarkDeleted(node.Slot);
    }
}

/// <summary>When a change happens: the entry's index and its time.</summary>
internal readonly record struct Change(long Zxid, long Time);
