using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The ephemeral znodes of a session that ends, the oldest first. Znodes that one entry created are in the order of
/// their paths. So every replica deletes them in the same order. It sorts only the znodes that the caller asks for,
/// because a session may own very many, and one entry deletes only some of them.
/// </summary>
internal sealed class OwnedByAge(ZnodeTree tree, long sessionId)
{
    // The slots with the lowest czxid, in their final order.
    private readonly List<int> _oldest = [];
    private int _next;

    /// <summary>
    /// The oldest znode that is left; null for none. Between two entries of one end, others may have deleted some.
    /// </summary>
    public Znode? Oldest
    {
        get
        {
            for (; _next < _oldest.Count || TryOrderNext(); _next++)
            {
                if (Find(_oldest[_next]) is { } node)
                {
                    return node;
                }
            }

            return null;
        }
    }

    // A session that ends gets no new ephemerals. So if another znode has the slot now, its owner is another one.
    private Znode? Find(int slot) => tree[slot] is { } node && node.EphemeralOwner == sessionId ? node : null;

    private bool TryOrderNext()
    {
        _oldest.Clear();
        _next = 0;
        tree.EphemeralsOf(sessionId)?.CopyOldestTo(_oldest);
        if (_oldest.Count > 1)
        {
            // One request has named all these paths, so together they are no longer than it was.
            byte[][] paths = [.. _oldest.Select(slot => tree[slot]!.Value.FullPath())];
            paths.AsSpan().Sort(CollectionsMarshal.AsSpan(_oldest), static (a, b) => a.AsSpan().SequenceCompareTo(b));
        }

        return _oldest.Count > 0;
    }
}
