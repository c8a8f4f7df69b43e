using System.Buffers.Binary;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Serves each session's requests in their order, for as long as the <see cref="Scheduler"/> allows. A request that
/// cannot go on says what it waits for, and stays at the front of its session's backlog.
/// </summary>
internal sealed class RequestServer(
    ReplicaOptions options, CurrentTree tree, ReplicaTime clock, ReplicaStatus status, ReplicaCounters counters,
    Tickets tickets, ApplyResult lastResult, ClientTable table, Scheduler scheduler, ReplyRoom replies,
    SessionWrites writes, Barriers barriers, Heartbeats heartbeats, LocalSessions local, Answers answers,
    Authenticator authenticator, Resending resending, OwnerProof? proof)
{
    private const string ForgedReason =
        "the log has a write in its name that it has not sent. Somebody may pose as a member";

    // What one turn writes to one client before the host reports whether the client has taken it.
    private const int TurnOutputBytes = 1 << 20;

    private readonly bool _refusesEphemerals =
        options is { LocalSessions: true, LocalSessionsUpgrading: false };

    private Action<ClientSession>? _run;

    // The session whose write was applied last, while reads stand between that write and its next one.
    private ClientSession? _due;

    /// <summary>Whether a read must be answered before the next entry, which may be its session's next write.</summary>
    public bool HasDueRead => _due is { Pending.Count: > 0 } due && due.Pending.Head.Kind == PendingKind.Local;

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

        if (session.State == SessionState.Attaching)
        {
            session.Backlog.Add(frames);
            return;
        }

        // Not earlier, because a client that only claims a session must not keep it alive.
        heartbeats.KeepAlive(session);
        if (session.Wait == Wait.None && scheduler.IsIdle && !connection.IsOutputFull)
        {
            scheduler.BeginSlice();
            Park(session, ServeFrames(session, frames, 0));
        }
        else if (!TryPing(session, frames))
        {
            session.Backlog.Add(frames);
            Resume(session, from: Wait.None);
        }
    }

    /// <summary>A connection's client has read some or all of the output that had filled up.</summary>
    public void Drained(IClientConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        if (connection.Attachment is ClientSession { State: SessionState.Live } session)
        {
            // The client reads, so it is alive.
            heartbeats.KeepAlive(session);
            Resume(session, from: Wait.Client);
        }
    }

    /// <summary>Serves the sessions that have waited, as far as this turn allows.</summary>
    public void ServeWaiting() => scheduler.Serve(_run ??= Run);

    /// <inheritdoc cref="Scheduler.Retry"/>
    public void Retry() => scheduler.Retry();

    /// <summary>A session is attached. What its client has sent meanwhile can be served.</summary>
    public void Attached(ClientSession session) => Answered(session);

    /// <summary>The log or the leader has answered a session's request, so the next ones may follow.</summary>
    public void Answered(ClientSession session)
    {
        if (!session.Backlog.IsEmpty || HasAnswerable(session))
        {
            Resume(session, from: Wait.None);
            Resume(session, from: Wait.EarlierAnswer);
        }
    }

    /// <summary>A session's write is applied.</summary>
    public void AfterRequest(in Command command)
    {
        if (!table.TryGet(command.SessionId, out ClientSession? session) || session.Generation != command.Generation)
        {
            return;
        }

        if (lastResult.Code == CoordErrorCode.ConnectionLoss)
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
            counters.Faults++;
            table.Close(session, ForgedReason, ClosingKind.Fault);
            return;
        }

        PendingRequest request = session.Pending.Dequeue();
        writes.Leave(session, request);
        session.ProgressMs = clock.Now.MonotonicMs;
        if (lastResult.Refusal is { } refusal)
        {
            counters.RefusedWrites++;
            session.Connection.Refused(refusal);
        }

        AnsweredRequest.Tell(
            options.Witness, session, request, command.Body, lastResult.Code, tree.Machine.LastApplied, lastResult);
        WireFrames.Reply(
            session.Connection.Output, request.Xid, lastResult.Zxid, lastResult.Code, lastResult.Body.Written);
        replies.Wrote(WireFrames.ReplyHeaderBytes + lastResult.Body.Length);
        session.Connection.FlushAfterTurn();
        ClientSession.Finished(request.Frames);
        if (command.Op == OpCode.CloseSession && lastResult.Code == CoordErrorCode.Ok)
        {
            table.Close(session, "the client ended its session");
            return;
        }

        _due = session.PendingWrites > 0 ? session : null;
        Answered(session);
    }

    /// <summary>Answers one read for which <see cref="HasDueRead"/> is true, and returns its cost.</summary>
    public long AnswerDueRead()
    {
        long before = scheduler.Spent;
        PendingRequest request = _due!.Pending.Dequeue();
        answers.Answer(_due, request);
        ClientSession.Finished(request.Frames);
        return scheduler.Spent - before;
    }

    // Requests before a write under way are due reads instead.
    private static bool HasAnswerable(ClientSession session) =>
        session is { PendingWrites: 0, Pending.Count: > 0 } && session.Pending.Head.Kind == PendingKind.Local;

    private void Resume(ClientSession session, Wait from)
    {
        if (session.Wait == from)
        {
            Park(session, Wait.Round);
        }
    }

    private void Park(ClientSession session, Wait wait)
    {
        if (wait != Wait.None && session.State == SessionState.Live)
        {
            scheduler.Park(session, wait);
        }
    }

    // One slice of a session that has waited.
    private void Run(ClientSession session)
    {
        // A reply in slices has a buffer of its own, which is free again only once the reply is finished.
        Wait wait = session.LongRead is null && session.Connection.IsOutputFull ? Wait.Client : ServePending(session);
        while (wait == Wait.None && !session.Backlog.IsEmpty)
        {
            (ClientFrames frames, int offset) = session.Backlog.Take();
            wait = ServeFrames(session, frames, offset);
        }

        Park(session, wait);
    }

    // Clients send a ping on its own, and expect no order for its answer. So it passes all that waits.
    private bool TryPing(ClientSession session, ClientFrames frames)
    {
        const int Start = sizeof(int);
        ReadOnlySpan<byte> bytes = frames.Bytes.Span;
        if (bytes.Length != Start + WireFrames.RequestHeaderBytes
            || BinaryPrimitives.ReadInt32BigEndian(bytes) != WireFrames.RequestHeaderBytes
            || (OpCode)BinaryPrimitives.ReadInt32BigEndian(bytes[^sizeof(int)..]) != OpCode.Ping
            || authenticator.Refuses(session, OpCode.Ping) is not null || session.Connection.IsOutputFull)
        {
            return false;
        }

        if (!PingsLeader(session))
        {
            answers.Answer(session, Parse(frames, Start, bytes[Start..]));
        }
        else if (AskPing(session) != Wait.None)
        {
            return false;
        }

        ClientSession.Finished(frames);
        return true;
    }

    // A lone member needs a proof too if its log is in a store, because another silo may have taken the log over.
    // The leader counts a local session's time as soon as it has applied the upgrade. This member may do so much later.
    private bool PingsLeader(ClientSession session) =>
        (!status.IsAlone || options.Raft.ConfirmReadsByWrite)
        && !session.IsReadOnly && (!session.IsLocal || local.IsUpgrading(session.Id));

    // It is answered once the leader has confirmed it.
    private Wait AskPing(ClientSession session)
    {
        scheduler.Spend(Cost.Keep);
        return session.WaitingPings < CoordLimits.MaxWaitingPings && heartbeats.AskPing(session, 1)
            ? Wait.None : Wait.Log;
    }

    // What ends the slice of the session being served, if anything does.
    private Wait EndOfSlice(ClientSession session)
    {
        Wait wait = Plants.Built && options.Has(ReplicaFaults.ReadAll) ? Wait.None
            : scheduler.SliceLeft == 0 ? Wait.Round
            : session.Connection.OutputLength is >= CoordLimits.FreeConnectionBytes and int written
                && (written >= TurnOutputBytes || replies.IsShort) ? Wait.NextTurn
            : Wait.None;
        counters.Pauses += wait == Wait.None ? 0 : 1;
        return wait;
    }

    // Answers the requests that have waited for earlier ones, up to the next one that waits for the log or the leader.
    private Wait ServePending(ClientSession session)
    {
        while (HasAnswerable(session))
        {
            if (EndOfSlice(session) is var end and not Wait.None)
            {
                return end;
            }

            // The answer may close the connection, which gives back the frames of all pending requests.
            PendingRequest request = session.Pending.Head;
            request.Frames.Unfinished++;
            Wait wait = TryAnswer(session, request);
            ClientSession.Finished(request.Frames);
            if (wait != Wait.None || session.State == SessionState.Dead)
            {
                return wait;
            }

            ClientSession.Finished(session.Pending.Dequeue().Frames);
        }

        return Wait.None;
    }

    private Wait TryAnswer(ClientSession session, in PendingRequest request)
    {
        if (proof?.IsLateFor(session) == true)
        {
            return Wait.Log;
        }

        if (!scheduler.MayReadMuch && answers.MayBeLarge(session, request) && !scheduler.TryAdmit(session))
        {
            return Wait.ReplyBudget;
        }

        if (session.LongRead is null && !answers.IsLong(request))
        {
            answers.Answer(session, request);
        }
        else if (!answers.ContinueLong(session, request))
        {
            counters.Pauses++;
            return Wait.Round;
        }

        replies.Hold(session, 0);
        return Wait.None;
    }

    private Wait ServeFrames(ClientSession session, ClientFrames frames, int offset)
    {
        ReadOnlySpan<byte> bytes = frames.Bytes.Span;
        int notRead = tree.Machine.Prefetch.IsWorthwhile ? offset : int.MaxValue;
        while (offset < bytes.Length && session is { State: SessionState.Live, HasSentLast: false })
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(bytes[offset..]);
            if (length < WireFrames.RequestHeaderBytes)
            {
                table.Close(session, $"it sent a request of {length} bytes, which is too short for xid and operation");
                break;
            }

            Wait wait = session.Pending.Count >= CoordLimits.MaxPendingRequests
                ? Wait.EarlierAnswer : EndOfSlice(session);
            if (wait == Wait.None)
            {
                notRead = offset == notRead ? ReadAhead(bytes, offset) : notRead;
                PendingRequest request = Parse(frames, offset + sizeof(int), bytes.Slice(offset + sizeof(int), length));
                if ((wait = Serve(session, request)) == Wait.None)
                {
                    scheduler.Count(request.Op);
                }
            }

            if (wait != Wait.None)
            {
                session.Backlog.Interrupt(frames, offset);
                return wait;
            }

            offset += sizeof(int) + length;
        }

        ClientSession.Finished(frames);
        return Wait.None;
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
                tree.Machine.Prefetch.Add(op, reader.Rest);
            }
        }

        tree.Machine.Prefetch.Run();
        return offset;
    }

    private static PendingRequest Parse(ClientFrames frames, int offset, ReadOnlySpan<byte> frame)
    {
        int xid = BinaryPrimitives.ReadInt32BigEndian(frame);
        int claimBytes = ReserveRequest.Unwrap(ref frame, out ReserveLevel reserve);
        int traceBytes = TracedRequest.Unwrap(ref frame);
        var op = (OpCode)BinaryPrimitives.ReadInt32BigEndian(frame[sizeof(int)..]);
        return new PendingRequest
        {
            Kind = PendingKind.Local,
            Xid = xid,
            Op = op,
            Frames = frames,
            Offset = offset + claimBytes + traceBytes,
            // The end of a session has no record. Padding would go into the log past the write window.
            Length = op == OpCode.CloseSession ? WireFrames.RequestHeaderBytes : frame.Length,
            IsTraced = traceBytes > 0,
            Reserve = reserve,
        };
    }

    // Answers a request, or keeps it among the pending ones. If it must wait, the caller tries again.
    private Wait Serve(ClientSession session, PendingRequest request)
    {
        ReadOnlySpan<byte> body = request.Body.Span;
        if (authenticator.Refuses(session, request.Op) is { } reason)
        {
            // Nothing of this session can be pending, because nothing was let through.
            const CoordErrorCode Code = CoordErrorCode.SessionClosedRequireSaslAuth;
            AnsweredRequest.Tell(options.Witness, session, request, body, Code);
            WireFrames.Reply(session.Connection.Output, request.Xid, 0, Code);
            table.Close(session, reason, ClosingKind.Mismatch);
            return Wait.None;
        }

        OperationKind kind = Operation.Of(request.Op).Kind;
        if (kind == OperationKind.Ping && PingsLeader(session))
        {
            return AskPing(session);
        }

        // A read needs neither the log nor the leader.
        if (kind != OperationKind.Read && (request.Code = RefusalOf(session, request.Op, body)) == CoordErrorCode.Ok
            && Begin(session, ref request, body) is var wait and not Wait.None)
        {
            return wait;
        }

        bool early = Plants.Built && options.Has(ReplicaFaults.ReadEarly) && kind == OperationKind.Read
            && !answers.IsLong(request);
        if (request.Kind == PendingKind.Local && (session.Pending.Count == 0 || early))
        {
            return TryAnswer(session, request);
        }

        if (request.Kind == PendingKind.Write)
        {
            scheduler.Spend(writes.Enter(session, ref request, body));
        }
        else
        {
            scheduler.Spend(Cost.Keep);
            request.ReplyBytes = answers.KnownReplyBytes(session, request) ?? int.MaxValue;
            session.ReadsSinceWrite += Cost.OfRead(request.Length, request.ReplyBytes);
        }

        session.ProgressMs = session.Pending.Count == 0 ? clock.Now.MonotonicMs : session.ProgressMs;
        request.Frames.Unfinished++;
        session.Pending.Enqueue(request);
        return Wait.None;
    }

    // Asks the log or the leader, whichever a request needs. The answer comes in the session's order.
    private Wait Begin(ClientSession session, ref PendingRequest request, ReadOnlySpan<byte> body)
    {
        switch (Operation.Of(request.Op).Kind)
        {
            case OperationKind.Write:
                return writes.WaitOf(session, request.Op, body) is var wait and not Wait.None ? wait
                    : session.IsLocal ? BeginLocalWrite(session, ref request)
                    : BeginWrite(session, ref request, body);
            case OperationKind.Sync when session.Barriers > 0 && barriers.Count >= CoordLimits.MaxWaitingSyncs:
                return Wait.EarlierAnswer;
            case OperationKind.Sync when !(Plants.Built && options.Has(ReplicaFaults.SyncAtOnce))
                && !(request.Op == OpCode.LinearizableRead && Plants.Built && options.Has(ReplicaFaults.ReadLocally)):
                request.Kind = PendingKind.Barrier;
                request.Ticket = tickets.Next();
                if (!barriers.TryAsk(session, request.Ticket))
                {
                    return Wait.Log;
                }

                session.Barriers++;
                break;
            case OperationKind.Auth or OperationKind.Sasl when session.Pending.Count > 0:
                // Earlier requests must not gain rights by it, and later ones must not miss them. So it is handled
                // alone.
                return Wait.EarlierAnswer;
            case OperationKind.Sasl when authenticator.WaitsForKerberos(session, body):
                // The host checks the token on another thread, and brings the result with Replica.KerberosAnswered.
                return Wait.EarlierAnswer;
            case OperationKind.Unknown:
                session.HasSentLast = true;
                break;
        }

        return Wait.None;
    }

    // The log must know a session before its first write.
    private Wait BeginLocalWrite(ClientSession session, ref PendingRequest request)
    {
        session.HasSentLast = request.Op == OpCode.CloseSession;
        request.Code = session.HasSentLast ? CoordErrorCode.Ok
            : writes.AreStopped ? CoordErrorCode.SystemError
            : local.IsRefused(session) ? CoordErrorCode.ThrottledOp
            : CoordErrorCode.Ok;
        if (session.HasSentLast || request.Code != CoordErrorCode.Ok)
        {
            return Wait.None;
        }

        local.Upgrade(session);
        return Wait.Log;
    }

    private Wait BeginWrite(ClientSession session, ref PendingRequest request, ReadOnlySpan<byte> body)
    {
        bool isEnd = request.Op == OpCode.CloseSession;
        request.Kind = PendingKind.Write;
        if (writes.TryRefuse(session, ref request, body))
        {
            session.HasSentLast = isEnd;
            return Wait.None;
        }

        // The end of a session releases locks, so it does not wait for other sessions' writes.
        if (!isEnd && !scheduler.MayWrite)
        {
            return Wait.WriteWindow;
        }

        if (!writes.TryPropose(session, ref request, body))
        {
            return Wait.Log;
        }

        session.HasSentLast = isEnd;
        return Wait.None;
    }

    // The code for a request that this session may never send, or not now.
    private CoordErrorCode RefusalOf(ClientSession session, OpCode op, ReadOnlySpan<byte> body) =>
        session.IsReadOnly && NeedsQuorum(session, op) ? CoordErrorCode.NotReadOnly
        : _refusesEphemerals && WriteShape.CreatesEphemeral(op, body) ? CoordErrorCode.EphemeralOnLocalSession
        : CoordErrorCode.Ok;

    private static bool NeedsQuorum(ClientSession session, OpCode op) =>
        Operation.Of(op).Kind is OperationKind.Write or OperationKind.Sync
        && !(session.IsLocal && op == OpCode.CloseSession);
}
