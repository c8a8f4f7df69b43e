using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <content>
/// One page of a znode's children. The table of children has no order, and another one on each member. So a page is
/// defined by the names' order, which lets a client continue at any member, and each page looks at all children once.
/// </content>
public sealed partial class LongRead
{
    // A page of long names ends early, so that it fits into the replies of a silo with little memory.
    private const int MaxPageBytes = 4 << 20;

    // The count of the names, the stat, and whether more follow.
    private const int PageFrameBytes = sizeof(int) + 68 + sizeof(bool);

    private IEnumerable<int> Page()
    {
        Code = OpenPage(out Znode node, out byte[] after, out int limit);
        if (Code != CoordErrorCode.Ok)
        {
            yield break;
        }

        Stat stat = node.ToStat();
        Begin(node);
        var first = new PriorityQueue<int, int>(Comparer<int>.Create((a, b) => CompareNames(b, a)));
        int following = 0;
        while (_children.Next() is >= 0 and int slot)
        {
            Spend(ReadWork.Visit + ReadWork.Bytes(after.Length / 8));
            bool follows = _children[slot].Name.SequenceCompareTo(after) > 0;
            if (follows && ++following <= limit)
            {
                first.Enqueue(slot, slot);
                _slotBytes = 4L * sizeof(int) * first.Count;
            }
            else if (follows)
            {
                first.EnqueueDequeue(slot, slot);
            }

            if (IsSpent)
            {
                yield return 0;
            }
        }

        // The queue gives the last name first.
        while (first.TryDequeue(out int slot, out _))
        {
            _listed.Add(slot);
            if (IsSpent)
            {
                yield return 0;
            }
        }

        foreach (int step in WritePage(stat, following))
        {
            yield return step;
        }
    }

    private CoordErrorCode OpenPage(out Znode node, out byte[] after, out int limit)
    {
        var reader = new JuteReader(_body.Bytes);
        var request = ListPageRequest.Read(ref reader);
        (node, after, limit) = (default, [], Math.Min(request.Limit, ListPageRequest.MaxNames));
        if (reader.Failed)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (limit < 1 || request.After.Length > CoordLimits.MaxPathBytes)
        {
            return CoordErrorCode.BadArguments;
        }

        Spend(ReadWork.Request + ReadWork.LookUp(request.Path));
        if (_machine.FindReadable(request.Path) is not { } found)
        {
            return CoordErrorCode.NoNode;
        }

        (node, after) = (found, request.After.ToArray());
        return MayRead(found.Acl) ? CoordErrorCode.Ok : CoordErrorCode.NoAuth;
    }

    private IEnumerable<int> WritePage(Stat stat, int following)
    {
        int room = Math.Min(MaxPageBytes, _maxReplyBytes) - PageFrameBytes;
        int countAt = Reply.Length;
        int count = 0;
        Reply.WriteInt(0);
        for (; count < _listed.Count; count++)
        {
            int slot = _listed[_listed.Count - 1 - count];
            int bytes = sizeof(int) + _children[slot].Name.Length;
            room -= bytes;
            // A page without a name would let the client ask for ever.
            if (count > 0 ? room < 0 : !HasRoom(bytes))
            {
                break;
            }

            Reply.WriteBuffer(_children[slot].Name);
            Spend(ReadWork.Name + ReadWork.Bytes(bytes));
            if (IsSpent)
            {
                yield return 0;
            }
        }

        Reply.PatchInt(countAt, count);
        Reply.WriteStat(stat);
        Reply.WriteBool(count < following);
    }

    private int CompareNames(int slot, int other)
    {
        ReadOnlySpan<byte> name = _children[slot].Name;
        Spend(ReadWork.Visit + ReadWork.Bytes(name.Length / 8));
        return name.SequenceCompareTo(_children[other].Name);
    }
}
