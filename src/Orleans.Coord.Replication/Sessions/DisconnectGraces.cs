using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>
/// Ends a session early if its client has asked for a disconnect grace and the client's side then closes the
/// connection. The member that had the connection waits for the grace, and proposes an expiry that names the
/// connection's generation. If the client has attached again by then, anywhere, that entry has no effect. So the leader
/// needs to know nothing of graces, and may change meanwhile. If this member is lost, the session's time-out applies.
/// </summary>
internal sealed class DisconnectGraces(
    ReplicaOptions options, CurrentTree tree, ReplicaTime clock, ClientTable table, SessionExpiry expiry)
{
    // An expiry is lost if the leader changes while it is on its way.
    private const int RepeatMs = 500;

    // By the time of the next proposal.
    private readonly PriorityQueue<Closed, long> _closed = new();

    /// <summary>When <see cref="ProposeExpiries"/> has work again, on the monotonic clock.</summary>
    public long DueMs => _closed.TryPeek(out _, out long dueMs) ? dueMs : long.MaxValue;

    /// <summary>Answers a connection's request for a grace. A read-only member cannot end a session.</summary>
    public static CoordErrorCode Set(ClientSession session, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        int graceMs = reader.ReadInt();
        CoordErrorCode code = reader.Failed ? CoordErrorCode.MarshallingError
            : graceMs < DisconnectGraceWire.MinMs ? CoordErrorCode.BadArguments
            : session.IsReadOnly ? CoordErrorCode.NotReadOnly
            : !session.Connection.SeesClientClose ? CoordErrorCode.Unimplemented
            : CoordErrorCode.Ok;
        session.GraceMs = code == CoordErrorCode.Ok ? graceMs : session.GraceMs;
        return code;
    }

    /// <summary>Tells a client that the end of its connection will not shorten its session after all.</summary>
    public static void Withdraw(ClientSession session, long zxid)
    {
        if (session.GraceMs > 0)
        {
            session.GraceMs = 0;
            WireFrames.Reply(session.Connection.Output, DisconnectGraceWire.WithdrawnXid, zxid, CoordErrorCode.Ok);
            session.Connection.FlushAfterTurn();
        }
    }

    /// <summary>The host is about to close all connections. Their clients may take their time to come back.</summary>
    public void WithdrawAll()
    {
        foreach (ClientSession session in table.Live)
        {
            int graceMs = session.GraceMs;
            Withdraw(session, tree.Machine.LastApplied);
            if (Plants.Built && options.Has(ReplicaFaults.KeepWithdrawnGrace))
            {
                session.GraceMs = graceMs;
            }
        }
    }

    /// <summary>A connection is gone. Call this before the table forgets its session.</summary>
    public void Disconnected(IClientConnection connection)
    {
        if (connection.Attachment is not ClientSession { State: SessionState.Live, GraceMs: > 0 } session)
        {
            return;
        }

        bool counts = connection.IsClosedByClient || (Plants.Built && options.Has(ReplicaFaults.GraceAfterAnyClose));
        int timeoutMs = options.TimeoutOf(session.Request);
        int graceMs = Plants.Built && options.Has(ReplicaFaults.SkipGrace) ? 0 : session.GraceMs;
        if (counts && !session.IsUnlogged && graceMs < timeoutMs)
        {
            long nowMs = clock.Now.MonotonicMs;
            _closed.Enqueue(new Closed(session.Id, session.Generation, nowMs + timeoutMs), nowMs + graceMs);
        }

        // The grace runs now, so nothing may withdraw it any more.
        session.GraceMs = 0;
    }

    /// <summary>Ends the sessions whose grace is over, unless they have attached again.</summary>
    public void ProposeExpiries()
    {
        long nowMs = clock.Now.MonotonicMs;
        for (int left = SessionExpiry.ExpiriesPerTick; left > 0 && DueMs <= nowMs; left--)
        {
            Closed closed = _closed.Dequeue();
            bool endsAny = Plants.Built && options.Has(ReplicaFaults.GraceEndsNewConnection);
            if (nowMs < closed.TimesOutMs && tree.Machine.Sessions.TryGet(closed.SessionId, out Tree.Session? session)
                && (session.Generation == closed.Generation || endsAny)
                && !(Plants.Built && options.Has(ReplicaFaults.IgnoreGrace)))
            {
                _closed.Enqueue(closed, nowMs + (expiry.TryEnd(session) ? RepeatMs : options.TickMs));
            }
        }
    }

    // From TimesOutMs on, the leader ends the session by itself.
    private readonly record struct Closed(long SessionId, int Generation, long TimesOutMs);
}
