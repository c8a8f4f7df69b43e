using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <content>Lists and counts of what is below a znode.</content>
public sealed partial class LongRead
{
    private static readonly Comparison<byte[]> _byBytes = static (a, b) => a.AsSpan().SequenceCompareTo(b);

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
        // A stat and the data that it describes are taken in one step.
        var data = new PieceList<byte[]?>();
        Reply.WriteInt(part.WithStats ? _listed.Count : 0);
        for (int i = 0; i < _listed.Count && HasRoom(_collected); i++)
        {
            ListedChild child = _children[_listed[i]];
            if (part.WithStats)
            {
                Reply.WriteStat(child.ToStat());
            }

            if (part.WithData)
            {
                data.Add(child.Data.ToArray());
                _collected += child.Data.Length;
                Spend(ReadWork.Bytes(child.Data.Length));
            }

            Spend(3 * ReadWork.Visit);
            if (IsSpent)
            {
                yield return 0;
            }
        }

        Reply.WriteInt(data.Count);
        for (int i = 0; i < data.Count && HasRoom(data[i]?.Length ?? 0); i++)
        {
            Reply.WriteBuffer(data[i]);
            Spend(ReadWork.Visit + ReadWork.Bytes(data[i]?.Length ?? 0));
            if (IsSpent)
            {
                yield return 0;
            }
        }

        _collected = 0;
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
            // By now, the znode may be gone, and another one may have its slot.
            (int place, long czxid) = parents[turn];
            var parent = new Znode(root.Store, place);
            if (!root.Store.Has(place) || parent.Czxid != czxid)
            {
                continue;
            }

            byte[] folder = parent.Parent is null ? [] : parent.FullPath();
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

        bool all = IsBlankOrSlash(_body.Bytes.Slice(where.Start, where.Length));
        ZnodeTree tree = _machine.Tree;
        int[] slots = tree.EphemeralsOf(_sessionId)?.Items.ToArray() ?? [];
        var paths = new List<byte[]>();
        foreach (int slot in slots)
        {
            // One that was deleted between two slices is left out.
            if (tree[slot] is not { Kind: ZnodeKind.Ephemeral } node || node.OwnerOrTtl != _sessionId)
            {
                continue;
            }

            byte[] path = node.FullPath();
            Spend(ReadWork.Path + ReadWork.Visit + ReadWork.Bytes(path.Length));
            if (all || path.AsSpan().StartsWith(_body.Bytes.Slice(where.Start, where.Length)))
            {
                paths.Add(path);
                _collected += path.Length;
            }

            if (!HasRoom(_collected))
            {
                yield break;
            }

            if (IsSpent)
            {
                yield return 0;
            }
        }

        if (paths.Count <= MostSorted && _collected <= MostSortedBytes)
        {
            paths.Sort(_byBytes);
        }

        Reply.WriteInt(paths.Count);
        foreach (byte[] path in paths)
        {
            if (!HasRoom(path.Length))
            {
                yield break;
            }

            Reply.WriteBuffer(path);
            Spend(ReadWork.Bytes(path.Length));
            if (IsSpent)
            {
                yield return 0;
            }
        }
    }

    // Java's trim removes everything up to the space character.
    private static bool IsBlankOrSlash(ReadOnlySpan<byte> prefix)
    {
        int first = prefix.IndexOfAnyExceptInRange((byte)0, (byte)' ');
        int last = prefix.LastIndexOfAnyExceptInRange((byte)0, (byte)' ');
        return first < 0 || (first == last && prefix[first] == '/');
    }
}
