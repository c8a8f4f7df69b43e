using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Answers requests from this member's tree. If answering a request fails in any way, only its own connection ends.
/// </summary>
internal sealed class Answers(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaCounters counters, WriteBuffers buffers,
    ApplyResult lastResult, Administrators admins, ClientTable table, LocalSessions local, WatchEvents events,
    Scheduler scheduler, ReplyRoom replies, Authenticator authenticator, MembershipSteering membership,
    SessionExpiry expiry)
{
    private const int KeptReplyBytes = 1 << 15;

    // The tree weighs a reply by this many bytes, and a list by eight names. Those have about an eighth of this size.
    private const int BytesPerWeight = 4096;
    private const int BytesPerListWeight = 512;

    // A multiRead shows one moment only if it ends in its first slice. So that slice may take several turns' time.
    private const int MultiReadTurns = 4;

    private JuteWriter? _spareReply;

    /// <summary>Whether a request is answered in slices.</summary>
    public bool IsLong(in PendingRequest request)
    {
        OpCode op = request.Op == OpCode.LinearizableRead ? request.Read.Op : request.Op;
        return request.Code == CoordErrorCode.Ok && (op is OpCode.GetChildren or OpCode.GetChildren2
            ? tree.Machine.IsLongList(op, request.Read.Body.Span)
            : LongRead.IsLong(op));
    }

    /// <summary>Whether a reply, if it is built now, may exceed what a connection holds outside the budget.</summary>
    public bool MayBeLarge(ClientSession session, in PendingRequest request)
    {
        (OpCode op, ReadOnlyMemory<byte> body) = request.Read;
        if (Operation.Of(op).Kind != OperationKind.Read || op == OpCode.GetAllChildrenNumber)
        {
            return false;
        }

        long unit = op is OpCode.GetChildren or OpCode.GetChildren2 or OpCode.GetTurn
            ? BytesPerListWeight : BytesPerWeight;
        return session.LongRead is not null || IsLong(request)
            || unit * Weigh(session, op, body.Span) >= CoordLimits.FreeConnectionBytes;
    }

    /// <summary>
    /// About how large a reply will be once the session's earlier writes are applied. Null for lists and the like,
    /// which other writes can make grow without bound. A znode's data can grow only to the size of one request.
    /// </summary>
    public int? KnownReplyBytes(ClientSession session, in PendingRequest request)
    {
        (OpCode op, ReadOnlyMemory<byte> body) = request.Read;
        return op switch
        {
            OpCode.GetData => Math.Max(session.LargestWrite, BytesPerWeight * Weigh(session, op, body.Span)),
            OpCode.GetTurn =>
                BytesPerListWeight * Math.Min(Weigh(session, op, body.Span), CoordLimits.MaxLockContenders),
            OpCode.WhoAmI => session.Identities.Encoded.Length,
            OpCode.Exists => 0,
            _ => Operation.Of(op).Kind == OperationKind.Read || LongRead.IsLong(op) ? null : 0,
        };
    }

    private int Weigh(ClientSession session, OpCode op, ReadOnlySpan<byte> body) =>
        tree.Machine.WeightOfRead(op, body, session.Identities.Encoded.Length);

    /// <summary>Answers a request at once.</summary>
    public void Answer(ClientSession session, in PendingRequest request)
    {
        ReadOnlySpan<byte> body = request.Body.Span;
        JuteWriter output = session.Connection.Output;
        CoordStateMachine machine = tree.Machine;
        int start = output.Length;
        long before = machine.ExtraWork;
        try
        {
            AnsweredRequest.Tell(options.Witness, session, request, body, AnswerUnguarded(session, request, body));
        }
        catch (Exception e)
        {
            // Whatever went wrong, only the client that asked may be affected.
            output.Truncate(start);
            Fail(session, request.Op, e);
        }

        replies.Wrote(output.Length - start);
        scheduler.Spend(Cost.OfRead(request.Length, output.Length - start) + machine.ExtraWork - before);
    }

    /// <summary>
    /// Continues a request that is answered in slices. Returns true once it is answered, or if the connection was
    /// closed.
    /// </summary>
    public bool ContinueLong(ClientSession session, in PendingRequest request)
    {
        (OpCode op, ReadOnlyMemory<byte> body) = request.Read;
        long allowance = op == OpCode.MultiRead && session.LongRead is null
            ? MultiReadTurns * options.TurnWork : scheduler.SliceLeft;
        long before = session.LongRead?.Work ?? 0;
        LongRead read = session.LongRead ??= new LongRead(
            op, body, session.Id, session.Identities, BeginReply(), options.MaxReplyBytes);

        bool isDone;
        try
        {
            isDone = read.Run(tree.Machine, allowance);
            SendMissed(session, read);
        }
        catch (Exception e)
        {
            // Whatever went wrong, only the client that asked may be affected.
            Fail(session, op, e);
            return true;
        }

        scheduler.Spend(read.Work - before);
        replies.Hold(session, isDone ? 0 : Math.Max(1, read.HeldBytes));
        if (isDone)
        {
            session.LongRead = null;
            AnswerLong(session, request, read);
            read.Reply.Clear(KeptReplyBytes);
            _spareReply = read.Reply;
        }

        return isDone;
    }

    // Returns the code in the answer.
    private CoordErrorCode AnswerUnguarded(ClientSession session, in PendingRequest request, ReadOnlySpan<byte> body)
    {
        JuteWriter output = session.Connection.Output;
        long zxid = tree.Machine.LastApplied;
        CoordErrorCode code = request.Code;
        switch (Operation.Of(request.Op).Kind)
        {
            case var _ when request.Code != CoordErrorCode.Ok:
                WireFrames.Reply(output, request.Xid, zxid, request.Code);
                break;
            case OperationKind.Read:
                code = AnswerRead(session, request.Xid, request.Op, body);
                break;
            case OperationKind.Ping:
                WireFrames.Reply(output, WireFrames.PingXid, zxid, CoordErrorCode.Ok);
                break;
            case OperationKind.Watch:
                code = AnswerWatchOperation(session, request, body);
                break;
            case OperationKind.Write:
                // The end of a local session is the only write that is answered without the log.
                WireFrames.Reply(output, request.Xid, zxid, CoordErrorCode.Ok);
                local.SayGoodbye(session);
                return code;
            case OperationKind.Sync when request.Op == OpCode.LinearizableRead:
                var reader = new JuteReader(body);
                code = AnswerRead(session, request.Xid, (OpCode)reader.ReadInt(), reader.Rest);
                break;
            case OperationKind.Sync:
                code = AnswerSync(output, request, body);
                break;
            case OperationKind.Auth:
                code = AnswerAuth(session, request.Xid, output, body);
                break;
            case OperationKind.Sasl:
                code = AnswerSasl(session, request.Xid, output, body);
                break;
            case OperationKind.Steer when request.Op == OpCode.EndSession:
                code = AnswerEndSession(session, body);
                WireFrames.Reply(output, request.Xid, zxid, code);
                break;
            case OperationKind.Steer when request.Op == OpCode.DisconnectGrace:
                code = DisconnectGraces.Set(session, body);
                WireFrames.Reply(output, request.Xid, zxid, code);
                break;
            case OperationKind.Steer:
                code = AnswerTransfer(session, request.Xid, output, body);
                break;
            default:
                WireFrames.Reply(output, request.Xid, -1, CoordErrorCode.Unimplemented);
                table.Close(session, $"it sent the unknown operation {(int)request.Op}");
                return CoordErrorCode.Unimplemented;
        }

        session.Connection.FlushAfterTurn();
        return code;
    }

    private CoordErrorCode AnswerRead(ClientSession session, int xid, OpCode op, ReadOnlySpan<byte> body)
    {
        JuteWriter output = session.Connection.Output;
        CoordStateMachine machine = tree.Machine;
        int start = WireFrames.BeginReply(output, xid, machine.LastApplied);
        CoordErrorCode code = machine.Read(op, body, session.Id, session.Identities, output);
        NoteRefusedWatch(session, code);
        WireFrames.EndReply(output, start, code);
        CloseIfUnwatched(session, op, code);
        return code;
    }

    private CoordErrorCode AnswerWatchOperation(
        ClientSession session, in PendingRequest request, ReadOnlySpan<byte> body)
    {
        lastResult.Reset();
        CoordErrorCode code = tree.Machine.WatchOperation(
            request.Op, body, session.Id, session.Identities, lastResult.Body, lastResult.Events);
        events.Send(WireFrames.NoZxid);
        NoteRefusedWatch(session, code);
        WireFrames.Reply(
            session.Connection.Output, request.Xid, tree.Machine.LastApplied, code, lastResult.Body.Written);
        return code;
    }

    private CoordErrorCode AnswerSync(JuteWriter output, in PendingRequest request, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        reader.ReadString();
        CoordErrorCode code = reader.Failed ? CoordErrorCode.MarshallingError : CoordErrorCode.Ok;
        WireFrames.Reply(output, request.Xid, tree.Machine.LastApplied, code, body[..reader.Position]);
        return code;
    }

    private CoordErrorCode AnswerAuth(ClientSession session, int xid, JuteWriter output, ReadOnlySpan<byte> body)
    {
        CoordErrorCode code = authenticator.Authenticate(session, body, out bool tooMany);
        scheduler.Spend(Cost.OfLogin(session.Identities.Encoded.Length));
        if (code == CoordErrorCode.MarshallingError)
        {
            // ZooKeeper closes the connection without an answer.
            table.Close(session, "its authentication request cannot be read");
            return code;
        }

        WireFrames.Reply(output, xid, 0, code);
        if (tooMany)
        {
            counters.RefusedIdentities++;
            table.Close(
                session,
                $"it authenticated as more than {CoordLimits.MaxIdentities} identities, or they are too long. "
                + $"Identities may take {CoordLimits.MaxIdentitiesBytes} bytes together, and one request's "
                + $"credentials {CoordLimits.MaxCredentialsBytes}. Give that client fewer or shorter ones",
                ClosingKind.Limit);
        }
        else if (code != CoordErrorCode.Ok)
        {
            counters.RefusedLogins++;
            table.Close(session, "authentication failed");
        }

        return code;
    }

    private CoordErrorCode AnswerSasl(ClientSession session, int xid, JuteWriter output, ReadOnlySpan<byte> body)
    {
        CoordErrorCode code = authenticator.Sasl(session, body, out SaslStep step);
        scheduler.Spend(Cost.OfLogin(session.Identities.Encoded.Length));
        if (code == CoordErrorCode.MarshallingError)
        {
            table.Close(session, "its SASL request cannot be read");
            return code;
        }

        WireFrames.SaslReply(output, xid, code, step.Token);
        if (code != CoordErrorCode.Ok)
        {
            counters.RefusedLogins++;
            table.Close(session, $"its SASL login failed: {step.Failure}", ClosingKind.Mismatch);
        }

        return code;
    }

    private CoordErrorCode AnswerEndSession(ClientSession session, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        long id = reader.ReadLong();
        return reader.Failed ? CoordErrorCode.MarshallingError
            : !admins.Include(session.Identities) ? CoordErrorCode.NoAuth
            : !tree.Machine.Sessions.TryGet(id, out Session? known) && !local.IsUpgrading(id)
                ? local.End(id) ? CoordErrorCode.Ok : CoordErrorCode.UnknownSession
            : session.IsReadOnly ? CoordErrorCode.NotReadOnly
            : (known is null ? local.End(id) : expiry.TryEnd(known)) ? CoordErrorCode.Ok : CoordErrorCode.ThrottledOp;
    }

    private CoordErrorCode AnswerTransfer(
        ClientSession session, int xid, JuteWriter output, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        int target = reader.ReadInt();
        CoordErrorCode code = reader.Failed ? CoordErrorCode.MarshallingError
            : !admins.Include(session.Identities) ? CoordErrorCode.NoAuth
            : CoordErrorCode.Ok;
        buffers.Body.Clear();
        if (code == CoordErrorCode.Ok)
        {
            buffers.Body.WriteInt((int)membership.HandOverTo(target));
            buffers.Body.WriteInt(raft.Leader.Value);
        }

        WireFrames.Reply(output, xid, tree.Machine.LastApplied, code, buffers.Body.Written);
        return code;
    }

    private JuteWriter BeginReply()
    {
        JuteWriter reply = _spareReply ?? new JuteWriter { LargeBuffers = options.LargeBuffers };
        _spareReply = null;
        // The header's values are known only at the end.
        WireFrames.BeginReply(reply, xid: 0, zxid: 0);
        return reply;
    }

    private static void SendMissed(ClientSession session, LongRead read)
    {
        foreach (WatchEvent e in read.Missed)
        {
            WireFrames.Event(session.Connection.Output, WireFrames.NoZxid, (int)e.Type, e.Path);
        }

        if (read.Missed.Count > 0)
        {
            // The read may pause for long, and no limit counts unused capacity.
            read.Missed.Clear();
            read.Missed.TrimExcess();
            session.Connection.FlushAfterTurn();
        }
    }

    private void AnswerLong(ClientSession session, in PendingRequest request, LongRead read)
    {
        if (read.IsTooLong)
        {
            counters.RefusedReplies++;
            session.Connection.Refused("the reply would be too long (Coord:MaxReplyBytes)");
        }

        NoteRefusedWatch(session, read.Code);
        JuteWriter output = session.Connection.Output;
        AnsweredRequest.Tell(options.Witness, session, request, request.Body.Span, read.Code);
        replies.Wrote(read.Reply.Length);
        WireFrames.Move(read.Reply, output, request.Xid, read.Zxid, read.Code);
        if (read.Changed is { } change)
        {
            WireFrames.Event(output, WireFrames.NoZxid, (int)change.Type, change.Path);
        }

        session.Connection.FlushAfterTurn();
        CloseIfUnwatched(session, request.Op, read.Code);
    }

    // No client looks at the answer to setWatches, and caches such as Curator's skip a read that fails with a code they
    // do not know. They would lack znodes and events without a word, but all of them notice a lost connection. Our SDK
    // knows the code, and waits for room.
    private void CloseIfUnwatched(ClientSession session, OpCode op, CoordErrorCode code)
    {
        if (code == CoordErrorCode.ThrottledOp
            && (op is OpCode.SetWatches or OpCode.SetWatches2 || session.Identities.Dialect != ClientDialect.Coord))
        {
            table.Close(
                session, "it needs more watches than are allowed (Coord:MaxWatchBytes, MaxWatches, MaxSessionWatches)",
                ClosingKind.Limit);
        }
    }

    private void NoteRefusedWatch(ClientSession session, CoordErrorCode code)
    {
        if (code == CoordErrorCode.ThrottledOp)
        {
            counters.RefusedWatches++;
            session.Connection.Refused("its session or this silo has no room for more watches");
        }
    }

    private void Fail(ClientSession session, OpCode op, Exception e)
    {
        counters.Faults++;
        table.Close(
            session, $"serving its operation {(int)op} failed with {e.GetType().Name}: {e.Message}",
            ClosingKind.Fault);
    }
}
