using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Ends sessions whose clients are silent, while this member leads. Each session has a lease. When a lease runs out, an
/// entry ends the session.
/// </summary>
internal sealed class SessionExpiry(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    ReplicaCounters counters, WriteBuffers buffers, ApplyResult lastResult, GroupPace pace, ClientTable table,
    Proposals proposals)
{
    /// <summary>The most sessions that one tick ends, so that a mass expiry is spread over time.</summary>
    public const int ExpiriesPerTick = 256;

    private const int ReadBytes = 1 << 20;
    private const int FewEphemerals = CoordLimits.MaxEndZnodes / ExpiriesPerTick;

    private readonly List<(long SessionId, int Generation)> _expired = [];

    // Sessions whose time is up and whose entry is not in the log yet, by the weight of their ephemerals.
    private readonly PriorityQueue<long, int> _overdue = new();

    // The newest entry that ends a large session, and the weight of the ephemerals that are to be deleted up to it.
    private (long Index, long Znodes) _large;

    // Sessions whose end goes on. Only one of them has its next entry in the log, so that nobody waits for many such
    // entries.
    private readonly Queue<long> _ending = [];
    private long _endingNow;

    private readonly long _logAtStart = raft.Log.LastIndex.Value;
    private long _lastTickMs = clock.Now.MonotonicMs;
    private long? _unreachableSinceMs;

    /// <summary>Each session's deadline, while this member leads.</summary>
    public SessionLeases Leases { get; } = new(options.LeaseStepMs);

    /// <summary>The earliest time at which a lease may run out, on the monotonic clock.</summary>
    public long DueMs => status.Governs ? Leases.DueMs : long.MaxValue;

    /// <summary>Whether the next tick has more sessions to end.</summary>
    public bool IsBehind =>
        raft.Leads() && (_overdue.Count + _ending.Count > 0 || _expired.Count == ExpiriesPerTick);

    /// <summary>
    /// This member was just elected. It answers pings at once, but its log may hold expiries of earlier leaders. Those
    /// will be applied, and may have been applied elsewhere.
    /// </summary>
    public void TakeOverExpiries()
    {
        // After a restart, the committed part may be too long to read in one turn. Pings wait for that part anyway.
        RaftLog log = raft.Log;
        LogIndex next = LogIndex.Max(log.Applied.Next, LogIndex.Min(log.Commit.Next, log.WindowFirst));
        while (next <= log.LastIndex)
        {
            foreach (ref readonly Entry entry in log.Read(next, log.LastIndex, ReadBytes))
            {
                next = entry.Index.Next;
                if (entry.Kind == EntryKind.Command && Command.TryRead(entry.Payload.Span, out Command command)
                    && command.Kind == CommandKind.ExpireSession
                    && (!tree.Machine.Sessions.TryGet(command.SessionId, out Session? session)
                        || command.Generation >= session.Generation))
                {
                    Revoke(command.SessionId, command.Generation);
                }
            }
        }
    }

    /// <summary>This member now leads. It could not hear the sessions before, so each gets a full time-out.</summary>
    public void BeginLeading()
    {
        _overdue.Clear();
        _large = default;
        _ending.Clear();
        _endingNow = 0;
        foreach (Session session in tree.Machine.Sessions.All)
        {
            int granted = Plants.Built && options.Has(ReplicaFaults.GrantLittle) ? 1 : session.TimeoutMs;
            if (!(Plants.Built && options.Has(ReplicaFaults.GrantNothing)))
            {
                Leases.Grant(session.Id, session.Generation, granted, clock.Now.MonotonicMs);
            }
        }

        table.NoteIdsInUse();
    }

    /// <summary>See <see cref="Replica.Reachable"/>.</summary>
    public void Reachable(bool isReachable)
    {
        _unreachableSinceMs = isReachable ? null : clock.Now.MonotonicMs;
        GrantAll();
    }

    /// <summary>
    /// Time has passed. If this process was paused, or its port is closed, it could not hear its clients. So none may
    /// expire for that. Clients of a group can use the other members, so a closed port excuses them only for a while.
    /// </summary>
    /// <param name="ticks">The time that the host reports. It meant to sleep that long, so that is no pause.</param>
    public void ExcuseSilence(int ticks)
    {
        long nowMs = clock.Now.MonotonicMs;
        long plannedMs = (ticks + 1L) * options.TickMs;
        bool isLong = nowMs - _lastTickMs
            > Math.Max(options.LateTickMs, plannedMs + (options.LateTickMs / 2));
        long lateMs = nowMs - _lastTickMs - plannedMs;
        if (_unreachableSinceMs is { } since && (status.IsAlone || nowMs - since < options.MaxSessionTimeoutMs))
        {
            GrantAll();
        }
        else if (isLong || lateMs > options.MinSessionTimeoutMs / 3)
        {
            Leases.ExtendAll(lateMs, isLong, nowMs);
            table.UnloggedLeases.ExtendAll(lateMs, isLong, nowMs);
        }

        _lastTickMs = nowMs;
    }

    private void GrantAll()
    {
        Leases.GrantAll(clock.Now.MonotonicMs);
        table.UnloggedLeases.GrantAll(clock.Now.MonotonicMs);
    }

    /// <summary>
    /// Ends the sessions whose time is up. Sessions with many ephemerals take turns, so that no write waits for all of
    /// them. Sessions with few pass them, so that a dead client's lock is released in time. While a member is
    /// overloaded, one session ends in each tick.
    /// </summary>
    public void ProposeExpiries()
    {
        ProposeNextPart();
        _expired.Clear();
        Leases.CollectExpired(clock.Now.MonotonicMs, ExpiriesPerTick, _expired);
        foreach ((long id, _) in _expired)
        {
            _overdue.Enqueue(id, WriteShape.WeighEnd(tree.Machine, id));
        }

        long znodes = tree.Machine.LastApplied < _large.Index ? _large.Znodes : 0;
        int most = pace.IsOverloaded ? 1 : ExpiriesPerTick;
        for (int left = most; left > 0 && _overdue.TryPeek(out long id, out int weight); left--)
        {
            bool isLarge = weight > FewEphemerals;
            if ((isLarge && znodes > CoordLimits.MaxEndZnodes) || !TryExpire(id))
            {
                return;
            }

            _overdue.Dequeue();
            znodes += weight;
            _large = isLarge ? (raft.Log.LastIndex.Value, znodes) : _large;
        }
    }

    // Returns false if there is no room in the log.
    private bool TryExpire(long sessionId)
    {
        if (!Leases.IsStillExpired(sessionId, clock.Now.MonotonicMs, out int generation))
        {
            return true;
        }

        if (!TryEnd(sessionId, generation))
        {
            return false;
        }

        Revoke(sessionId, generation);
        return true;
    }

    // The entry may wait long for the disks. Meanwhile, no answer to a ping may say that the session lives.
    private void Revoke(long sessionId, int generation)
    {
        Leases.Revoke(sessionId, generation);
        if (table.TryGet(sessionId, out ClientSession? session))
        {
            table.Close(session, "the session has expired");
        }
    }

    private bool TryEnd(long sessionId, int generation)
    {
        buffers.Command.Clear();
        CommandCodec.WriteExpireSession(buffers.Command, clock.StampMs, sessionId, generation);
        return proposals.TrySubmit(buffers.Command.Written);
    }

    /// <summary>
    /// If a session has more ephemerals than one entry may delete, it ends over several entries. The lease remains, in
    /// case the next entry fails or another member leads by then.
    /// </summary>
    private void ContinueEnds(long sessionId)
    {
        if (!raft.Leads())
        {
            return;
        }

        if (tree.Machine.Sessions.FindEnding(sessionId) is { } ending)
        {
            Leases.Grant(ending.Id, ending.Generation, options.MinSessionTimeoutMs, clock.Now.MonotonicMs);
            if (!_ending.Contains(sessionId))
            {
                _ending.Enqueue(sessionId);
            }
        }

        if (_endingNow == sessionId || tree.Machine.Sessions.FindEnding(_endingNow) is null)
        {
            _endingNow = 0;
            ProposeNextPart();
        }
    }

    // If the log has no room, each tick tries again.
    private void ProposeNextPart()
    {
        for (; _endingNow == 0 && _ending.TryPeek(out long next); _ending.Dequeue())
        {
            if (tree.Machine.Sessions.FindEnding(next) is not { } session)
            {
                continue;
            }

            if (!TryEnd(session))
            {
                return;
            }

            _endingNow = next;
        }
    }

    /// <summary>Ends a session as its expiry would. Returns false if there is no room in the log.</summary>
    public bool TryEnd(Session session) => TryEnd(session.Id, session.Generation);

    /// <summary>A session's write was applied. It may have ended the session.</summary>
    public void AfterRequest(in Command command)
    {
        if (command.Op == OpCode.CloseSession && lastResult.Code == CoordErrorCode.Ok)
        {
            Leases.Remove(command.SessionId);
            ContinueEnds(command.SessionId);
        }
    }

    /// <summary>An entry that ends a session was applied.</summary>
    public void AfterExpire(in Command command)
    {
        if (lastResult.Code != CoordErrorCode.Ok)
        {
            Leases.Reinstate(command.SessionId, command.Generation);
            return;
        }

        counters.Expiries += lastResult.IsEndUnfinished ? 0 : 1;
        bool isReplay = !status.Governs && tree.Machine.LastApplied <= _logAtStart;
        if (raft.Leads() && !isReplay && !lastResult.IsEndUnfinished)
        {
            options.Witness?.Expired(command.SessionId);
        }

        Leases.Remove(command.SessionId);
        ContinueEnds(command.SessionId);
        if (table.TryGet(command.SessionId, out ClientSession? session))
        {
            table.Close(session, "the session has expired");
        }
    }
}
