namespace Orleans.Coord.Tree;

/// <summary>
/// A set of slots in a list. Its order depends only on its history. It needs no hash table, so no step takes long (a
/// sparse set; Briggs, Torczon 1993). The list is a binary heap by czxid, so the oldest slots are found without a sort.
/// If all czxids are equal, a removal only moves the last item into the gap.
/// </summary>
/// <param name="positions">Sets may share these, if no slot is ever in two of them.</param>
internal sealed class IndexedSet(SlotPositions positions)
{
    private ChunkedList<(int Slot, long Czxid)> _items = new();

    public int Count => _items.Count;

    public int this[int position] => _items[position].Slot;

    public int[] ToArray()
    {
        int[] slots = new int[Count];
        for (int position = 0; position < slots.Length; position++)
        {
            slots[position] = this[position];
        }

        return slots;
    }

    public bool Contains(int item) => positions[item] is int position && position < Count && this[position] == item;

    public bool Add(int item, long czxid = 0)
    {
        if (Contains(item))
        {
            return false;
        }

        _items.Add(default);
        Fill(Count - 1, (item, czxid));
        return true;
    }

    public bool Remove(int item)
    {
        if (!Contains(item))
        {
            return false;
        }

        (int Slot, long Czxid) last = _items.RemoveLast();
        if (last.Slot != item)
        {
            Fill(positions[item], last);
        }

        _items.Trim();
        return true;
    }

    /// <summary>Appends the slots that have the lowest czxid.</summary>
    public void CopyOldestTo(List<int> slots)
    {
        Visit(0);

        void Visit(int position)
        {
            if (position < Count && _items[position].Czxid == _items[0].Czxid)
            {
                slots.Add(this[position]);
                Visit((2 * position) + 1);
                Visit((2 * position) + 2);
            }
        }
    }

    // Moves the gap up or down the heap until the item fits into it.
    private void Fill(int gap, (int Slot, long Czxid) item)
    {
        for (; gap > 0 && _items[(gap - 1) / 2].Czxid > item.Czxid; gap = (gap - 1) / 2)
        {
            Put(gap, _items[(gap - 1) / 2]);
        }

        while (OlderChildOf(gap) is int child && child < Count && _items[child].Czxid < item.Czxid)
        {
            Put(gap, _items[child]);
            gap = child;
        }

        Put(gap, item);
    }

    private int OlderChildOf(int position)
    {
        int left = (2 * position) + 1;
        return left + 1 < Count && _items[left + 1].Czxid < _items[left].Czxid ? left + 1 : left;
    }

    private void Put(int position, (int Slot, long Czxid) item) =>
        (_items[position], positions[item.Slot]) = (item, position);
}
