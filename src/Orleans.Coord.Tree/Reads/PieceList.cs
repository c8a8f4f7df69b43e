namespace Orleans.Coord.Tree;

/// <summary>A list in pieces. However long it grows, little is copied, and no piece is a large object.</summary>
internal sealed class PieceList<T>
{
    private const int PieceLength = 4096;
    private const int FirstLength = 16;

    private readonly List<T[]> _pieces = [];

    /// <summary>How many there are.</summary>
    public int Count { get; private set; }

    /// <summary>An item. The reference is valid until the next one is added.</summary>
    public ref T this[int index] => ref _pieces[index / PieceLength][index % PieceLength];

    /// <summary>Empties the list, but keeps the first piece.</summary>
    public void Clear()
    {
        _pieces.RemoveRange(Math.Min(1, _pieces.Count), Math.Max(0, _pieces.Count - 1));
        Count = 0;
    }

    /// <summary>Adds one at the end.</summary>
    public void Add(T item)
    {
        if (Count == _pieces.Count * PieceLength)
        {
            _pieces.Add(new T[Count == 0 ? FirstLength : PieceLength]);
        }
        else if (_pieces is [T[] first] && Count == first.Length)
        {
            Array.Resize(ref first, 2 * Count);
            _pieces[0] = first;
        }

        _pieces[^1][Count++ % PieceLength] = item;
    }
}
