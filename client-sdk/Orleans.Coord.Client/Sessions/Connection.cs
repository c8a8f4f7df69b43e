namespace Orleans.Coord.Client;

/// <summary>
/// One connection of a session, from the server's welcome to its loss. All queued requests go out in one socket
/// write, and all answers of one socket read are processed in place. The heartbeat thread may also read
/// (<see cref="Drain"/>) and write (<see cref="SendPing"/>), so each side has a lock.
/// </summary>
internal sealed partial class Connection : IThreadPoolWorkItem
{
    private readonly Transport _transport;
    private readonly Session _session;
    private readonly TaskCompletionSource<string> _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _dead;
    private volatile bool _isAborted;

    /// <param name="transport">Connected. This object owns it.</param>
    /// <param name="session">The session whose requests it carries.</param>
    /// <param name="preamble">Requests that go out first: credentials, the search for extensions, watches.</param>
    /// <param name="repeats">Requests that the last connection left unanswered. They go out before the session's
    /// queue.</param>
    /// <param name="armed">The persistent watches that the preamble sets.</param>
    /// <param name="askedAtMs">When the handshake was sent.</param>
    public Connection(
        Transport transport, Session session, Queue<Request> preamble, Queue<Request> repeats,
        ArmedWatches armed, long askedAtMs)
    {
        _transport = transport;
        _session = session;
        _preamble = preamble;
        _repeats = repeats;
        _armed = armed;
        LastPingMs = askedAtMs;
        _writes = new WriteWindow(session.Numbers);
    }

    /// <summary>Completes with the reason once the connection is lost.</summary>
    public Task<string> Lost => _lost.Task;

    /// <summary>Sends the preamble on the caller's thread, because the pool may be starved.</summary>
    public void Start()
    {
        WriteQueued();
        _ = ReadAsync();
    }

    /// <summary>Abandons the connection. May be called from anywhere, even while holding its locks.</summary>
    public void Abort(string reason)
    {
        _dead = _isAborted = true;
        Interlocked.MemoryBarrier();
        _grace?.Ended(HeartbeatThread.NowMs);
        _transport.Dispose();
        _lost.TrySetResult(reason);
    }

    /// <summary>
    /// Requests that were sent, or will be sent again, and are not answered. Other threads may change this at any time.
    /// </summary>
    public IEnumerable<Request>[] Pending
    {
        get
        {
            lock (_writeGate)
            {
                return [.. _sent.Waiting, _repeats.ToArray()];
            }
        }
    }

    /// <summary>
    /// Removes and returns the unanswered requests, in order, with those that were about to be sent. Call it only after
    /// the connection is lost.
    /// </summary>
    public List<Request> TakeUnanswered()
    {
        Invariant.Check(_dead);
        var unanswered = new List<Request>();
        lock (_writeGate)
        {
            lock (_readGate)
            {
                _sent.MoveTo(unanswered);
                unanswered.AddRange(_preamble);
                _preamble.Clear();
                unanswered.AddRange(_repeats);
                _repeats.Clear();
                ReturnBuffer();
            }
        }

        return unanswered;
    }
}
