namespace Orleans.Coord;

/// <summary>A client in a <see cref="FairQueue{T}"/>, and the work that it asks for.</summary>
internal readonly record struct Waiter<T>(T Client, long Work);

/// <summary>
/// The waiting clients of one origin. Other clients may share the address of a flood, for instance behind a proxy.
/// But most of them have connected before it or after it. So in a long line, every second turn goes to the oldest or
/// the newest connection that may skip ahead. The other turns go in order, so nobody waits more than twice as long.
/// </summary>
internal sealed class OriginLine<T>
    where T : class, IWaiting
{
    private const int LongFrom = 5;

    private static readonly Comparer<LinkedListNode<Waiter<T>>> _byAge = Comparer<LinkedListNode<Waiter<T>>>.Create(
        static (one, other) => one.Value.Client.Number.CompareTo(other.Value.Client.Number));

    private readonly LinkedList<Waiter<T>> _inOrder = [];
    private readonly SortedSet<LinkedListNode<Waiter<T>>> _maySkip = new(_byAge);
    private uint _turn;

    /// <summary>Whether no client waits.</summary>
    public bool IsEmpty => _inOrder.Count == 0;

    /// <summary>The next client. There must be one.</summary>
    public Waiter<T> Next => NextNode.Value;

    private LinkedListNode<Waiter<T>> NextNode =>
        _turn % 2 == 0 || _inOrder.Count < LongFrom || _maySkip.Count == 0 ? _inOrder.First!
        : _turn % 4 == 1 ? _maySkip.Min! : _maySkip.Max!;

    /// <summary>Adds a client that does not wait here yet.</summary>
    public void Enqueue(Waiter<T> waiter, bool maySkip)
    {
        LinkedListNode<Waiter<T>> node = _inOrder.AddLast(waiter);
        if (maySkip)
        {
            _maySkip.Add(node);
        }
    }

    /// <summary>Takes out the clients that are gone. Returns their number.</summary>
    public int RemoveAll(Predicate<T> isGone)
    {
        int before = _inOrder.Count;
        for (LinkedListNode<Waiter<T>>? node = _inOrder.First, next; node is not null; node = next)
        {
            next = node.Next;
            if (isGone(node.Value.Client))
            {
                _inOrder.Remove(node);
                _maySkip.Remove(node);
            }
        }

        return before - _inOrder.Count;
    }

    /// <summary>Takes the next client out. There must be one.</summary>
    public T Dequeue()
    {
        LinkedListNode<Waiter<T>> next = NextNode;
        _inOrder.Remove(next);
        _maySkip.Remove(next);
        _turn++;
        return next.Value.Client;
    }
}
