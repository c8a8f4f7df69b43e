using System.Buffers.Binary;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Serves the clients' requests, in each session's order and in slices. So no request of one client, and no number of
/// them, makes others wait long.
/// </summary>
internal sealed class RequestServer(
    ReplicaCore core, ClientTable table, SessionWrites writes, Barriers barriers, Heartbeats heartbeats,
    LocalSessions local, Answers answers, ClientOutput output, ReadBudget budget, Authenticator authenticator,
    Resending resending)
{
    private const string ForgedReason =
        "the log has a write in its name that it has not sent. Somebody may pose as a member";

    // Reads between two writes of a session are answered at once, between the writes' entries. More reads than this
    // delay the second write.
    private const int MaxReadsBeforeWrite = 2048;

    private const string TooManyReads = "it sent too many or too large reads between two writes";

    private readonly StalledSessions _stalled = new(budget, writes);
    private readonly PausedSessions _paused = new(core, budget, answers);
    private readonly bool _refusesEphemerals =
        core.Options is { LocalSessions: true, LocalSessionsUpgrading: false };

    private long _turn;
    private Action<ClientSession>? _serveReady;
    private Action<ClientSession>? _resume;

    private enum Step
    {
        /// <summary>There is no room, or something before it must be answered first. The caller tries again.</summary>
        Wait,

        /// <summary>The leader was asked. The answer has no place in the session's order.</summary>
        Asked,

        /// <summary>It is answered when its turn comes.</summary>
        Answer,
    }

    /// <summary>Whether sessions continue in the next turn.</summary>
    public bool HasReady => _paused.AnyReady || _stalled.AnyReady;

    /// <summary>Whether this turn has done something for clients.</summary>
    public bool HasAnswered => budget.Spent > 0;

    /// <summary>A turn begins.</summary>
    public void BeginTurn()
    {
        _turn++;
        budget.BeginTurn();
        output.BeginTurn();
    }

    /// <summary>Request frames arrived.</summary>
    public void Receive(IClientConnection connection, ClientFrames frames)
    {
        Invariant.Check(frames.Unfinished == 0);
        frames.Unfinished = 1;
        if (connection.Attachment is not ClientSession { State: not SessionState.Dead, HasSentLast: false } session)
        {
            ClientSession.Finished(frames);
            return;
        }

        if (session.State == SessionState.Live)
        {
            // Not earlier, because a client that only claims a session must not keep it alive.
            heartbeats.KeepAlive(session);
        }

        if (session.State == SessionState.Attaching || !session.Backlog.IsEmpty)
        {
            session.Backlog.Add(frames);
            return;
        }

        SessionWrites.NoteBurst(session, frames.Bytes.Length);
        if (budget.IsCrowded)
        {
            session.Backlog.Add(frames);
            _paused.Pause(session);
            return;
        }

        budget.BeginSlice(session);
        ServeFrames(session, frames, 0);
        // Requests that come one by one never use up a slice, and not every host holds them back.
        _paused.WaitsForClient(session);
    }

    /// <summary>A connection's client has read some or all of the output that had filled up.</summary>
    public void Drained(IClientConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        if (connection.Attachment is ClientSession { State: SessionState.Live } session)
        {
            // The client reads, so it is alive.
            heartbeats.KeepAlive(session);
            if (session.Pause == SessionPause.Output)
            {
                _paused.MakeReady(session);
            }
        }
    }

    /// <summary>Serves the sessions that used up their share of an earlier turn, as far as this one allows.</summary>
    public void ServeReady() => _paused.Serve(_serveReady ??= ServeReady);

    /// <summary>
    /// Entries were applied. Sessions that waited for room, or for an earlier answer, try again, as far as this turn
    /// allows. What they ask may be answered in the same turn. Then this runs again.
    /// </summary>
    public void ResumeStalled() => _stalled.Resume(_turn, _resume ??= ContinueWithBacklog);

    /// <summary>A session's write is applied.</summary>
    public void AfterRequest(in Command command)
    {
        if (core.Result.Code != CoordErrorCode.ConnectionLoss)
        {
            table.Writes.Applied(command);
        }

        if (!table.TryGet(command.SessionId, out ClientSession? session) || session.Generation != command.Generation)
        {
            return;
        }

        if (core.Result.Code == CoordErrorCode.ConnectionLoss)
        {
            // The entry is a copy that was sent twice, or one after a gap that a lost one left. Only in the second case
            // is it sent again.
            if (session.PendingWrites > 0 && (ulong)command.Position >= session.Pending.Head.Ticket)
            {
                resending.FoundGap(session);
            }

            return;
        }

        if (session.Pending.Count == 0 || session.Pending.Head.Kind != PendingKind.Write
            || session.Pending.Head.Ticket != (ulong)command.Position)
        {
            core.Counters.Faults++;
            table.Close(session, ForgedReason, ClosingKind.Fault);
            return;
        }

        PendingRequest request = session.Pending.Dequeue();
        table.Writes.End(session, request);
        session.ProgressMs = core.Now.MonotonicMs;
        if (core.Result.Refusal is { } refusal)
        {
            core.Counters.RefusedWrites++;
            session.Connection.Refused(refusal);
        }

        AnsweredRequest.Tell(
            core, session, request, command.Body, core.Result.Code, core.Machine.LastApplied);
        WireFrames.Reply(
            session.Connection.Output, request.Xid, core.Result.Zxid, core.Result.Code, core.Result.Body.Written);
        session.Connection.FlushAfterTurn();
        ClientSession.Finished(request.Frames);
        if (command.Op == OpCode.CloseSession && core.Result.Code == CoordErrorCode.Ok)
        {
            table.Close(session, "the client ended its session");
            return;
        }

        output.JudgeOutput(session, core.Result.Body.Length);
        if (session.Pending.Count > 0)
        {
            ContinueIfTime(session);
        }
    }

    /// <summary>
    /// A session's request was answered, so the next ones may follow. They do so in the next turn if this one is used
    /// up and no write of the session waits for them.
    /// </summary>
    public void ContinueIfTime(ClientSession session)
    {
        if (budget.IsTurnSpent && session.PendingWrites == 0)
        {
            _paused.Pause(session);
        }
        else
        {
            Continue(session);
        }
    }

    /// <summary>
    /// A session is attached. What its client has sent meanwhile is served, as far as this turn allows.
    /// </summary>
    public void Attached(ClientSession session)
    {
        if (!budget.IsCrowded)
        {
            ContinueWithBacklog(session);
        }
        else if (!session.Backlog.IsEmpty)
        {
            _paused.Pause(session);
        }
    }

    /// <summary>Continues with what a session had to postpone while it was stalled.</summary>
    public void ContinueWithBacklog(ClientSession session)
    {
        if (session.State == SessionState.Live && !_paused.WaitsForClient(session))
        {
            budget.BeginSlice(session);
            ServeBacklog(session);
        }
    }

    private void Continue(ClientSession session)
    {
        budget.BeginSlice(session);
        ServePending(session);
    }

    private void ServeReady(ClientSession session)
    {
        session.Pause = SessionPause.None;
        if (session.State == SessionState.Live && !_paused.WaitsForClient(session))
        {
            Continue(session);
            ServeBacklog(session);
        }
    }

    private void ServeBacklog(ClientSession session)
    {
        while (!session.Backlog.IsEmpty && session is { State: SessionState.Live, Stalled: false, IsPaused: false })
        {
            (ClientFrames frames, int offset) = session.Backlog.Take();
            ServeFrames(session, frames, offset);
        }
    }

    // Answers the local requests at the head of the queue, up to the next one that waits for the log. Requests before a
    // write cannot wait for another turn, because the write may be applied at any time.
    private void ServePending(ClientSession session)
    {
        (long start, long growth) = (budget.Spent, 0);
        while (session.Pending.Count > 0 && session.Pending.Head.Kind == PendingKind.Local)
        {
            bool must = session.PendingWrites > 0;
            PendingRequest head = session.Pending.Head;
            if (!must && (session.IsPaused || _paused.MustPause(session)
                || _paused.PutsOff(session, head.Op, head.Body.Span)))
            {
                _paused.Pause(session);
                return;
            }

            (long before, int written) = (budget.Spent, session.Connection.OutputLength);
            if (must
                && budget.HasGrownTooMuch(head.ReadWeight, answers.Weigh(session, head.Op, head.Body.Span), ref growth))
            {
                table.Close(session, TooManyReads, ClosingKind.Limit);
                return;
            }

            if (!must && head is { IsLong: false, Code: CoordErrorCode.Ok } && answers.IsLong(head.Op, head.Body.Span))
            {
                // The list has grown while the request waited.
                session.Pending.Head.IsLong = true;
                session.LongReads++;
            }

            if (session.Pending.Head.IsLong && !ContinueLong(session, session.Pending.Head, mustEnd: must))
            {
                _paused.Pause(session);
                return;
            }

            if (session.Pending.Count == 0)
            {
                // The connection was closed meanwhile.
                return;
            }

            PendingRequest request = session.Pending.Dequeue();
            if (request.IsLong)
            {
                session.LongReads--;
            }
            else
            {
                answers.Answer(session, request, request.Frames.Bytes.Span.Slice(request.Offset, request.Length));
            }

            ClientSession.Finished(request.Frames);
            if (must && session.State == SessionState.Live)
            {
                JudgeMust(
                    session, budget.Spent - before, budget.Spent - start, session.Connection.OutputLength - written);
            }
        }
    }

    private bool ContinueLong(ClientSession session, in PendingRequest read, bool mustEnd)
    {
        bool isDone = (mustEnd || !_paused.WaitsForMemory(session, read, output.HasMuchUnfinished))
            && answers.ContinueLong(session, read, mustEnd);
        if (isDone)
        {
            _paused.EndRead(session);
        }

        return isDone;
    }

    private void ServeFrames(ClientSession session, ClientFrames frames, int offset)
    {
        ReadOnlySpan<byte> bytes = frames.Bytes.Span;
        int notRead = core.Machine.Prefetch.IsWorthwhile ? offset : int.MaxValue;
        while (offset < bytes.Length && session is { State: SessionState.Live, HasSentLast: false })
        {
            if (session.IsPaused || _paused.MustPause(session))
            {
                session.Backlog.Interrupt(frames, offset);
                _paused.Pause(session);
                return;
            }

            notRead = offset == notRead ? ReadAhead(bytes, offset) : notRead;
            int length = BinaryPrimitives.ReadInt32BigEndian(bytes[offset..]);
            ReadOnlySpan<byte> frame = bytes.Slice(offset + sizeof(int), length);
            if (length < WireFrames.RequestHeaderBytes)
            {
                table.Close(session, $"it sent a request of {length} bytes, which is too short for xid and operation");
                break;
            }

            if (session.Pending.Count >= CoordLimits.MaxPendingRequests
                || !Serve(session, frames, offset + sizeof(int), frame))
            {
                session.Backlog.Interrupt(frames, offset);
                _stalled.Add(session);
                return;
            }

            offset += sizeof(int) + length;
        }

        ClientSession.Finished(frames);
    }

    // Looks up what the next reads need, and returns where the request after them begins. Reads behind a write are
    // answered later. A single one gains nothing.
    private int ReadAhead(ReadOnlySpan<byte> bytes, int offset)
    {
        bool isRead = true;
        for (int i = 0; isRead && i < Prefetch.MaxRequests && offset < bytes.Length; i++)
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(bytes[offset..]);
            var reader = new JuteReader(bytes.Slice(offset + sizeof(int), length));
            offset += sizeof(int) + length;
            reader.ReadInt();
            var op = (OpCode)reader.ReadInt();
            isRead = Operation.Of(op).Kind == OperationKind.Read;
            if (isRead && (offset < bytes.Length || i > 0))
            {
                core.Machine.Prefetch.Add(op, reader.Rest);
            }
        }

        core.Machine.Prefetch.Run();
        return offset;
    }

    // False if the request has to wait for room in the log, or for an earlier one. The caller keeps it and tries again.
    private bool Serve(ClientSession session, ClientFrames frames, int offset, ReadOnlySpan<byte> frame)
    {
        int xid = BinaryPrimitives.ReadInt32BigEndian(frame);
        int traceBytes = TracedRequest.Unwrap(ref frame);
        var op = (OpCode)BinaryPrimitives.ReadInt32BigEndian(frame[sizeof(int)..]);
        // The end of a session has no record. Padding would go into the log without being weighed.
        frame = op == OpCode.CloseSession ? frame[..WireFrames.RequestHeaderBytes] : frame;
        var reader = new JuteReader(frame[WireFrames.RequestHeaderBytes..]);
        var request = new PendingRequest
        {
            Kind = PendingKind.Local,
            Xid = xid,
            Op = op,
            Frames = frames,
            Offset = offset + traceBytes,
            Length = frame.Length,
            IsTraced = traceBytes > 0,
        };
        if (authenticator.Refuses(session, request.Op))
        {
            // Nothing of this session can be pending, because nothing was let through.
            const CoordErrorCode Code = CoordErrorCode.SessionClosedRequireSaslAuth;
            AnsweredRequest.Tell(core, session, request, reader.Rest, Code);
            WireFrames.Reply(session.Connection.Output, request.Xid, 0, Code);
            table.Close(session, "it did not authenticate with a required scheme");
            return true;
        }

        request.Code = RefusalOf(session, request.Op, reader.Rest);
        // A read needs neither the log nor the leader.
        bool asks = request.Code == CoordErrorCode.Ok && Operation.Of(request.Op).Kind != OperationKind.Read;
        Step step = asks ? Begin(session, ref request, reader.Rest) : Step.Answer;
        session.NextWrite.HasWaited = step == Step.Wait;
        if (step != Step.Answer)
        {
            return step == Step.Asked;
        }

        bool early = Plants.Built && core.Has(ReplicaFaults.ReadEarly)
            && Operation.Of(request.Op).Kind == OperationKind.Read;
        request.IsLong = request.Code == CoordErrorCode.Ok && answers.IsLong(request.Op, reader.Rest);
        if (request.Kind == PendingKind.Local && (session.Pending.Count == 0 || (early && !request.IsLong))
            && !_paused.PutsOff(session, request.Op, reader.Rest))
        {
            if (!request.IsLong)
            {
                answers.Answer(session, request, frame);
                return true;
            }

            if (ContinueLong(session, request, mustEnd: false))
            {
                return true;
            }

            _paused.Pause(session);
        }

        if (session.Pending.Count == 0)
        {
            (session.ProgressMs, session.NextWrite.ReadsBefore) = (core.Now.MonotonicMs, default);
        }

        if (request.Kind == PendingKind.Write)
        {
            table.Writes.Begin(session, request);
        }
        else
        {
            budget.Spend(ReadBudget.CostOfWaiting);
            request.ReadWeight = answers.Weigh(session, request.Op, reader.Rest);
            session.NextWrite.ReadsBefore.Count++;
            session.NextWrite.ReadsBefore.Weight += request.ReadWeight;
        }

        session.LongReads += request.IsLong ? 1 : 0;
        frames.Unfinished++;
        session.Pending.Enqueue(request);
        return true;
    }

    // Asks the log or the leader, whichever a request needs. The answer comes in the session's order.
    private Step Begin(ClientSession session, ref PendingRequest request, ReadOnlySpan<byte> body)
    {
        switch (Operation.Of(request.Op).Kind)
        {
            case OperationKind.Write when session.Barriers > 0 || HasLongReadsBefore(session):
                // Reads between a sync and this write must be answered between them, and so must reads that take long.
                return Step.Wait;
            case OperationKind.Write when session.IsLocal && request.Op == OpCode.CloseSession:
                session.HasSentLast = true;
                break;
            case OperationKind.Write when session.IsLocal && writes.AreStopped:
                request.Code = CoordErrorCode.SystemError;
                break;
            case OperationKind.Write when session.IsLocal && local.IsRefused(session):
                request.Code = CoordErrorCode.ThrottledOp;
                break;
            case OperationKind.Write when session.IsLocal:
                local.Upgrade(session);
                return Step.Wait;
            case OperationKind.Write when MustWaitItsTurn(session, request.Op, body):
                return Step.Wait;
            case OperationKind.Write:
                request.Kind = PendingKind.Write;
                if (writes.TryRefuse(session, ref request, body))
                {
                    session.NextWrite.Znodes = 0;
                }
                else if (!writes.TryPropose(session, ref request, body))
                {
                    return Step.Wait;
                }

                session.HasSentLast = request.Op == OpCode.CloseSession;
                break;
            case OperationKind.Sync when session.Barriers > 0 && barriers.Count >= CoordLimits.MaxWaitingSyncs:
                return Step.Wait;
            case OperationKind.Sync when !(Plants.Built && core.Has(ReplicaFaults.SyncAtOnce))
                && !(request.Op == OpCode.LinearizableRead && Plants.Built && core.Has(ReplicaFaults.ReadLocally)):
                request.Kind = PendingKind.Barrier;
                request.Ticket = core.NextTicket();
                if (!barriers.TryAsk(session, request.Ticket))
                {
                    return Step.Wait;
                }

                session.Barriers++;
                break;
            case OperationKind.Ping when !core.IsAlone && !session.IsUnlogged:
                // Answered once the leader confirms it, and out of order: clients expect no order for heartbeats.
                budget.Spend(ReadBudget.CostOfWaiting);
                return session.WaitingPings < CoordLimits.MaxWaitingPings && heartbeats.AskPing(session, 1)
                    ? Step.Asked : Step.Wait;
            case OperationKind.Auth or OperationKind.Sasl when session.Pending.Count > 0:
                // Earlier requests must not gain rights by it, and later ones must not miss them. So it is handled
                // alone.
                return Step.Wait;
            case OperationKind.Sasl when authenticator.WaitsForKerberos(session, body):
                // The host checks the token on another thread, and brings the result with Replica.KerberosAnswered.
                return Step.Wait;
            case OperationKind.Unknown:
                session.HasSentLast = true;
                break;
        }

        return Step.Answer;
    }

    // A read of the history cannot be weighed in advance, because writes under way may add long access control lists.
    private bool HasLongReadsBefore(ClientSession session) =>
        session.LongReads > 0 || session.Pending.HistoryReads > 0
        || session.Pending.Count - session.PendingWrites > MaxReadsBeforeWrite
        || (session.Pending.ReadWeight > 0
            && !budget.FitsBetweenWrites(session.Pending.ReadWeight, session.Connection.TurnBytes));

    private bool MustWaitItsTurn(ClientSession session, OpCode op, ReadOnlySpan<byte> body)
    {
        // The first look at a large write takes time, even if the write has to wait.
        (int znodes, int events) = (session.NextWrite.Znodes, session.NextWrite.Events);
        long before = core.Machine.ExtraWork;
        bool mustWait = writes.MustWaitItsTurn(session, op, body);
        answers.SpendSince(before);
        bool hasLooked = (znodes == 0 && session.NextWrite.Znodes > 0) || session.NextWrite.Events > events;
        budget.Spend(hasLooked ? ReadBudget.CostOfWrite(body.Length, session.NextWrite.Znodes) : 0);
        return mustWait;
    }

    // The code for a request that this session may never send, or not now.
    private CoordErrorCode RefusalOf(ClientSession session, OpCode op, ReadOnlySpan<byte> body) =>
        session.IsReadOnly && NeedsQuorum(session, op) ? CoordErrorCode.NotReadOnly
        : _refusesEphemerals && !session.NextWrite.HasWaited && WriteShape.CreatesEphemeral(op, body)
            ? CoordErrorCode.EphemeralOnLocalSession
        : CoordErrorCode.Ok;

    private static bool NeedsQuorum(ClientSession session, OpCode op) =>
        Operation.Of(op).Kind is OperationKind.Write or OperationKind.Sync
        && !(session.IsLocal && op == OpCode.CloseSession);

    private void JudgeMust(ClientSession session, long work, long ofSession, int bytes)
    {
        if (budget.IsTooMuch(work, ofSession) || session.Connection.OutputLength > output.MaxOutputBytes)
        {
            table.Close(session, TooManyReads, ClosingKind.Limit);
        }
        else
        {
            output.JudgeOutput(session, bytes);
        }
    }
}
