namespace Orleans.Coord.Tree;

/// <summary>Objects that records refer to by number, from 1 on. The number of a removed object is used again.</summary>
internal sealed class Numbered<T>
    where T : class
{
    private ChunkedList<int> _free = new();
    private ChunkedList<Place> _places = new();

    public Numbered() => _places.Add(default);

    /// <summary>The object with this number; null for 0.</summary>
    public T? this[int number] => _places[number].Item;

    /// <summary>How many there are.</summary>
    public int Count => _places.Count - 1 - _free.Count;

    /// <summary>The number that the next one gets.</summary>
    public int NextNumber => _free.Count > 0 ? _free[^1] : _places.Count;

    public int Add(T item)
    {
        if (_free.Count == 0)
        {
            _places.Add(new(item));
            return _places.Count - 1;
        }

        int number = _free.RemoveLast();
        _places[number] = new(item);
        return number;
    }

    public void Remove(int number)
    {
        Invariant.Check(this[number] is not null);
        _places[number] = default;
        _free.Add(number);
    }

    // .NET would check the array's type at each access to a bare reference.
    private readonly record struct Place(T? Item);
}
