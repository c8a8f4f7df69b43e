namespace Orleans.Coord.Tree;

/// <summary>
/// The ephemeral znodes of a session that ends, the oldest first. Znodes that one entry created are in the order of
/// their paths. So every replica deletes them in the same order. Paths are compared only for the znodes that the caller
/// asks for, because a session may own very many, and one entry deletes only some of them.
/// </summary>
internal sealed class OwnedByAge
{
    private readonly ZnodeTree _tree;
    private readonly long _sessionId;
    private readonly int[] _slots;
    private readonly long[] _ages;

    // The next place, and the first whose order is not final.
    private int _next;
    private int _ordered;

    public OwnedByAge(ZnodeTree tree, long sessionId)
    {
        _tree = tree;
        _sessionId = sessionId;
        _slots = tree.EphemeralsOf(sessionId)?.Items.ToArray() ?? [];
        _ages = new long[_slots.Length];
        for (int i = 0; i < _slots.Length; i++)
        {
            _ages[i] = tree[_slots[i]]!.Value.Czxid;
        }

        Array.Sort(_ages, _slots);
    }

    /// <summary>
    /// The oldest znode that is left; null for none. Between two entries of one end, others may have deleted some.
    /// </summary>
    public Znode? Oldest
    {
        get
        {
            for (; _next < _slots.Length; _next++)
            {
                if (_next == _ordered)
                {
                    OrderNext();
                }

                if (Find(_slots[_next]) is { } node)
                {
                    return node;
                }
            }

            return null;
        }
    }

    // A session that ends gets no new ephemerals. So if another znode has the slot now, its owner is another one.
    private Znode? Find(int slot) => _tree[slot] is { } node && node.EphemeralOwner == _sessionId ? node : null;

    private void OrderNext()
    {
        int end = _ordered;
        int left = _ordered;
        for (long age = _ages[end]; end < _ages.Length && _ages[end] == age; end++)
        {
            if (Find(_slots[end]) is { } node)
            {
                _slots[left++] = node.Slot;
            }
        }

        _slots.AsSpan(left..end).Fill(-1);
        if (left - _ordered > 1)
        {
            // One request has named all these paths, so together they are no longer than it was.
            byte[][] paths = [.. _slots[_ordered..left].Select(slot => _tree[slot]!.Value.FullPath())];
            paths.AsSpan().Sort(_slots.AsSpan(_ordered..left), static (a, b) => a.AsSpan().SequenceCompareTo(b));
        }

        _ordered = end;
    }
}
