namespace Orleans.Coord.Tree;

/// <summary>Objects that records refer to by number, from 1 on. The number of a removed object is used again.</summary>
internal sealed class Numbered<T>
    where T : class
{
    private readonly Stack<int> _free = [];
    private T?[] _items = new T?[2];
    private int _last;

    /// <summary>The object with this number; null for 0.</summary>
    public T? this[int number] => _items[number];

    /// <summary>How many there are.</summary>
    public int Count => _last - _free.Count;

    /// <summary>The number that the next one gets.</summary>
    public int NextNumber => _free.TryPeek(out int number) ? number : _last + 1;

    public int Add(T item)
    {
        if (!_free.TryPop(out int number))
        {
            number = ++_last;
            if (number == _items.Length)
            {
                Array.Resize(ref _items, number * 2);
            }
        }

        _items[number] = item;
        return number;
    }

    public void Remove(int number)
    {
        Invariant.Check(_items[number] is not null);
        _items[number] = null;
        _free.Push(number);
    }
}
