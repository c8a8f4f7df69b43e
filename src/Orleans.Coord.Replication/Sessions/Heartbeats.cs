using System.Buffers.Binary;
using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Keeps sessions alive through the leader. A ping is answered only after the leader has counted the session's touch
/// and a quorum has then confirmed the leader. So a client that gets an answer still has its session.
/// </summary>
/// <param name="options">What the host decides.</param>
/// <param name="raft">The consensus core.</param>
/// <param name="raftWork">Says that the consensus core was given something.</param>
/// <param name="tree">The tree.</param>
/// <param name="clock">The time.</param>
/// <param name="status">Who leads, and whether this member serves.</param>
/// <param name="tickets">Numbers for questions.</param>
/// <param name="lag">How far this member is behind the leader.</param>
/// <param name="links">The ways to the other members.</param>
/// <param name="table">The clients.</param>
/// <param name="leases">The sessions' deadlines, while this member leads.</param>
/// <param name="firstBatch">Where batch numbers start. An answer to a batch from before a restart must not count
/// for a new batch.</param>
internal sealed class Heartbeats(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    Tickets tickets, Lag lag, PeerLinks links, ClientTable table, SessionLeases leases, long firstBatch)
{
    // Each batch causes messages, and so further turns. Without a pause, these would send batches for ever.
    private const int ShortestTouchMs = 20;
    private const int LongestTouchMs = 200;

    // Each batch repeats all unacknowledged touches. So a ping's batch waits while so many may be under way.
    private const int MostTouchesUnderWay = 8192;

    // A group elects another leader within this many election time-outs, even if the first try fails.
    private const int ElectionsToWait = 3;

    // Sessions whose clients were heard, each with the batch that first contains its newest touch. They stay until the
    // leader has acknowledged a batch that contains them.
    private readonly Dictionary<long, long> _touched = new(IdComparer.Instance);
    private readonly Queue<(long Batch, ulong Ticket)> _touchWaiters = [];
    private readonly Queue<(long Batch, long SentMs, long SentAtRanMs)> _touchesSent = [];
    private readonly Dictionary<ulong, (ReplicaId From, long Batch)> _touchRounds = [];
    private readonly Dictionary<ulong, (ClientSession Session, int Count)> _pings = [];
    private long _nextBatch = firstBatch;
    private long _lastTouchMs;

    // When this member was last allowed to serve, counted in the time that this process ran. At that time, the leader
    // had counted all touches, or there were none and the leader was heard.
    private long _vouchedAtRanMs;
    private bool _touchNow;

    /// <summary>
    /// How long the leader's last answer took, in milliseconds, at most the shortest time-out. Other limits add it,
    /// because everything takes longer over a slow link.
    /// </summary>
    public long RoundTripMs { get; private set; }

    /// <summary>Whether this member has touches that the leader has not acknowledged.</summary>
    public bool HasUnacknowledged => _touchesSent.Count > 0 || _touched.Count > 0;

    // A busy client sends no pings, so its touches must reach the leader several times in each time-out.
    private int TouchMs => Math.Clamp(options.MinSessionTimeoutMs / 4, ShortestTouchMs, LongestTouchMs);

    /// <summary>Starts to measure the leader's silence from now.</summary>
    public void BeginVouching()
    {
        lag.Clear();
        _touchesSent.Clear();
        _vouchedAtRanMs = clock.RanMs;
    }

    /// <summary>
    /// There is another leader. Questions to the last one are void, and the new one gets the touches at once.
    /// </summary>
    public void LeaderChanged()
    {
        _touchRounds.Clear();

        // The new leader may be lost just as quickly, so this member needs its confirmation at once.
        (_touchNow, _lastTouchMs) = (true, clock.Now.MonotonicMs - TouchMs);
    }

    /// <summary>All sessions have ended.</summary>
    public void ForgetSessions() => _touched.Clear();

    /// <summary>Pings that wait are asked again.</summary>
    public void ForgetPings() => _pings.Clear();

    /// <summary>A client was heard.</summary>
    public void KeepAlive(ClientSession session)
    {
        if (session.IsUnlogged)
        {
            table.UnloggedLeases.Touch(session.Id, clock.Now.MonotonicMs);
        }
        else
        {
            Touch(session.Id);
        }
    }

    /// <summary>
    /// A quorum has confirmed this leader since a batch of touches came. Returns false if the ticket belongs to another
    /// question.
    /// </summary>
    public bool TryConfirmTouches(ulong ticket)
    {
        if (!_touchRounds.Remove(ticket, out (ReplicaId From, long Batch) touch))
        {
            return false;
        }

        SendTouchAck(touch.From, touch.Batch);
        return true;
    }

    /// <summary>The leader has confirmed a client's pings.</summary>
    public void AnswerPings(ulong ticket)
    {
        if (_pings.Remove(ticket, out (ClientSession Session, int Count) ping))
        {
            AnswerPings(ping.Session, ping.Count);
        }
    }

    /// <summary>Asks the leader to confirm a client's pings. Returns false if there is no leader to ask.</summary>
    public bool AskPing(ClientSession session, int count)
    {
        ulong ticket = tickets.Next();
        if (raft.ConfirmLeadership(ticket))
        {
            raftWork.IsPending = true;
        }
        else if (status.Leader != ReplicaId.None)
        {
            Touch(session.Id);
            _touchWaiters.Enqueue((_nextBatch, ticket));
            _touchNow = true;
        }
        else
        {
            return false;
        }

        _pings.Add(ticket, (session, count));
        session.WaitingPings += count;
        if (Plants.Built && options.Has(raft.Leads() ? ReplicaFaults.PingWithoutQuorum : ReplicaFaults.PingLocally))
        {
            AnswerPings(ticket);
        }

        return true;
    }

    /// <summary>The turn ends: tells the leader which sessions were heard, if it is time to.</summary>
    public void SendTouches()
    {
        bool follows = status.Leader != ReplicaId.None && !raft.Leads() && status.CanServe;
        bool wants = _touchNow || _touched.Count > 0 || _touchesSent.Count > 0;
        bool hasRoom = (long)_touchesSent.Count * _touched.Count <= MostTouchesUnderWay;
        bool due = (_touchNow && hasRoom) || (wants && clock.Now.MonotonicMs - _lastTouchMs >= TouchMs);
        if (!follows || !due)
        {
            return;
        }

        Envelope envelope = links.Begin(EnvelopeKind.Touch).WriteLong(_nextBatch);
        foreach (long id in _touched.Keys)
        {
            envelope.WriteLong(id);
        }

        links.Send(status.Leader);
        _touchesSent.Enqueue((_nextBatch, clock.Now.MonotonicMs, clock.RanMs));
        _nextBatch++;
        _lastTouchMs = clock.Now.MonotonicMs;
        _touchNow = false;
    }

    /// <summary>A member tells this leader which sessions it has heard.</summary>
    public void TakeTouches(ReplicaId from, ReadOnlySpan<byte> body)
    {
        if (body.Length < sizeof(long) || body.Length % sizeof(long) != 0)
        {
            return;
        }

        bool ignores = Plants.Built && options.Has(ReplicaFaults.IgnoreTouches);
        for (int at = sizeof(long); at < body.Length && !ignores; at += sizeof(long))
        {
            leases.Touch(BinaryPrimitives.ReadInt64BigEndian(body[at..]), clock.Now.MonotonicMs);
        }

        TellEnded(from, body[sizeof(long)..], isApplied: true);
        TellEnded(from, body[sizeof(long)..], isApplied: false);
        ulong round = tickets.Next();
        if (raft.ConfirmLeadership(round))
        {
            _touchRounds.Add(round, (from, BinaryPrimitives.ReadInt64BigEndian(body)));
            raftWork.IsPending = true;
        }

        if (Plants.Built && options.Has(ReplicaFaults.TouchWithoutQuorum))
        {
            TryConfirmTouches(round);
        }
    }

    /// <summary>The leader names sessions whose ends this member may not have applied yet.</summary>
    public void TakeEnded(ReadOnlySpan<byte> body)
    {
        // A member that has applied as much knows better. The leader may not even have seen a session's start.
        if (!BinaryPrimitives.TryReadInt64BigEndian(body, out long index) || index <= tree.Machine.LastApplied)
        {
            return;
        }

        for (int at = sizeof(long); BinaryPrimitives.TryReadInt64BigEndian(body[at..], out long id); at += sizeof(long))
        {
            // A client that has ended its session itself still gets its answers.
            if (table.TryGet(id, out ClientSession? session) && !session.IsUnlogged && !session.HasSentLast)
            {
                table.Close(session, "the session has expired");
            }
        }
    }

    /// <summary>The leader has counted touches.</summary>
    public void TakeTouchAck(ReadOnlySpan<byte> body)
    {
        if (body.Length != sizeof(long))
        {
            return;
        }

        long batch = BinaryPrimitives.ReadInt64BigEndian(body);
        bool ours = _touchesSent.TryPeek(out (long Batch, long SentMs, long SentAtRanMs) oldest)
            && batch >= oldest.Batch && batch < _nextBatch;
        if (!ours)
        {
            // The answer is too late, or belongs to a batch from before this member's restart. So it confirms nothing.
            return;
        }

        while (_touchesSent.TryPeek(out (long Batch, long SentMs, long SentAtRanMs) sent) && sent.Batch <= batch)
        {
            // The time counts from when it was sent, because the leader may have received it at once.
            NoteRoundTrip(sent.SentMs);
            _vouchedAtRanMs = sent.SentAtRanMs;
            _touchesSent.Dequeue();
        }

        foreach ((long id, long newest) in _touched)
        {
            if (newest <= batch)
            {
                _touched.Remove(id);
            }
        }

        while (_touchWaiters.TryPeek(out (long Batch, ulong Ticket) waiter) && waiter.Batch <= batch)
        {
            _touchWaiters.Dequeue();
            AnswerPings(waiter.Ticket);
        }
    }

    /// <summary>
    /// Whether no leader has confirmed this member for too long. Its clients then lose their connections while they
    /// still have time to find another member.
    /// </summary>
    public bool IsCutOff()
    {
        bool hears = status.Leader != ReplicaId.None;
        if (hears && _touchesSent.Count == 0)
        {
            _vouchedAtRanMs = clock.RanMs;
        }

        // Counted by the shortest time-out that is allowed, not by the shortest in use, so clients with long ones do
        // not wait longer.
        int electionMs = options.Raft.ElectionTicks * options.TickMs;
        long patience = Math.Max(options.MinSessionTimeoutMs / 3, ElectionsToWait * electionMs);
        long silence = clock.RanMs - _vouchedAtRanMs - RoundTripMs;

        // A leader that is heard but does not answer is late, and would be late for any other member too. Clients stay
        // until a session is in danger.
        return silence > patience
            && (!hears || (silence > 2 * patience && silence > ShortestTimeoutMs() * 2L / 3));
    }

    /// <summary>The leader has answered what was sent to it at that time.</summary>
    public void NoteRoundTrip(long sentMs) =>
        RoundTripMs = Math.Min(clock.Now.MonotonicMs - sentMs, options.MinSessionTimeoutMs);

    // This leaves before the acknowledgement, so the member answers no ping of such a session.
    private void TellEnded(ReplicaId member, ReadOnlySpan<byte> touched, bool isApplied)
    {
        Envelope? ended = null;
        for (; BinaryPrimitives.TryReadInt64BigEndian(touched, out long id); touched = touched[sizeof(long)..])
        {
            if (isApplied ? !tree.IsHollow && !tree.Machine.Sessions.TryGet(id, out _) : leases.IsRevoked(id))
            {
                long index = isApplied ? tree.Machine.LastApplied : raft.Log.LastIndex.Value;
                ended ??= links.Begin(EnvelopeKind.Ended).WriteLong(index);
                ended.WriteLong(id);
            }
        }

        if (ended is not null)
        {
            links.Send(member);
        }
    }

    private int ShortestTimeoutMs() => table.Live.Where(static session => !session.IsUnlogged)
        .Select(session => options.TimeoutOf(session.Request)).DefaultIfEmpty().Min();

    private void Touch(long sessionId)
    {
        if (raft.Leads())
        {
            leases.Touch(sessionId, clock.Now.MonotonicMs);
        }
        else
        {
            _touched[sessionId] = _nextBatch;
        }
    }

    private void AnswerPings(ClientSession session, int count)
    {
        session.WaitingPings -= count;
        for (int i = 0; i < count && session.State == SessionState.Live; i++)
        {
            WireFrames.Reply(
                session.Connection.Output, WireFrames.PingXid, tree.Machine.LastApplied, CoordErrorCode.Ok);
            session.Connection.FlushAfterTurn();
        }
    }

    private void SendTouchAck(ReplicaId to, long batch)
    {
        links.Begin(EnvelopeKind.TouchAck).WriteLong(batch);
        links.Send(to);
    }
}
