namespace Orleans.Coord.Tree;

/// <summary>
/// A set of slots in an array. Its order depends only on its history. Small sets cost little more than their items;
/// large ones get an index, so that removal stays fast. Removing moves the last item into the gap.
/// </summary>
/// <param name="isHuge">Whether it may hold millions of slots.</param>
internal sealed class IndexedSet(bool isHuge = false)
{
    private const int IndexFrom = 16;

    // A dictionary grows all at once. So in a huge set, each range of slots has its own.
    private const int RangeBits = 18;

    private int[] _items = new int[1];
    private Dictionary<int, int>?[]? _positions;

    public int Count { get; private set; }

    public int this[int position] => Items[position];

    /// <summary>The items; valid until the next change.</summary>
    public ReadOnlySpan<int> Items => _items.AsSpan(0, Count);

    public bool Contains(int item) => PositionOf(item) >= 0;

    public bool Add(int item)
    {
        if (Contains(item))
        {
            return false;
        }

        if (Count == _items.Length)
        {
            Array.Resize(ref _items, Count * 2);
        }

        _items[Count] = item;
        RangeOf(item)?.Add(item, Count);
        Count++;
        if (_positions is null && Count > IndexFrom)
        {
            BuildIndex();
        }

        return true;
    }

    public bool Remove(int item)
    {
        int position = PositionOf(item);
        if (position < 0)
        {
            return false;
        }

        Count--;
        _items[position] = _items[Count];
        RangeOf(_items[position])?[_items[position]] = position;
        if (RangeOf(item) is { } range && range.Remove(item) && Sparse.Is(range.Count, range.EnsureCapacity(0)))
        {
            range.TrimExcess(2 * range.Count);
        }

        if (Sparse.Is(Count, _items.Length))
        {
            Array.Resize(ref _items, _items.Length / 2);
        }

        return true;
    }

    private int PositionOf(int item) => RangeOf(item)?.GetValueOrDefault(item, -1) ?? Items.IndexOf(item);

    // Returns null if there is no index.
    private Dictionary<int, int>? RangeOf(int item)
    {
        if (_positions is null)
        {
            return null;
        }

        int range = isHuge ? item >> RangeBits : 0;
        if (range >= _positions.Length)
        {
            Array.Resize(ref _positions, range + 1);
        }

        // A client can choose the slots of its znodes, and so make them collide.
        return _positions[range] ??= new Dictionary<int, int>(BytesComparer.Instance);
    }

    private void BuildIndex()
    {
        _positions = [];
        for (int i = 0; i < Count; i++)
        {
            RangeOf(_items[i])!.Add(_items[i], i);
        }
    }
}
