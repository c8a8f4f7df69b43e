using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>Asks the leader again for what was lost on the way to it, in each session's order.</summary>
internal sealed class Resending(
    ReplicaOptions options, RaftNode raft, ReplicaTime clock, ReplicaStatus status, Lag lag, ClientTable table,
    SessionWrites writes, Barriers barriers, Heartbeats heartbeats, PeerLinks links)
{
    private const int ResendMs = 1000;

    // Each repeated write takes room in the log. That would make slow disks slower still.
    private const int MostDoublings = 3;

    // A large write takes longer to arrive. The pieces of it that are lost are sent again anyway.
    private const int LargeResendMs = 10_000;

    // One turn may not have room for the writes of all sessions. The next one sends only what is left.
    private readonly Queue<ClientSession> _line = [];
    private readonly HashSet<ClientSession> _inLine = [];
    private bool _isLost;
    private long _nextStuckCheckMs;

    // Until then, a gap may be one that the last resend fills.
    private long _resendArrivesMs;

    /// <summary>Whether something has to be asked for again.</summary>
    public bool IsDue => _isLost || _line.Count > 0;

    /// <summary>Something is known to be lost.</summary>
    public void Lost() => _isLost = true;

    /// <summary>A session's write came after a gap. If the session is in line, its writes are resent anyway.</summary>
    public void FoundGap(ClientSession session) =>
        _isLost |= !_inLine.Contains(session) && clock.Now.MonotonicMs >= _resendArrivesMs;

    /// <summary>Asks again for what is lost, or seems to be.</summary>
    public void ResendIfDue()
    {
        if (_isLost)
        {
            ResendAll();
            return;
        }

        if (!raft.Leads() && clock.Now.MonotonicMs >= _nextStuckCheckMs)
        {
            // One envelope may be lost while other sessions have answers. What a leader has in its own log is not lost,
            // only slow.
            _nextStuckCheckMs = clock.Now.MonotonicMs + (ResendMs / 4);
            foreach (ClientSession session in table.Live)
            {
                session.ProgressMs = IsTravelling(session) ? clock.Now.MonotonicMs : session.ProgressMs;
                if (session.Pending.Count > 0 && clock.Now.MonotonicMs - session.ProgressMs > PatienceWith(session))
                {
                    ref byte doublings = ref session.Pending.Head.Doublings;
                    doublings = (byte)Math.Min(doublings + 1, MostDoublings);
                    Enlist(session);
                }
            }
        }

        ResendInLine();
    }

    // On a slow link, copies of a large write would fill the lane. The lane would then drop the first one too.
    private bool IsTravelling(ClientSession session) =>
        session.Pending.Count > 0 && session.Pending.Head.Length > PieceSender.MaxWholeBytes
        && links.Lanes?.Carries(status.Leader, session.Pending.Head.Frames) == true;

    // A member that is behind sees every answer late. A repeated write would only add to its backlog.
    // While entries wait for their commit, the write may be among them.
    private long PatienceWith(ClientSession session) => heartbeats.RoundTripMs + lag.Ms
        + (session.Pending.Head.Length > PieceSender.MaxWholeBytes ? LargeResendMs
            : raft.Log.Commit < raft.Log.LastIndex ? ResendMs << session.Pending.Head.Doublings
            : ResendMs);

    /// <summary>Asks again for everything that waits for the leader, as far as this turn has room.</summary>
    public void ResendAll()
    {
        _isLost = false;
        _resendArrivesMs = clock.Now.MonotonicMs + heartbeats.RoundTripMs + lag.Ms;
        barriers.Clear();
        heartbeats.ForgetPings();
        foreach (ClientSession session in table.Live)
        {
            int pings = session.WaitingPings;
            session.WaitingPings = 0;
            if (pings > 0 && !heartbeats.AskPing(session, pings))
            {
                session.WaitingPings = pings;
                _isLost = true;
            }

            Enlist(session);
        }

        ResendInLine();
    }

    private void Enlist(ClientSession session)
    {
        if (session.Pending.Count > 0 && _inLine.Add(session))
        {
            _line.Enqueue(session);
        }
    }

    private void ResendInLine()
    {
        for (int left = _line.Count; left > 0; left--)
        {
            ClientSession session = _line.Dequeue();
            if (session.State == SessionState.Dead || IsTravelling(session) || TryResend(session))
            {
                _inLine.Remove(session);
            }
            else
            {
                _line.Enqueue(session);
            }
        }
    }

    private bool TryResend(ClientSession session)
    {
        session.ProgressMs = clock.Now.MonotonicMs;
        for (int i = 0; i < session.Pending.Count && !(Plants.Built && options.Has(ReplicaFaults.NeverResend)); i++)
        {
            if (!ResendOne(session, session.Pending[i]))
            {
                return false;
            }
        }

        return true;
    }

    private bool ResendOne(ClientSession session, in PendingRequest request) => request.Kind switch
    {
        PendingKind.Write => writes.TryProposeAt(session, (long)request.Ticket, request),
        PendingKind.Barrier => barriers.TryAsk(session, request.Ticket),
        _ => true,
    };
}
