using System.Collections;
using System.Collections.Concurrent;

namespace Orleans.Coord.Client;

/// <summary>Requests that a lost connection left unanswered, and that the next one sends again.</summary>
internal sealed class Repeats(Session session) : IEnumerable<Request>
{
    /// <summary>
    /// A read fails after this many connections were lost while it was unanswered, because it may be the cause.
    /// </summary>
    private const int MaxSends = 8;

    /// <summary>A write fails after this many connections, and its outcome is unknown.</summary>
    private const int MaxWriteSends = 100;

    private readonly ConcurrentQueue<Request> _queue = new();

    /// <summary>Keeps those requests of a lost connection that may be sent again, and fails the others.</summary>
    public void Sort(List<Request> unanswered)
    {
        foreach (Request request in unanswered)
        {
            string? path = request.CallerPath;
            switch (request.OnLoss)
            {
                case OnLoss.Repeat when request.Sends < MaxSends:
                case OnLoss.Unknown when request.Number > 0 && request.Sends < MaxWriteSends && !session.HasEnded:
                    _queue.Enqueue(request);
                    break;
                case OnLoss.Unknown:
                    session.Numbers.GiveUp(request.Number);
                    request.Fail(
                        session.HasEnded ? session.EndError(path, sent: true) : new OutcomeUnknownException(path));
                    break;
                default:
                    request.Fail(new CoordException(
                        CoordErrorCode.ConnectionLoss, path, $"The connection was lost during {request.Code}"));
                    break;
            }
        }
    }

    /// <summary>Removes and returns the requests, for the next connection.</summary>
    public Queue<Request> TakeAll()
    {
        var repeats = new Queue<Request>(_queue);
        Telemetry.Repeated(repeats.Count);
        _queue.Clear();
        return repeats;
    }

    /// <summary>Fails the requests, because the session has ended.</summary>
    public void Fail()
    {
        while (_queue.TryDequeue(out Request? request))
        {
            // All of these were sent, so a write may have happened.
            request.Fail(session.EndError(request.CallerPath, sent: request.OnLoss == OnLoss.Unknown));
        }
    }

    /// <summary>The requests. Other threads may change this at any time.</summary>
    public IEnumerator<Request> GetEnumerator() => _queue.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
