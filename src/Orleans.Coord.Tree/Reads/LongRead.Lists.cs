using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <content>Lists and counts of what is below a znode.</content>
public sealed partial class LongRead
{
    // The list contains the children of this moment. They are read later, because that takes long.
    private void Begin(Znode node) => Spend(ReadWork.Visit * _children.Begin(node));

    private IEnumerable<int> List(ReadPart part, Znode node)
    {
        if (!HasRoom(sizeof(int)))
        {
            yield break;
        }

        Stat stat = node.ToStat();
        Begin(node);
        int countAt = Reply.Length;
        int count = 0;
        Reply.WriteInt(0);
        _listed.Clear();
        while (_children.Next() is >= 0 and int slot)
        {
            ListedChild child = _children[slot];
            // Whoever may read the parent may see a child's name, but not its kind, stat and data.
            bool fits = part.Which == 0 || child.Fields.Kind == ZnodeKind.Ephemeral == (part.Which == 2);
            if (fits && (part.Which != 0 || part.WithStats || part.WithData) && !MayRead(child.Acl))
            {
                _part = CoordErrorCode.NoAuth;
                yield break;
            }

            if (fits && !HasRoom(child.Name.Length))
            {
                yield break;
            }

            if (fits)
            {
                Reply.WriteBuffer(child.Name);
                Spend(ReadWork.Name + ReadWork.Bytes(child.Name.Length));
                count++;
                if (part.WithStats || part.WithData)
                {
                    _listed.Add(slot);
                }
            }

            Spend(fits ? 0 : ReadWork.Visit);
            if (IsSpent)
            {
                yield return 0;
            }
        }

        Reply.PatchInt(countAt, count);
        if (part.Op != OpCode.GetChildren)
        {
            Reply.WriteStat(stat);
        }

        foreach (int step in part.Op == OpCode.FilteredListWithStatsAndData ? StatsAndData(part) : [])
        {
            yield return step;
        }
    }

    private IEnumerable<int> StatsAndData(ReadPart part)
    {
        // All stats come before all data, but a znode's stat and data must be from one moment. So the reply first gets
        // blank stats. Each is filled in when its data are added.
        Reply.WriteInt(part.WithStats ? _listed.Count : 0);
        int statAt = Reply.Length;
        for (int i = 0; part.WithStats && i < _listed.Count && HasRoom(0); i++)
        {
            Reply.WriteStat(default);
            Spend(ReadWork.Visit);
            if (IsSpent)
            {
                yield return 0;
            }
        }

        Reply.WriteInt(part.WithData ? _listed.Count : 0);
        for (int i = 0; i < _listed.Count; i++)
        {
            ListedChild child = _children[_listed[i]];
            int dataBytes = part.WithData ? child.Data.Length : 0;
            // Its list may have changed since its name was written.
            _part = MayRead(child.Acl) ? _part : CoordErrorCode.NoAuth;
            if (_part == CoordErrorCode.NoAuth || !HasRoom(dataBytes))
            {
                yield break;
            }

            if (part.WithStats)
            {
                statAt = Reply.PatchStat(statAt, child.ToStat());
            }

            if (part.WithData)
            {
                Reply.WriteBuffer(child.Data.Bytes);
            }

            Spend((2 * ReadWork.Visit) + ReadWork.Bytes(dataBytes));
            if (IsSpent)
            {
                yield return 0;
            }
        }
    }

    /// <summary>The paths below a znode, level by level. Leaves out what the caller may not read.</summary>
    private IEnumerable<int> Recursive(ReadPart part, Znode root)
    {
        const int SlashBytes = 1;
        int countAt = Reply.Length;
        int count = 0;
        Reply.WriteInt(0);
        var parents = new PieceList<(int Slot, long Czxid)>();
        parents.Add((root.Slot, root.Czxid));
        for (int turn = 0; turn < parents.Count && count < part.Limit; turn++)
        {
            if (turn > 0 && IsSpent)
            {
                yield return 0;
            }

            // By now, the znode may have another list. Or it may be gone, and another one may have its slot.
            (int place, long czxid) = parents[turn];
            var parent = new Znode(root.Store, place);
            if (!root.Store.Has(place) || parent.Czxid != czxid || !MayRead(parent.Acl))
            {
                continue;
            }

            byte[] folder = parent.Parent is null ? [] : parent.FullPath();
            Spend(ReadWork.LookUp(folder) + ReadWork.Bytes(folder.Length));
            Begin(parent);
            while (count < part.Limit && _children.Next() is >= 0 and int slot)
            {
                ListedChild child = _children[slot];
                if (MayRead(child.Acl))
                {
                    int length = folder.Length + SlashBytes + child.Name.Length;
                    Spend(ReadWork.Path + ReadWork.Bytes(length));
                    if (!HasRoom(length))
                    {
                        yield break;
                    }

                    Reply.WriteInt(length);
                    Reply.WriteRaw(folder);
                    Reply.WriteByte((byte)'/');
                    Reply.WriteRaw(child.Name);
                    count++;
                    if (child.HasChildren)
                    {
                        parents.Add((slot, child.Fields.Czxid));
                        _slotBytes = 2L * sizeof(long) * parents.Count;
                    }
                }

                if (IsSpent)
                {
                    yield return 0;
                }
            }
        }

        Reply.PatchInt(countAt, count);
    }

    private int[] Count(ReadPart part, Znode node)
    {
        // For an empty path, ZooKeeper counts the root among its own descendants.
        Reply.WriteInt(part.PathLength == 0 ? _machine.ZnodeCount : node.Below);
        return [];
    }

    /// <summary>The session's own ephemerals under a prefix. A blank prefix or a slash means all.</summary>
    private IEnumerable<int> Ephemerals()
    {
        const int MostSorted = 10_000;
        const int MostSortedBytes = 4 << 20;
        int at = 0;
        if (!_body.TryReadBuffer(ref at, out (int Start, int Length) where, out _))
        {
            Code = CoordErrorCode.MarshallingError;
            yield break;
        }

        bool all = _body.IsBlankOrSlash(where);
        ZnodeTree tree = _machine.Tree;
        int[] slots = tree.EphemeralsOf(_sessionId)?.ToArray() ?? [];
        _slotBytes = slots.Length * sizeof(int);
        var paths = new PathBuilder();
        int countAt = Reply.Length;
        int count = 0;
        Reply.WriteInt(0);
        foreach (int slot in slots)
        {
            // One that was deleted between two slices is left out.
            if (tree[slot] is not { Kind: ZnodeKind.Ephemeral } node || node.OwnerOrTtl != _sessionId)
            {
                continue;
            }

            ReadOnlySpan<byte> path = paths.Of(node);
            Spend(ReadWork.Path + ReadWork.Visit + ReadWork.LookUp(path) + ReadWork.Bytes(path.Length));
            if (all || path.StartsWith(_body.Bytes.Slice(where.Start, where.Length)))
            {
                if (!HasRoom(path.Length))
                {
                    yield break;
                }

                Reply.WriteBuffer(path);
                count++;
            }

            if (IsSpent)
            {
                // The old one would keep folders alive that may be deleted meanwhile.
                paths = new PathBuilder();
                yield return 0;
            }
        }

        Reply.PatchInt(countAt, count);
        if (count <= MostSorted && Reply.Length - countAt <= MostSortedBytes)
        {
            PathOrder.Sort(Reply, countAt);
            Spend((ReadWork.Path * count) + ReadWork.Bytes(Reply.Length - countAt));
        }
    }
}
