using System.Numerics;

namespace Orleans.Coord.Replication;

/// <summary>
/// Sessions that wait for their turn. Those that ask for similar work form a class, and each class gets an equal
/// share of the work. This is self-clocked fair queueing (Golestani, 1994). Within a class, the sessions' origins take
/// turns. So thousands of connections at one address get no more turns than one elsewhere.
/// </summary>
internal sealed class FairQueue
{
    // By the logarithm of the work.
    private readonly WorkClass?[] _classes = new WorkClass?[8 * sizeof(long)];

    // The classes that have sessions, by the share at which their first session is due.
    private readonly PriorityQueue<WorkClass, long> _due = new();
    private long _share;

    /// <summary>The number of sessions.</summary>
    public int Count { get; private set; }

    /// <summary>The next session; null if there is none.</summary>
    public ClientSession? Next => Count > 0 ? _due.Peek().Next.Session : null;

    /// <summary>Adds a session.</summary>
    /// <param name="session">It must not wait here yet.</param>
    /// <param name="work">What it asks for. All sessions must use the same unit.</param>
    /// <param name="maySkip">Whether it may skip ahead in its <see cref="OriginLine"/>.</param>
    public void Enqueue(ClientSession session, long work, bool maySkip)
    {
        WorkClass own = _classes[BitOperations.Log2((ulong)work)] ??= new WorkClass();
        if (own.IsEmpty)
        {
            _due.Enqueue(own, _share + work);
        }

        own.Enqueue(new Waiter(session, work), maySkip);
        Count++;
    }

    /// <summary>Takes the next session out. There must be one.</summary>
    public ClientSession Dequeue()
    {
        _due.TryDequeue(out WorkClass? next, out _share);
        Invariant.Check(next is not null);
        ClientSession session = next.Dequeue();
        if (!next.IsEmpty)
        {
            _due.Enqueue(next, _share + next.Next.Work);
        }

        Count--;
        return session;
    }

    private sealed class WorkClass
    {
        private readonly Dictionary<object, OriginLine> _byOrigin = [];
        private readonly Queue<(object Origin, OriginLine Waiters)> _turns = [];

        // A session that was served often comes back at once.
        private OriginLine? _spare;

        public bool IsEmpty => _turns.Count == 0;

        public Waiter Next => _turns.Peek().Waiters.Next;

        public void Enqueue(Waiter waiter, bool maySkip)
        {
            object origin = waiter.Session.Connection.Origin;
            if (!_byOrigin.TryGetValue(origin, out OriginLine? waiters))
            {
                (waiters, _spare) = (_spare ?? new OriginLine(), null);
                _byOrigin.Add(origin, waiters);
                _turns.Enqueue((origin, waiters));
            }

            waiters.Enqueue(waiter, maySkip);
        }

        public ClientSession Dequeue()
        {
            (object origin, OriginLine waiters) = _turns.Dequeue();
            ClientSession session = waiters.Dequeue();
            if (!waiters.IsEmpty)
            {
                _turns.Enqueue((origin, waiters));
            }
            else
            {
                _byOrigin.Remove(origin);
                _spare = waiters;
            }

            return session;
        }
    }
}
