using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The deleted children of a znode that lists still contain. All lists share one copy of a child, so a deletion costs
/// the same however many lists are being read.
/// </summary>
internal sealed class DepartedChildren(Departures all)
{
    // Millions of children may wait for release. Later deletions and the ends of other lists release the rest.
    private const int MostReleased = 4_096;

    // In the order in which they began.
    private readonly LinkedList<ListedChildren> _lists = [];
    private readonly Queue<DepartedZnode> _departed = [];

    // The newest one for each slot. It knows the one before it.
    private readonly Dictionary<int, DepartedZnode> _newest = new(BytesComparer.Instance);
    private long _count;

    /// <summary>The memory that it keeps, roughly.</summary>
    public long Bytes { get; private set; }

    /// <summary>The total capacity of its two collections.</summary>
    public int Capacity => _departed.EnsureCapacity(0) + _newest.EnsureCapacity(0);

    /// <summary>How long its oldest list has been running.</summary>
    public long AgeMs => all.NowMs - Oldest.BegunMs;

    private ListedChildren Oldest => _lists.First!.Value;

    /// <summary>A list will be read while entries are applied.</summary>
    public void Begin(ListedChildren list)
    {
        (list.Since, list.BegunMs) = (_count, all.NowMs);
        _lists.AddLast(list.Place);
    }

    /// <summary>A list is not needed any more. Returns true after the last one. Discard this object then.</summary>
    public bool End(ListedChildren list)
    {
        _lists.Remove(list.Place);
        if (_lists.Count == 0)
        {
            Count(-Bytes);
            return true;
        }

        // Thousands of lists may end in one turn.
        Release(MostReleased / _lists.Count);
        return false;
    }

    /// <summary>A child is deleted, and its slot will be free.</summary>
    public void Depart(Znode child)
    {
        Release(most: 2);
        ref DepartedZnode? newest = ref CollectionsMarshal.GetValueRefOrAddDefault(_newest, child.Slot, out _);
        if (newest?.Number >= _lists.Last!.Value.Since)
        {
            // This one came after all lists had begun.
            return;
        }

        var departed = new DepartedZnode(child, _count++) { Before = newest };
        if (newest is not null)
        {
            newest.Next = departed;
        }

        newest = departed;
        _departed.Enqueue(departed);
        Count(departed.Bytes);
    }

    /// <summary>
    /// The child that had a slot when a list began, if it is deleted. That is the first one since then. Adds
    /// a step for each child that has left the slot since.
    /// </summary>
    public DepartedZnode? Find(int slot, long since, ref long steps)
    {
        DepartedZnode? found = null;
        for (var next = _newest.GetValueOrDefault(slot); next?.Number >= since; next = next.Before)
        {
            found = next;
            steps++;
        }

        return found;
    }

    /// <summary>Forgets some children. If the oldest list needs them all, returns that list instead.</summary>
    public ListedChildren? Shed()
    {
        long before = Bytes;
        Release(MostReleased);
        return Bytes < before ? null : Oldest;
    }

    private void Count(long more)
    {
        Bytes += more;
        all.Note(this, more);
    }

    // Forgets children that no list contains any more.
    private void Release(int most)
    {
        for (; most > 0 && _departed.TryPeek(out DepartedZnode? oldest) && oldest.Number < Oldest.Since; most--)
        {
            _departed.Dequeue();
            Count(-oldest.Bytes);
            if (oldest.Next is { } next)
            {
                next.Before = null;
            }
            else
            {
                _newest.Remove(oldest.Slot);
            }
        }

        if (Sparse.Is(_departed.Count, _departed.EnsureCapacity(0)))
        {
            _departed.TrimExcess();
            _newest.TrimExcess();
        }
    }
}

/// <summary>A deleted znode, for the lists that it is in.</summary>
/// <param name="znode">The znode, which is still readable.</param>
/// <param name="number">How many children of the same parent departed before it.</param>
internal sealed class DepartedZnode(Znode znode, long number)
{
    private const int OwnBytes = 256;

    private readonly ReadOnlyMemory<byte> _data =
        znode.Store.LargeBodyOf(znode.Slot)?.Data ?? znode.Data.Bytes.ToArray();

    private readonly bool _isNull = znode.Data.IsNull;

    public int Slot { get; } = znode.Slot;

    public long Number { get; } = number;

    /// <summary>The one that had the slot before.</summary>
    public DepartedZnode? Before { get; set; }

    /// <summary>The next one that had the slot.</summary>
    public DepartedZnode? Next { get; set; }

    public byte[] Name { get; } = znode.Name.ToArray();

    public ZnodeData Data => new(_data.Span, _isNull);

    public ZnodeFields Fields { get; } = znode.Fields;

    public AclList Acl { get; } = znode.Acl;

    /// <summary>The memory that it keeps, roughly. Each of them may be the last one that has its list.</summary>
    public long Bytes => (long)OwnBytes + Name.Length + _data.Length + (Acl.IsOpen ? 0 : Acl.Bytes);
}
