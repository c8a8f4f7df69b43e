using System.Collections.Concurrent;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>The requests that one connection has sent and the server has not answered.</summary>
internal sealed class SentRequests
{
    private const int AuthXid = -4;
    private const int SetWatchesXid = -8;

    // Answered in order, by their numbers.
    private readonly ConcurrentQueue<Request> _inFlight = new();

    // These are answered in order among themselves, but the server may answer authentication ahead of all others.
    private readonly ConcurrentQueue<Request> _auths = new();
    private readonly ConcurrentQueue<Request> _watchSets = new();
    private int _lastXid;

    /// <summary>The requests that callers may wait for, each queue in the order of the calls.</summary>
    public IEnumerable<Request>[] Waiting => [_inFlight, _auths];

    /// <summary>Whether all ordinary requests are answered.</summary>
    public bool IsEmpty => _inFlight.IsEmpty;

    /// <summary>The number of the next request. The server's answer will contain it.</summary>
    public int NextXid(OpCode code)
    {
        switch (code)
        {
            case OpCode.Auth:
                return AuthXid;
            case OpCode.SetWatches or OpCode.SetWatches2:
                return SetWatchesXid;
            default:
                _lastXid = _lastXid == int.MaxValue ? 1 : _lastXid + 1;
                return _lastXid;
        }
    }

    public void Add(Request request) => QueueFor(request.Xid).Enqueue(request);

    /// <summary>Takes the request that was answered; null if it was not the next one.</summary>
    public Request? Take(int xid)
    {
        ConcurrentQueue<Request> queue = QueueFor(xid);
        if (!queue.TryPeek(out Request? request) || request.Xid != xid)
        {
            return null;
        }

        queue.TryDequeue(out _);
        return request;
    }

    /// <summary>Takes the oldest of the ordinary requests; null if there is none.</summary>
    public Request? TakeOldest() => _inFlight.TryDequeue(out Request? oldest) ? oldest : null;

    /// <summary>Moves all requests to the list, in the order in which the next connection has to send them.</summary>
    public void MoveTo(List<Request> list)
    {
        foreach (ConcurrentQueue<Request> queue in (ConcurrentQueue<Request>[])[_auths, _watchSets, _inFlight])
        {
            list.AddRange(queue);
            queue.Clear();
        }
    }

    private ConcurrentQueue<Request> QueueFor(int xid) => xid switch
    {
        AuthXid => _auths,
        SetWatchesXid => _watchSets,
        _ => _inFlight,
    };
}
