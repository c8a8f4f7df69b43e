namespace Orleans.Coord.Replication;

/// <summary>A session in a <see cref="FairQueue"/>, and the work that it asks for.</summary>
internal readonly record struct Waiter(ClientSession Session, long Work);

/// <summary>
/// The waiting sessions of one origin. Other clients may share the address of a flood, for instance behind a proxy.
/// But most of them have connected before it or after it. So in a long line, every second turn goes to the oldest or
/// the newest connection that may skip ahead. The other turns go in order, so nobody waits more than twice as long.
/// </summary>
internal sealed class OriginLine
{
    private const int LongFrom = 5;

    private static readonly Comparer<LinkedListNode<Waiter>> _byAge = Comparer<LinkedListNode<Waiter>>.Create(
        static (one, other) => one.Value.Session.Number.CompareTo(other.Value.Session.Number));

    private readonly LinkedList<Waiter> _inOrder = [];
    private readonly SortedSet<LinkedListNode<Waiter>> _maySkip = new(_byAge);
    private uint _turn;

    /// <summary>Whether no session waits.</summary>
    public bool IsEmpty => _inOrder.Count == 0;

    /// <summary>The next session. There must be one.</summary>
    public Waiter Next => NextNode.Value;

    private LinkedListNode<Waiter> NextNode =>
        _turn % 2 == 0 || _inOrder.Count < LongFrom || _maySkip.Count == 0 ? _inOrder.First!
        : _turn % 4 == 1 ? _maySkip.Min! : _maySkip.Max!;

    /// <summary>Adds a session that does not wait here yet.</summary>
    public void Enqueue(Waiter waiter, bool maySkip)
    {
        LinkedListNode<Waiter> node = _inOrder.AddLast(waiter);
        if (maySkip)
        {
            _maySkip.Add(node);
        }
    }

    /// <summary>Takes the next session out. There must be one.</summary>
    public ClientSession Dequeue()
    {
        LinkedListNode<Waiter> next = NextNode;
        _inOrder.Remove(next);
        _maySkip.Remove(next);
        _turn++;
        return next.Value.Session;
    }
}
