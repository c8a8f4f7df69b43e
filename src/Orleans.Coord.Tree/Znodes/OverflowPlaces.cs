namespace Orleans.Coord.Tree;

/// <summary>
/// The places of a bucket's overflow, each with a child's slot plus one. A client can put millions of children there.
/// So the places are kept in parts, and a change beside a running list copies only one part.
/// </summary>
internal sealed class OverflowPlaces
{
    // Copying a part takes less time than finding a child in the overflow, so it does not count as extra work.
    private const int PartLength = 256;

    // A list may be reading a part if it was made before the last Hold.
    private ChunkedList<(int[] Places, long Holds)> _parts = new();
    private long _holds;
    private int _count;

    /// <summary>Number of parts.</summary>
    public int Parts => _parts.Count;

    /// <summary>A child's slot plus one.</summary>
    public int this[int place] => _parts[place / PartLength].Places[place % PartLength];

    /// <summary>The filled places of a part.</summary>
    public ReadOnlyMemory<int> Part(int number) =>
        _parts[number].Places.AsMemory(0, Math.Min(PartLength, _count - (number * PartLength)));

    /// <summary>From now on, what <see cref="Part"/> has returned never changes.</summary>
    public void Hold() => _holds++;

    /// <summary>Fills the next place.</summary>
    public void Add(int child)
    {
        int at = _count % PartLength;
        if (at == 0)
        {
            _parts.Add((new int[1], _holds));
        }
        else if (at == _parts[^1].Places.Length)
        {
            ResizeLast(2 * at);
        }

        Set(_count++, child);
    }

    /// <summary>Empties a place. The last child takes it.</summary>
    public void RemoveAt(int place)
    {
        Set(place, this[--_count]);
        int left = _count % PartLength;
        if (left == 0)
        {
            _parts.RemoveLast();
            _parts.Trim();
        }
        else if (left < _parts[^1].Places.Length / 4)
        {
            ResizeLast(_parts[^1].Places.Length / 2);
        }
    }

    private void ResizeLast(int length)
    {
        Array.Resize(ref _parts[^1].Places, length);
        _parts[^1].Holds = _holds;
    }

    private void Set(int place, int child)
    {
        ref (int[] Places, long Holds) part = ref _parts[place / PartLength];
        if (part.Holds != _holds)
        {
            part = ([.. part.Places], _holds);
        }

        part.Places[place % PartLength] = child;
    }
}
