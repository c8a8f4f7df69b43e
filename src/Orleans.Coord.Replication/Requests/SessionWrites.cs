using System.Text;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Clients' writes on their way into the log: when one must wait, is refused, or is proposed.</summary>
internal sealed class SessionWrites(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    ReplicaCounters counters, WriteBuffers buffers, Administrators admins, PeerDisks disks, WriteWindow window,
    Proposals proposals, MembershipSteering membership, DivergenceWatch divergence, Reaping reaping)
{
    // What a command has besides the request's body and the identities; a generous estimate.
    private const int CommandBytes = 128;

    // Each slash may count as 8 names, even without a name after it.
    private const int MostNamesPerByte = 8;

    // The replies to the reads between a session's writes under way may be expected to have this size together.
    private const int MostBytesBetweenWrites = 1 << 20;

    // Each session may always keep this many bytes of results.
    private const int SmallResultBytes = 4096;

    // An administrator's remedy for a full disk may have this size. The longest path fits.
    private const int OperatorBytes = 2 * CoordLimits.MaxPathBytes;

    private readonly long _maxResultBytes =
        MaxResultBytes(options.Memory, options.EntryLimits?.ResultBytes ?? CoordLimits.MaxResultBytes);

    /// <summary>Whether all writes are refused, because the members' trees differ.</summary>
    public bool AreStopped => divergence.WritesStopped is not null;

    private bool AreResultsFull => tree.Machine.Sessions.ResultBytes / 2 >= _maxResultBytes
        && !(Plants.Built && options.Has(ReplicaFaults.KeepAllResults));

    /// <summary>The bytes of kept results above which sessions get shares. Twice as many may be kept.</summary>
    public static long MaxResultBytes(MemoryScale memory, long full = CoordLimits.MaxResultBytes) =>
        memory.Fit(full) / (memory.IsSmall ? 2 : 1);

    /// <summary>What a session's next write must wait for, before it may be refused or proposed.</summary>
    public Wait WaitOf(ClientSession session, OpCode op, ReadOnlySpan<byte> body)
    {
        if (session.Pending.Count > 0 && MustFollowAnswers(session, op, body))
        {
            return Wait.EarlierAnswer;
        }

        if (reaping.IsMakingRoom() && !MayPassFull(session, op, body))
        {
            return Wait.Log;
        }

        // A repeat must not be refused, but it takes room in the log like a new write. It waits for the next snapshot.
        return op == OpCode.Numbered && disks.Reach(DiskState.Spent)
            && tree.Machine.HasRun(session.Id, body, out _) ? Wait.Log : Wait.None;
    }

    private bool MustFollowAnswers(ClientSession session, OpCode op, ReadOnlySpan<byte> body) =>
        // Reads before a write must be answered before it is applied, and all later entries wait meanwhile. So they
        // must need no leader, and be known to be small.
        session.Barriers > 0 || session.PendingWrites == 0 || session.Pending.ReplyBytes > MostBytesBetweenWrites
        // The leader lets other writes pass one that goes in parts, so it must be its session's only one.
        || GoesInParts(session, body.Length) || GoesInParts(session, session.LargestWrite)
        // The size of a kept result counts only once its write is applied.
        || (op == OpCode.Numbered && (AreResultsFull || new JuteReader(body).ReadLong() <= session.LastNumber));

    private bool GoesInParts(ClientSession session, int bytes) =>
        bytes > options.MaxEntryBytes - CommandBytes - session.Identities.Encoded.Length;

    /// <summary>Counts a write that was just proposed in the window, and returns its cost.</summary>
    public long Enter(ClientSession session, ref PendingRequest request, ReadOnlySpan<byte> body)
    {
        int identityBytes = session.Identities.Encoded.Length;
        int znodes = request.Op == OpCode.CloseSession ? WriteShape.WeighEnd(tree.Machine, session.Id)
            : tree.Machine.WeightOf(request.Op, body, identityBytes);
        int repeatedBytes = 0;
        _ = request.Op == OpCode.Numbered && tree.Machine.HasRun(session.Id, body, out repeatedBytes);
        // The weight is a rough estimate. The static caps stop every write long before this one.
        long cost = Cost.OfWrite(identityBytes + body.Length, Math.Min(znodes, 4 * CoordLimits.MaxWriteZnodes))
            + repeatedBytes + (session.PendingWrites > 0 ? session.ReadsSinceWrite : 0);
        request.WindowShare = window.Enter(cost);
        session.LargestWrite = Math.Max(session.LargestWrite, body.Length);
        session.ReadsSinceWrite = 0;
        session.PendingWrites++;
        return cost;
    }

    /// <summary>A write that <see cref="Enter"/> has counted is applied.</summary>
    public void Leave(ClientSession session, in PendingRequest request)
    {
        window.Leave(request.WindowShare);
        session.LargestWrite = --session.PendingWrites == 0 ? 0 : session.LargestWrite;
    }

    /// <summary>Proposes a session's next write. Returns false if there is no room.</summary>
    public bool TryPropose(ClientSession session, ref PendingRequest request, ReadOnlySpan<byte> body)
    {
        if (session.Identities.Encoded.Length + body.Length + CommandBytes > CoordLimits.MaxCommandBytes
            || (request.Op == OpCode.Reconfig && ReconfigRequest.NamesTooMany(body))
            || (body.Length > CoordLimits.MaxWriteNames / MostNamesPerByte
                && WriteShape.Measure(request.Op, body).Names > CoordLimits.MaxWriteNames))
        {
            counters.RefusedCommands++;
            session.Connection.Refused(
                "its write is too large for the log, or names too many members or znodes (MaxCommandBytes, "
                + "MaxWriteNames); it must send smaller writes");
            return Refuse(ref request, CoordErrorCode.BadArguments);
        }

        if (request.Op == OpCode.Reconfig && status.IsAlone && !tree.Machine.Ensemble.IsEmpty)
        {
            // Its data has a list of members from earlier, but it has no links.
            return Refuse(ref request, CoordErrorCode.Unimplemented);
        }

        long position = session.LastPosition + 1;
        if (!TryProposeAt(session, position, request))
        {
            return false;
        }

        request.Frames.HasWrites = true;
        request.Ticket = (ulong)position;
        session.LastPosition = position;
        if (request.Op == OpCode.Numbered)
        {
            session.LastNumber = Math.Max(session.LastNumber, new JuteReader(body).ReadLong());
        }

        return true;
    }

    private static bool Refuse(ref PendingRequest request, CoordErrorCode code)
    {
        (request.Kind, request.Code) = (PendingKind.Local, code);
        return true;
    }

    /// <summary>Proposes a write at its position in the session, for the first time or again.</summary>
    public bool TryProposeAt(ClientSession session, long position, in PendingRequest request)
    {
        ReadOnlySpan<byte> body = request.Body.Span;
        // Any client may set a quota, so none may stop what the silos write to keep their cluster running.
        bool isOfCluster = request.Reserve is not (ReserveLevel.None or ReserveLevel.Keys)
            && session.Identities.Schemes.Contains("ensemble");
        CommandOptions flags =
            (options.ExtendedTypes ? CommandOptions.ExtendedTypesAllowed : CommandOptions.None)
            | (options.EnforceQuota && !isOfCluster ? CommandOptions.EnforceQuota : CommandOptions.None);
        if (request.Op == OpCode.Reconfig && !membership.WouldGrowLoneMember(body)
            && (options.ReconfigEnabled || session.Identities.Schemes.Contains("ensemble")))
        {
            if (membership.IsTooEarlyToJudge)
            {
                return false;
            }

            flags |= CommandOptions.ReconfigAllowed;
            flags |= raft.Leads() ? membership.LeadersView(body, session.Identities.Encoded) : CommandOptions.None;
        }

        // The end of a session needs no rights. It passes even on a full disk, so its entry must be small.
        ReadOnlySpan<byte> identities = request.Op == OpCode.CloseSession ? default : session.Identities.Encoded;
        bool isLarge = proposals.GoesInParts(body.Length);
        buffers.Command.Clear();
        CommandCodec.WriteRequest(
            buffers.Command, flags, clock.StampMs, session.Id, session.Generation, position, request.Op, identities,
            isLarge ? default : body);
        if (!isLarge)
        {
            return proposals.TrySubmit(buffers.Command.Written);
        }

        var command = LargeBytes.Of(buffers.Command.Written.ToArray(), request);
        if (proposals.TrySubmit(command))
        {
            return true;
        }

        command.Release();
        return false;
    }

    /// <summary>
    /// Refuses a write while no state can be trusted, or there is no room on the disk or in memory. Returns whether it
    /// was refused.
    /// </summary>
    public bool TryRefuse(ClientSession session, ref PendingRequest request, ReadOnlySpan<byte> body)
    {
        bool isFull = disks.Reach(DiskState.Low) || disks.IsTreeFull
            || (request.Reserve == ReserveLevel.Keys && disks.IsTreeFullForKeys);
        if (AreStopped || (isFull && !MayPassFull(session, request.Op, body) && !MayUseReserve(session, request)))
        {
            counters.RefusedWrites += isFull ? 1 : 0;
            request.Code = CoordErrorCode.SystemError;
        }
        else if (request.Op == OpCode.Numbered && HasNoRoomForResult(session, body))
        {
            counters.RefusedWrites++;
            session.Connection.Refused("the kept results of numbered writes take too much memory (MaxResultBytes)");
            request.Code = CoordErrorCode.ThrottledOp;
        }
        else
        {
            return false;
        }

        request.Kind = PendingKind.Local;
        return true;
    }

    // The log keeps a session's first result whatever its size, and a client can open thousands of sessions.
    // The log also enforces equal shares, but only at the full limit. A member with little memory must do so sooner.
    // Equal shares alone bound nothing, because earlier sessions keep their larger ones.
    private bool HasNoRoomForResult(ClientSession session, ReadOnlySpan<byte> body)
    {
        SessionTable sessions = tree.Machine.Sessions;
        if (sessions.ResultBytes < _maxResultBytes || tree.Machine.HasRun(session.Id, body, out _))
        {
            return false;
        }

        var reader = new JuteReader(body);
        long lowest = WrappedRequest.Read(OpCode.Numbered, ref reader).LowestUnanswered;
        long own = sessions.ResultBytesOf(session.Id, lowest);
        return (options.Memory.IsSmall && own * sessions.Count > _maxResultBytes)
            || (AreResultsFull && WriteShape.Measure(OpCode.Numbered, body).AnswerBytes > SmallResultBytes - own);
    }

    // Deletes and the ends of sessions free space, and a reconfig can replace a full member. A setACL can allow a
    // delete, or keep a client out. A write that has already run must not be reported as refused.
    private bool MayPassFull(ClientSession session, OpCode op, ReadOnlySpan<byte> body)
    {
        if (op == OpCode.CloseSession || (op == OpCode.Numbered && tree.Machine.HasRun(session.Id, body, out _)))
        {
            return true;
        }

        // Other clients must not be able to use up the room that the operator needs.
        bool isOperator = body.Length <= OperatorBytes && admins.Include(session.Identities);
        bool helps = WriteShape.FreesRoom(op, body) || op == OpCode.Reconfig || AsksPlanner(op, body)
            || (WriteShape.SetsList(op, body, out bool isOpen) && (isOpen || isOperator));
        return helps && disks.HasRoomForDelete(isOperator)
            && (op != OpCode.Numbered || disks.HasRoomForResult(isOperator));
    }

    // A cluster that keeps its membership in this tree must not be locked out by those who fill it.
    private bool MayUseReserve(ClientSession session, in PendingRequest request)
    {
        if (request.Reserve is ReserveLevel.None or ReserveLevel.Keys)
        {
            return false;
        }

        bool isAdministrator = admins.Include(session.Identities);
        return (isAdministrator || session.Connection.IsOfSilo) && disks.HasReserve(request.Reserve, isAdministrator)
            && (request.Op != OpCode.Numbered || disks.HasRoomForResult(isAdministrator: true));
    }

    // Deleting or moving a namespace frees space. Its request is one of two small znodes, and ends with its session.
    private static bool AsksPlanner(OpCode op, ReadOnlySpan<byte> body)
    {
        const int Ephemeral = 1;
        var reader = new JuteReader(body);
        op = op == OpCode.Numbered ? WrappedRequest.Read(op, ref reader).Op : op;
        if (op is not (OpCode.Create or OpCode.Create2) || body.Length > OperatorBytes)
        {
            return false;
        }

        var create = CreateRequest.Read(op, ref reader);
        return !reader.Failed && create.Flags == Ephemeral
            && (Ascii.Equals(create.Path, GridZnodes.Request) || Ascii.Equals(create.Path, GridZnodes.LocalRequest));
    }
}
