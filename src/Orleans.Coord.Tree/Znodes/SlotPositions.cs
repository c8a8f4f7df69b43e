namespace Orleans.Coord.Tree;

/// <summary>
/// The last position of each slot in an <see cref="IndexedSet"/>; 0 if it never had one. It takes about four bytes for
/// each slot, but only near slots that were in a set.
/// </summary>
internal sealed class SlotPositions
{
    // Pages are small, because each znode of a multi may need a new one.
    private const int PageSlots = 128;

    private ChunkedList<int[]?> _pages = new();

    public int this[int slot]
    {
        get => slot / PageSlots < _pages.Count && _pages[slot / PageSlots] is { } page ? page[slot % PageSlots] : 0;

        set
        {
            while (_pages.Count <= slot / PageSlots)
            {
                _pages.Add(null);
            }

            (_pages[slot / PageSlots] ??= new int[PageSlots])[slot % PageSlots] = value;
        }
    }
}
