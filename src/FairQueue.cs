using System.Numerics;

namespace Orleans.Coord;

/// <summary>A client's connection that can wait in a <see cref="FairQueue{T}"/>.</summary>
internal interface IWaiting
{
    /// <summary>Where it comes from, usually its address.</summary>
    object Origin { get; }

    /// <summary>Later connections have higher numbers. No two have the same.</summary>
    long Number { get; }
}

/// <summary>
/// Clients that wait for their turn. Those that ask for similar work form a class, and each class gets an equal
/// share of the work. This is self-clocked fair queueing (Golestani, 1994). Within a class, the clients' origins take
/// turns. So thousands of connections at one address get no more turns than one elsewhere.
/// </summary>
internal sealed class FairQueue<T>
    where T : class, IWaiting
{
    // By the logarithm of the work.
    private readonly WorkClass?[] _classes = new WorkClass?[8 * sizeof(long)];

    // The classes that have clients, by the share at which their first client is due.
    private readonly PriorityQueue<WorkClass, long> _due = new();
    private long _share;

    // The lowest count since the last sweep.
    private int _shortest;

    /// <summary>The number of clients.</summary>
    public int Count { get; private set; }

    /// <summary>The next client; null if there is none.</summary>
    public T? Next => Count > 0 ? _due.Peek().Next.Client : null;

    /// <summary>Adds a client.</summary>
    /// <param name="client">It must not wait here yet.</param>
    /// <param name="work">What it asks for. All clients must use the same unit.</param>
    /// <param name="maySkip">Whether it may skip ahead in its <see cref="OriginLine{T}"/>.</param>
    public void Enqueue(T client, long work, bool maySkip)
    {
        WorkClass own = _classes[BitOperations.Log2((ulong)work)] ??= new WorkClass();
        if (own.IsEmpty)
        {
            _due.Enqueue(own, _share + work);
        }

        own.Enqueue(new Waiter<T>(client, work), maySkip);
        Count++;
    }

    /// <summary>Takes the next client out. There must be one.</summary>
    public T Dequeue()
    {
        _due.TryDequeue(out WorkClass? next, out _share);
        Invariant.Check(next is not null);
        T client = next.Dequeue();
        if (!next.IsEmpty)
        {
            _due.Enqueue(next, _share + next.Next.Work);
        }

        _shortest = Math.Min(_shortest, --Count);
        return client;
    }

    /// <summary>
    /// Takes out the clients that are gone, if the line has grown by a quarter. No limit counts them any more, so they
    /// must not pile up in a slow line. The others keep their order. Returns whether it has looked.
    /// </summary>
    public bool Sweep(Predicate<T> isGone)
    {
        const int Few = 64;
        if (Count < _shortest + (_shortest / 4) + Few)
        {
            return false;
        }

        (WorkClass, long)[] classes = [.. _due.UnorderedItems];
        _due.Clear();
        foreach ((WorkClass each, long due) in classes)
        {
            Count -= each.RemoveAll(isGone);
            if (!each.IsEmpty)
            {
                _due.Enqueue(each, due);
            }
        }

        _shortest = Count;
        return true;
    }

    private sealed class WorkClass
    {
        private readonly Dictionary<object, OriginLine<T>> _byOrigin = [];
        private readonly Queue<(object Origin, OriginLine<T> Waiters)> _turns = [];

        // A client that was served often comes back at once.
        private OriginLine<T>? _spare;

        public bool IsEmpty => _turns.Count == 0;

        public Waiter<T> Next => _turns.Peek().Waiters.Next;

        public void Enqueue(Waiter<T> waiter, bool maySkip)
        {
            object origin = waiter.Client.Origin;
            if (!_byOrigin.TryGetValue(origin, out OriginLine<T>? waiters))
            {
                (waiters, _spare) = (_spare ?? new OriginLine<T>(), null);
                _byOrigin.Add(origin, waiters);
                _turns.Enqueue((origin, waiters));
            }

            waiters.Enqueue(waiter, maySkip);
        }

        public T Dequeue()
        {
            (object origin, OriginLine<T> waiters) = _turns.Dequeue();
            T client = waiters.Dequeue();
            PutBack(origin, waiters);
            return client;
        }

        public int RemoveAll(Predicate<T> isGone)
        {
            int removed = 0;
            for (int left = _turns.Count; left > 0; left--)
            {
                (object origin, OriginLine<T> waiters) = _turns.Dequeue();
                removed += waiters.RemoveAll(isGone);
                PutBack(origin, waiters);
            }

            return removed;
        }

        private void PutBack(object origin, OriginLine<T> waiters)
        {
            if (!waiters.IsEmpty)
            {
                _turns.Enqueue((origin, waiters));
            }
            else
            {
                _byOrigin.Remove(origin);
                _spare = waiters;
            }
        }
    }
}
