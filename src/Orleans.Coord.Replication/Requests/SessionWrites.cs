using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Clients' writes on their way into the log. Each write waits for all earlier entries. So the clients of this member
/// may have only a limited amount of work under way. A client that sends many large writes, or thousands of small ones,
/// waits, and the others pass it.
/// </summary>
internal sealed class SessionWrites(
    ReplicaCore core, ClientTable table, Proposals proposals, MembershipSteering membership,
    DivergenceWatch divergence, WriteCredits credits)
{
    // What a command has besides the request's body and the identities; a generous estimate.
    private const int CommandBytes = 128;

    // Each slash may count as 8 names, even without a name after it.
    private const int MostNamesPerByte = 8;

    // A write counts for at least this.
    private const int MinBytes = 256;

    // Each read that waits before a write counts for this. The replica must answer it before it applies the write.
    private const int BytesPerRead = 64;

    // A session that has nothing under way has extra room for a write of this size.
    private const int TinyBytes = 1024;

    // An idle session that sends no more than this at once is not part of a flood.
    private const int BurstBytes = 8 << 10;
    private const int BurstWrites = 32;

    // Pipelines get only this part of their room while their writes wait for each other.
    private const int CongestedPart = 4;

    // Each session may always keep this many bytes of results.
    private const int SmallResultBytes = 4096;

    // An administrator's remedy for a full disk may have this size. The longest path fits.
    private const int OperatorBytes = 2 * CoordLimits.MaxPathBytes;

    // Sessions whose next write counts as several znodes. Heavy writes have a line of their own, so nobody else waits
    // in it.
    private readonly WriteLine _line = new();
    private readonly WriteLine _heavyLine = new();

    // Sessions that have no write under way, and whose next one counts as one znode but is not tiny.
    private readonly WriteLine _smallLine = new();

    // One for the writes of one znode, and one for those of several. The leader paces the heavy ones.
    private readonly WriteAllowance _smallAllowance = new(core);
    private readonly WriteAllowance _allowance = new(core);

    private readonly long _maxResultBytes =
        core.Options.Memory.Fit(core.Options.EntryLimits?.ResultBytes ?? CoordLimits.MaxResultBytes);

    /// <summary>Whether all writes are refused, because the members' trees differ.</summary>
    public bool AreStopped => divergence.WritesStopped is not null;

    /// <summary>The lines in which sessions wait, the one for the lightest writes first.</summary>
    public WriteLine[] Lines => field ??= [_smallLine, _line, _heavyLine, credits.Line];

    private bool AreResultsFull => core.Machine.Sessions.ResultBytes / 2 >= _maxResultBytes
        && !(Plants.Built && core.Has(ReplicaFaults.KeepAllResults));

    private bool ArePipelinesHeld => core.IsPaused || (table.Writes.Delay.IsCongested && !core.WasPausedLately
        && table.Writes.PipelinedBytes >= Share(CoordLimits.MaxPendingWriteBytes) / CongestedPart);

    /// <summary>Notes that a session has sent this many bytes. None of its requests waits before them.</summary>
    public static void NoteBurst(ClientSession session, int bytes)
    {
        if (session.Pending.Count == 0)
        {
            session.NextWrite.BurstLeft = bytes <= BurstBytes ? BurstWrites : 0;
            session.NextWrite.CameAlone = true;
        }
    }

    /// <summary>
    /// Whether a write has to wait for others. The caller asks again in every turn. The write is weighed when it
    /// comes. One that has waited is weighed again, because the tree has changed meanwhile.
    /// </summary>
    public bool MustWaitItsTurn(ClientSession session, OpCode op, ReadOnlySpan<byte> body)
    {
        if (session.Pending.Count > 0 && IsRepeat(session, op, body))
        {
            // Its weight is that of the first answer, which is not known yet.
            return true;
        }

        if (op == OpCode.Numbered && session.PendingWrites > 0 && AreResultsFull)
        {
            // A whole pipeline would pass before its first result counts.
            return true;
        }

        // A write that was weighed may have a place in a line, where it would hold up others.
        ref int znodes = ref session.NextWrite.Znodes;
        if (znodes == 0 && !credits.TryBorrow(session, op, body))
        {
            return true;
        }

        if (session.Pending.Count == 0 && session.NextWrite.ReadsBefore.Count > 0)
        {
            // The write may have been heavy only because of the reads before it.
            (znodes, session.NextWrite.ReadsBefore) = (IsHeavy(znodes) ? 0 : znodes, default);
        }

        bool hasWaited = znodes > 0;
        znodes = hasWaited ? znodes : Weigh(session, op, body);
        bool mustWait = MustWait(session, znodes, body);
        if (!mustWait && hasWaited && !IsHeavy(znodes))
        {
            // It waits again only if it now belongs in another line.
            bool wasSmall = znodes == 1;
            znodes = Math.Max(znodes, Weigh(session, op, body));
            mustWait = (wasSmall ? znodes > 1 : IsHeavy(znodes)) && MustWait(session, znodes, body);
        }

        if (mustWait)
        {
            table.Writes.ForgetLost(core.Now.MonotonicMs);
        }

        // A repeat must not be refused, but it takes room in the log like a new write. It waits for the next snapshot
        // outside the lines, so that it holds up nobody.
        return mustWait || (op == OpCode.Numbered && core.Disks.Reach(DiskState.Spent)
            && core.Machine.HasRun(session.Id, body, out _));
    }

    private bool IsHeavy(int znodes) => znodes > core.Options.HeavyWriteZnodes;

    private bool MustWait(ClientSession session, int znodes, ReadOnlySpan<byte> body) =>
        MustBeAlone(session, znodes, body.Length)
        || (znodes == 1
            ? MustWaitForRoom(session, BytesOf(session, body))
            : !TryPassLine(session, znodes, BytesOf(session, body)));

    // Large reads that wait before a write count too. The replica must answer them before it applies the write.
    private int Weigh(ClientSession session, OpCode op, ReadOnlySpan<byte> body)
    {
        const int AnswerBytesPerZnode = 1024;

        // Two small reads count as one znode. So about 8,000 can wait, as they can before small writes.
        const int BytesPerZnode = 2 * BytesPerRead;
        long answers = session.NextWrite.ReadsBefore.Weight;
        if (op == OpCode.Numbered && core.Machine.HasRun(session.Id, body, out int bytes))
        {
            answers += bytes / AnswerBytesPerZnode;
        }

        long own = core.Machine.WeightOf(op, body, session.Identities.Encoded.Length);
        if (op == OpCode.CloseSession && WriteShape.WeighEnd(core.Machine, session.Id) is > 1 and int ephemerals)
        {
            own = ephemerals;
        }

        own += answers < ReadBudget.LargeReadWeight ? 0 : answers;
        return (int)Math.Min(int.MaxValue, own + (own > 1 ? BytesOfReads(session) / BytesPerZnode : 0));
    }

    private static bool IsRepeat(ClientSession session, OpCode op, ReadOnlySpan<byte> body) =>
        op == OpCode.Numbered && new JuteReader(body).ReadLong() <= session.NextWrite.RepeatsUpTo;

    // The leader lets other writes pass a large or heavy one. So a session has no other write under way meanwhile.
    private bool MustBeAlone(ClientSession session, int znodes, int bytes) => session.Pending.Count > 0
        && (MayBePassed(session, znodes, bytes)
            || (session.PendingWrites > 0
                && MayBePassed(session, session.Pending.Head.Znodes, session.Pending.Head.Length)));

    private bool MayBePassed(ClientSession session, int znodes, int bytes) =>
        IsHeavy(znodes) || bytes > core.Options.MaxEntryBytes - CommandBytes - session.Identities.Encoded.Length;

    private bool MustWaitForRoom(ClientSession session, int bytes)
    {
        if (session.PendingWrites > 0)
        {
            bool hasRoom = HasRoom(session, bytes);
            if (!hasRoom)
            {
                table.Writes.Delay.NoteFull();
            }

            return !(hasRoom && _smallAllowance.Allows(bytes, isAlone: false)) && !HasRoomForBurst(session, bytes);
        }

        bool isAllowed = _smallAllowance.Allows(bytes, isAlone: true);
        bool passes = isAllowed && HasRoomForTiny(bytes);
        return (!passes || _smallLine.Has(session))
            && !_smallLine.TryPass(session, bytes, passes || (isAllowed && HasRoom(session, bytes)));
    }

    // Sessions that send one write after the other have room of their own. The others cannot use it up.
    private bool HasRoom(ClientSession session, int bytes) => (session.PendingWrites == 0 || !ArePipelinesHeld)
        && table.Writes.Bytes + bytes <= Share(CoordLimits.MaxPendingWriteBytes) * (session.PendingWrites == 0 ? 2 : 1);

    // Ten thousand sessions could otherwise put 10 MB on a link at once. The smallest writes need no room.
    private bool HasRoomForTiny(int bytes) => bytes <= MinBytes
        || (bytes <= TinyBytes && table.Writes.TinyBytes + bytes <= CoordLimits.MaxPendingWriteBytes);

    // Short bursts of tiny writes have their own room too. So they take none from larger writes.
    private bool HasRoomForBurst(ClientSession session, int bytes) =>
        session.NextWrite.BurstLeft > 0 && bytes <= TinyBytes && !core.IsPaused
        && table.Writes.BurstBytes + bytes <= Share(CoordLimits.MaxPendingWriteBytes);

    // The writes of all members wait for each other. After a pause, clients begin with few writes, so that the member
    // that asked for it does not fall behind again.
    private long Share(long limit) => core.IsAlone ? limit : limit / (core.WasPausedLately ? 32 : 2);

    private bool TryPassLine(ClientSession session, int znodes, int bytes)
    {
        if (IsHeavy(znodes))
        {
            // Their weights are rough, so all count the same.
            return _heavyLine.TryPass(session, weight: 1, hasRoom: table.Writes.Heavy == 0);
        }

        long most = core.IsPaused ? 0 : Share(core.Options.HeavyWriteZnodes);
        bool hasRoom = table.Writes.Znodes == 0 || table.Writes.Znodes + znodes <= most;
        return _line.TryPass(
            session, znodes, hasRoom && _allowance.Allows(TokensOf(znodes, bytes), session.PendingWrites == 0));
    }

    private static int TokensOf(int znodes, int bytes) => Math.Max(bytes, znodes * WriteAllowance.BytesPerZnode);

    // The identities go into the log with each write.
    private static int BytesOf(ClientSession session, ReadOnlySpan<byte> body) =>
        Math.Max(MinBytes, session.Identities.Encoded.Length + body.Length + BytesOfReads(session));

    // Some of the reads may have been answered meanwhile. Large ones add to the write's weight. The others count for a
    // sixteenth of their replies, so that all such replies together fit into a small silo.
    private static int BytesOfReads(ClientSession session)
    {
        const int BytesPerWeight = 256;
        long weight = Math.Min(session.NextWrite.ReadsBefore.Weight, session.Pending.ReadWeight);
        return (BytesPerRead * (int)Math.Min(session.NextWrite.ReadsBefore.Count, session.Pending.Count))
            + (weight < ReadBudget.LargeReadWeight ? (int)weight * BytesPerWeight : 0);
    }

    /// <summary>Proposes a session's next write. Returns false if there is no room.</summary>
    public bool TryPropose(ClientSession session, ref PendingRequest request, ReadOnlySpan<byte> body)
    {
        if (session.Identities.Encoded.Length + body.Length + CommandBytes > CoordLimits.MaxCommandBytes
            || (request.Op == OpCode.Reconfig && ReconfigRequest.NamesTooMany(body))
            || (body.Length > CoordLimits.MaxWriteNames / MostNamesPerByte
                && WriteShape.Measure(request.Op, body).Names > CoordLimits.MaxWriteNames))
        {
            core.Counters.RefusedCommands++;
            session.Connection.Refused(
                "its write is too large for the log, or names too many members or znodes (MaxCommandBytes, "
                + "MaxWriteNames); it must send smaller writes");
            return Refuse(session, ref request, CoordErrorCode.BadArguments);
        }

        // Older levels apply lists of any size. Each member would run out of memory, and again at each restart.
        if (core.Machine.FeatureLevel < FeatureLevels.Lists
            && WriteShape.ListBytes(request.Op, body, session.Identities.Encoded.Length) > CoordLimits.MaxWriteAclBytes
            && !(request.Op == OpCode.Numbered && core.Machine.HasRun(session.Id, body, out _)))
        {
            core.Counters.RefusedCommands++;
            session.Connection.Refused("its write has too many bytes of access control lists (MaxWriteAclBytes)");
            return Refuse(session, ref request, CoordErrorCode.BadArguments);
        }

        if (request.Op == OpCode.Reconfig && core.IsAlone && !core.Machine.Ensemble.IsEmpty)
        {
            // Its data has a list of members from earlier, but it has no links.
            return Refuse(session, ref request, CoordErrorCode.Unimplemented);
        }

        long position = session.LastPosition + 1;
        request.Znodes = session.NextWrite.Znodes > 1 ? session.NextWrite.Znodes : 0;
        request.IsHeavy = IsHeavy(request.Znodes);
        if (!TryProposeAt(session, position, request))
        {
            return false;
        }

        request.Frames.HasWrites = true;
        request.Ticket = (ulong)position;
        session.LastPosition = position;
        if (request.Op == OpCode.Numbered)
        {
            session.NextWrite.RepeatsUpTo = Math.Max(session.NextWrite.RepeatsUpTo, new JuteReader(body).ReadLong());
        }

        int bytes = BytesOf(session, body);
        bool isSmall = session.NextWrite.Znodes == 1;
        (isSmall ? _smallAllowance : _allowance).Spend(request.IsHeavy ? 0 : TokensOf(request.Znodes, bytes));
        bool hasRoom = isSmall && HasRoom(session, bytes);
        request.IsInBurst = isSmall && !hasRoom && HasRoomForBurst(session, bytes);
        request.IsTiny = isSmall && !hasRoom && !request.IsInBurst && bytes > MinBytes;
        request.IsPipelined = session.PendingWrites > 0;
        request.Bytes = hasRoom || request.IsInBurst || request.IsTiny ? bytes : 0;
        (session.NextWrite.Znodes, session.NextWrite.ReadsBefore) = (0, default);
        session.NextWrite.BurstLeft = Math.Max(0, session.NextWrite.BurstLeft - 1);
        session.NextWrite.CameAlone = false;
        return true;
    }

    private static bool Refuse(ClientSession session, ref PendingRequest request, CoordErrorCode code)
    {
        (request.Kind, request.Code, session.NextWrite.Znodes) = (PendingKind.Local, code, 0);
        return true;
    }

    /// <summary>Proposes a write at its position in the session, for the first time or again.</summary>
    public bool TryProposeAt(ClientSession session, long position, in PendingRequest request)
    {
        ReadOnlySpan<byte> body = request.Body.Span;
        CommandOptions options =
            (core.Options.ExtendedTypes ? CommandOptions.ExtendedTypesAllowed : CommandOptions.None)
            | (core.Options.EnforceQuota ? CommandOptions.EnforceQuota : CommandOptions.None)
            | (request.IsHeavy ? CommandOptions.Heavy : CommandOptions.None);
        if (request.Op == OpCode.Reconfig && core.Options.ReconfigEnabled)
        {
            options |= CommandOptions.ReconfigAllowed;
            options |= core.Leads ? membership.LeadersView(body, session.Identities.Encoded) : CommandOptions.None;
        }

        // The end of a session needs no rights. It passes even on a full disk, so its entry must be small.
        ReadOnlySpan<byte> identities = request.Op == OpCode.CloseSession ? default : session.Identities.Encoded;
        bool isLarge = proposals.GoesInParts(body.Length);
        core.Command.Clear();
        CommandCodec.WriteRequest(
            core.Command, options, core.StampMs, session.Id, session.Generation, position, request.Op, identities,
            isLarge ? default : body);
        if (!isLarge)
        {
            return proposals.TrySubmit(core.Command.Written);
        }

        var command = LargeBytes.Of(core.Command.Written.ToArray(), request);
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
        bool isFull = core.Disks.Reach(DiskState.Low) || core.IsTreeFull;
        if (AreStopped || (isFull && !MayPassFull(session, request.Op, body)))
        {
            core.Counters.RefusedWrites += isFull ? 1 : 0;
            request.Code = CoordErrorCode.SystemError;
        }
        else if (request.Op == OpCode.Numbered && HasNoRoomForResult(session, body))
        {
            core.Counters.RefusedWrites++;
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
        SessionTable sessions = core.Machine.Sessions;
        if (sessions.ResultBytes < _maxResultBytes || core.Machine.HasRun(session.Id, body, out _))
        {
            return false;
        }

        var reader = new JuteReader(body);
        long lowest = WrappedRequest.Read(OpCode.Numbered, ref reader).LowestUnanswered;
        long own = sessions.ResultBytesOf(session.Id, lowest);
        return (core.Options.Memory.IsSmall && own * sessions.Count > _maxResultBytes)
            || (AreResultsFull && WriteShape.Measure(OpCode.Numbered, body).AnswerBytes > SmallResultBytes - own);
    }

    // Deletes and the ends of sessions free space, and a reconfig can replace a full member. A setACL can allow a
    // delete, or keep a client out. A write that has already run must not be reported as refused.
    private bool MayPassFull(ClientSession session, OpCode op, ReadOnlySpan<byte> body)
    {
        if (op == OpCode.CloseSession || (op == OpCode.Numbered && core.Machine.HasRun(session.Id, body, out _)))
        {
            return true;
        }

        // Other clients must not be able to use up the room that the operator needs.
        bool isOperator = body.Length <= OperatorBytes && core.IsAdministrator(session.Identities);
        bool helps = WriteShape.FreesRoom(op, body) || op == OpCode.Reconfig
            || (WriteShape.SetsList(op, body, out bool isOpen) && (isOpen || isOperator));
        return helps && core.Disks.HasRoomForDelete(isOperator)
            && (op != OpCode.Numbered || core.Disks.HasRoomForResult(isOperator));
    }
}
