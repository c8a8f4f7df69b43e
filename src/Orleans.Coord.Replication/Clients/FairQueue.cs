using System.Numerics;

namespace Orleans.Coord.Replication;

/// <summary>
/// Sessions that wait for their turn. Those that ask for similar work form a class, and each class gets an equal
/// share of the work. So a session waits for its own class, and for about one session of each other class. This is
/// self-clocked fair queueing (Golestani, 1994).
/// </summary>
internal sealed class FairQueue
{
    // By the logarithm of the work.
    private readonly Queue<(ClientSession Session, long Work)>?[] _classes =
        new Queue<(ClientSession, long)>?[8 * sizeof(long)];

    // The classes that have sessions, by the share at which their first session is due.
    private readonly PriorityQueue<Queue<(ClientSession Session, long Work)>, long> _due = new();
    private long _share;

    /// <summary>The number of sessions.</summary>
    public int Count { get; private set; }

    /// <summary>The next session; null if there is none.</summary>
    public ClientSession? Next => Count > 0 ? _due.Peek().Peek().Session : null;

    /// <summary>Adds a session with the work that it asks for. All sessions must use the same unit.</summary>
    public void Enqueue(ClientSession session, long work)
    {
        Queue<(ClientSession, long)> own = _classes[BitOperations.Log2((ulong)work)] ??= [];
        if (own.Count == 0)
        {
            _due.Enqueue(own, _share + work);
        }

        own.Enqueue((session, work));
        Count++;
    }

    /// <summary>Takes the next session out. There must be one.</summary>
    public ClientSession Dequeue()
    {
        _due.TryDequeue(out Queue<(ClientSession Session, long Work)>? next, out _share);
        Invariant.Check(next is not null);
        ClientSession session = next.Dequeue().Session;
        if (next.Count > 0)
        {
            _due.Enqueue(next, _share + next.Peek().Work);
        }

        Count--;
        return session;
    }
}
