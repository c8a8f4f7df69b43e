using System.Security.Cryptography;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Gives a connection its session: a new one, or the one that its client had before.</summary>
internal sealed class Attaching(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    ReplicaCounters counters, Tickets tickets, WriteBuffers buffers, ApplyResult lastResult, ClientTable table,
    LocalSessions local, SessionExpiry expiry, Proposals proposals, RequestServer server, Heartbeats heartbeats,
    Authenticator authenticator, SessionLimit limit)
{
    private readonly ClientsAhead _ahead = new(raft, tree, clock);

    /// <summary>Why an older connection of a session is closed.</summary>
    public const string MovedReason = "the session has moved to another connection";

    private const int AttachMs = 2000;
    private const int SlowLogMs = 8000;

    // The requests from before this time are lost, unless the log has them up to this entry.
    private (long OverdueMs, long Index) _awaited = (long.MinValue, 0);

    // The term of the last known leader. That leader has the requests of the connections that are attaching.
    private Term _attachingTerm;

    // The link to the leader broke, and everything on its way to the leader is lost.
    private bool _lostOnWay;

    /// <summary>The link to the leader broke, and everything on its way to the leader is lost.</summary>
    public void LostOnWay() => _lostOnWay = true;

    /// <summary>A client's first frame arrived.</summary>
    public void Connect(IClientConnection connection, ConnectRequest request)
    {
        if (!status.CanServe && !(status.IsReadOnly && request.CanBeReadOnly))
        {
            connection.Close(
                status.IsReadOnly
                    ? "this member has no leader at the moment, so it serves only read-only clients"
                    : "this member has no leader at the moment, so it serves no clients");
            return;
        }

        if (options.LocalSessions && status.Leader == ReplicaId.None && !status.IsReadOnly
            && !tree.Machine.Sessions.TryGet(request.SessionId, out _))
        {
            // Other sessions need an entry in the log, which proves a quorum. A local one would be promised writes.
            connection.Close("this member has no leader at the moment, so it grants no session that can write");
            return;
        }

        if (request.LastZxidSeen > tree.Machine.LastApplied)
        {
            // ZooKeeper closes without an answer too. Clients take that as "try another server".
            _ahead.TurnAway(connection, request.LastZxidSeen);
            return;
        }

        if (request.SessionId == 0 && !local.TakesNew && limit.Refuse(connection) is { } refusal)
        {
            connection.Close(refusal, ClosingKind.Limit);
            return;
        }

        var session = new ClientSession(connection, request, authenticator.IdentitiesOf(connection));
        connection.Attachment = session;
        if (tree.Machine.Sessions.TryGet(request.SessionId, out Tree.Session? known)
            && !known.HasPassword(request.Password.Span))
        {
            // A session's password never changes, so the log need not be asked.
            session.Id = request.SessionId;
            TurnAway(session);
            return;
        }

        if (request.SessionId != 0 && options.Gaps.Any(gap => gap.Contains(request.LastZxidSeen)))
        {
            // Its client may hold a lock that the tree lacks, or may have released one that the tree still has. The
            // session's znodes go when its time-out has passed, as if the client had crashed.
            TurnAway(
                session, $"session 0x{request.SessionId:x} has seen zxid 0x{request.LastZxidSeen:x}, a write that the "
                + "store has lost. The client is told that its session has expired, and must open a new one",
                ClosingKind.Mismatch);
            return;
        }

        switch (local.TryAttach(session))
        {
            case LocalAttach.Attached:
                Welcome(session, options.TimeoutOf(request));
                break;
            case LocalAttach.Unknown when local.MayLiveElsewhere(session):
                connection.Attachment = null;
                connection.Close("only a quorum can tell whether this session lives");
                break;
            case LocalAttach.Unknown:
                TurnAway(session);
                break;
            case LocalAttach.AskLog when limit.RefuseEntry(connection, known) is { } reason:
                connection.Attachment = null;
                connection.Close(reason, ClosingKind.Limit);
                break;
            case LocalAttach.AskLog when !ProposeAttach(session):
                connection.Attachment = null;
                connection.Close("the log accepts no more writes at the moment");
                break;
        }
    }

    /// <summary>An entry that creates or attaches a session was applied.</summary>
    public void AfterAttach(in Command command)
    {
        if (lastResult.Code == CoordErrorCode.Ok && raft.Leads())
        {
            expiry.Leases.Grant(command.SessionId, lastResult.Generation, lastResult.TimeoutMs, clock.Now.MonotonicMs);
        }

        bool isOurs = table.Attaching.Remove(command.Ticket, out ClientSession? session);
        if (isOurs && session!.State == SessionState.Dead)
        {
            isOurs = false;
            if (lastResult.Code == CoordErrorCode.Ok)
            {
                table.NoteLeft(command.SessionId, lastResult.Generation);
            }
        }

        table.TryGet(command.SessionId, out ClientSession? older);
        bool isUpgrade = command.Kind == CommandKind.CreateSession && older is { IsLocal: true }
            && local.IsUpgrading(older.Id);
        if (isUpgrade)
        {
            local.AfterUpgrade(older!);
        }
        else if (lastResult.Code == CoordErrorCode.Ok && older is not null)
        {
            table.Close(older, MovedReason);
        }

        if (command.Kind == CommandKind.CreateSession && lastResult.Code == CoordErrorCode.Ok)
        {
            // This must happen even if the client is gone. Otherwise it could create the session again after its end.
            local.Forget(command.SessionId);
            table.NoteIdInUse(command.SessionId);
        }

        if (isOurs && session != older)
        {
            Finish(session!, command, isUpgrade);
        }
        else if (older is { IsLocal: true } && LocalSessions.IsProbe(command))
        {
            local.TryCreateAgain(older, command.Ticket);
        }
    }

    /// <summary>
    /// There is another leader, or none. A leader that was only late still has everything that it was sent. A new one
    /// may have none of it.
    /// </summary>
    public void LeaderChanged(SoftState state)
    {
        bool isLost = state.Leader == ReplicaId.None && status.Leader != options.Id;
        if (isLost)
        {
            return;
        }

        if (status.Leader == options.Id || state.Term != _attachingTerm || _lostOnWay)
        {
            Drop();
        }

        _attachingTerm = state.Leader == ReplicaId.None ? default : state.Term;
        _lostOnWay = false;
    }

    /// <summary>
    /// Closes the connections that are attaching, and their clients try again. This member does not repeat their
    /// requests, because that could raise a generation twice. A local session's first write also waits here. That
    /// session stays open, and its request is repeated.
    /// </summary>
    public void Drop()
    {
        foreach (ClientSession session in table.Attaching.Values.ToArray())
        {
            session.AttachingSinceMs = null;
            if (session.State != SessionState.Live)
            {
                table.Close(session, "the leader was lost while the session was being attached");
            }
        }

        table.Attaching.Clear();
    }

    /// <summary>
    /// Closes connections that have waited too long. With slow disks, their entries may be in the log already, and
    /// another attempt would take as long. So this first waits until that log is applied.
    /// </summary>
    public void DropStuck()
    {
        long overdueMs = clock.Now.MonotonicMs - AttachMs - heartbeats.RoundTripMs;
        long? oldestMs = table.Attaching.Values.Min(static session => session.AttachingSinceMs);
        if (oldestMs is null || oldestMs >= overdueMs)
        {
            return;
        }

        _awaited = oldestMs < _awaited.OverdueMs ? _awaited : (overdueMs, raft.Log.LastIndex.Value);
        if (tree.Machine.LastApplied >= _awaited.Index || oldestMs < overdueMs - SlowLogMs)
        {
            Drop();
        }
    }

    private void Finish(ClientSession session, in Command command, bool isUpgrade)
    {
        bool isProbe = LocalSessions.IsProbe(command);
        if (isProbe && local.TryCreateAgain(session, command.Ticket))
        {
            return;
        }

        if (isProbe || isUpgrade
            || (lastResult.Code == CoordErrorCode.NodeExists && command.Kind == CommandKind.CreateSession))
        {
            // Either another proposal has already made the local session known. Or the id is in use, because the clock
            // was set back or stood still during a restart. Then the session takes the next id.
            table.PassId(command.SessionId);
            if (!ProposeAttach(session))
            {
                table.Close(session, "the log accepts no more writes at the moment");
            }

            return;
        }

        if (lastResult.Code != CoordErrorCode.Ok)
        {
            TurnAway(session);
            return;
        }

        session.Generation = lastResult.Generation;
        Welcome(session, lastResult.TimeoutMs);
    }

    private bool ProposeAttach(ClientSession session)
    {
        ConnectRequest request = session.Request;
        int timeout = options.TimeoutOf(request);
        ulong ticket = tickets.Next();
        session.AttachingSinceMs = clock.Now.MonotonicMs;
        buffers.Command.Clear();
        bool isNew = request.SessionId == 0;
        session.Id = isNew ? table.TakeId() : request.SessionId;
        session.Password = isNew ? table.PasswordOf(session.Id) : request.Password;
        if (!isNew && local.IsStillLocal(session))
        {
            table.UnloggedLeases.Touch(session.Id, clock.Now.MonotonicMs);
            return local.TryProbe(session);
        }

        if (isNew)
        {
            CommandCodec.WriteCreateSession(
                buffers.Command, clock.StampMs, session.Id, ticket, SHA256.HashData(session.Password.Span), timeout);
        }
        else
        {
            CommandCodec.WriteAttachSession(
                buffers.Command, clock.StampMs, session.Id, ticket, SHA256.HashData(session.Password.Span), timeout);
        }

        if (!proposals.TrySubmit(buffers.Command.Written))
        {
            return false;
        }

        table.Attaching.Add(ticket, session);
        return true;
    }

    private void Welcome(ClientSession session, int timeoutMs)
    {
        session.State = SessionState.Live;
        table.Add(session);
        table.NoteOrigin(session);
        WireFrames.Welcome(
            session.Connection.Output, timeoutMs, session.Id, session.Password.Span,
            session.Request.HasReadOnlyByte ? session.IsReadOnly : null);
        session.Connection.FlushAfterTurn();
        server.Attached(session);
    }

    private void TurnAway(ClientSession session) => TurnAway(
        session, $"session 0x{session.Id:x} is not known here, or the password is wrong", ClosingKind.Ordinary);

    private void TurnAway(ClientSession session, string reason, ClosingKind kind)
    {
        counters.RefusedAttaches++;
        WireFrames.Welcome(
            session.Connection.Output, 0, 0, new byte[CoordLimits.PasswordBytes],
            session.Request.HasReadOnlyByte ? status.IsReadOnly : null);
        table.Close(session, reason, kind);
    }
}
