using System.Security.Cryptography;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>What became of a connecting session.</summary>
internal enum LocalAttach
{
    /// <summary>The session must go through the log.</summary>
    AskLog,

    /// <summary>The session does not exist, or the password is wrong.</summary>
    Unknown,

    /// <summary>It is served from now on.</summary>
    Attached,
}

/// <summary>
/// Sessions that are not in the log: local sessions, which only this member knows until their first write, and sessions
/// that may read while there is no quorum (ZooKeeper's localSessionsEnabled and readonlymode.enabled).
/// </summary>
internal sealed class LocalSessions(
    ReplicaOptions options, CurrentTree tree, ReplicaTime clock, ReplicaStatus status, Tickets tickets,
    WriteBuffers buffers, ApplyResult lastResult, ClientTable table, Proposals proposals, SessionLimit limit)
{
    private static readonly byte[] _noHash = new byte[SHA256.HashSizeInBytes];

    private readonly List<(long SessionId, int Generation)> _expired = [];

    /// <summary>Milliseconds until a local session expires, negative once it has; null if there is none.</summary>
    public long? Remaining(long sessionId) => table.UnloggedLeases.Remaining(sessionId, clock.Now.MonotonicMs);

    /// <summary>
    /// The sessions that only this member knows, each with its time-out and the time left, in milliseconds. Do not keep
    /// the list.
    /// </summary>
    public IEnumerable<(long SessionId, int TimeoutMs, long RemainingMs)> All =>
        table.UnloggedLeases.All(clock.Now.MonotonicMs)
            .Where(lease => !tree.Machine.Sessions.TryGet(lease.SessionId, out _));

    /// <summary>Whether more sessions may have expired than the last tick has ended.</summary>
    public bool IsBehind => _expired.Count == SessionExpiry.ExpiriesPerTick;

    /// <summary>Whether a new session would be a local one.</summary>
    public bool TakesNew => status.IsReadOnly || options.LocalSessions;

    /// <summary>Whether an entry that creates a session makes a local one known to all.</summary>
    public bool IsUpgrading(long sessionId) => table.Upgrading.ContainsKey(sessionId);

    /// <summary>Forgets all of them, because their clients are gone or known to all.</summary>
    public void Clear()
    {
        table.UnloggedLeases.Clear();
        table.Upgrading.Clear();
    }

    /// <summary>Ends all of them, including those whose upgrade is still on its way to the log.</summary>
    public void EndAll()
    {
        Array.ForEach([.. table.Upgrading.Keys.Order()], sessionId => TryEndInLog(sessionId));
        Clear();
    }

    /// <summary>A snapshot has replaced the entries after an index, so this member never saw them.</summary>
    public void SkippedAfter(long index)
    {
        // The skipped entries may have created and ended the upgrading sessions. Those must not be created again.
        Array.ForEach([.. table.Upgrading.Keys], Forget);
        table.NoteIdsInUse();
        if (tree.Machine.ConfigZxid > index)
        {
            // A restore looks like a change of members here. It fires no watches, so all sessions must end.
            Clear();
        }
    }

    /// <summary>
    /// Whether the majority may know a session that this member does not. It may have begun there while this member was
    /// cut off, or before this process started.
    /// </summary>
    public bool MayLiveElsewhere(ClientSession session)
    {
        bool beganHere = session.Id >>> 56 == options.Id.Value
            && CryptographicOperations.FixedTimeEquals(session.Password.Span, table.PasswordOf(session.Id));
        return IsUpgrading(session.Id) || !(session.IsLocal || beganHere);
    }

    /// <summary>Accepts a session without the log, if that is allowed.</summary>
    public LocalAttach TryAttach(ClientSession session)
    {
        ConnectRequest request = session.Request;
        bool isNew = request.SessionId == 0;
        bool isLogged = tree.Machine.Sessions.TryGet(request.SessionId, out Tree.Session? logged);
        session.IsLocal = isNew
            ? TakesNew
            : !isLogged && Remaining(request.SessionId) is not null
                && !IsUpgrading(request.SessionId);
        session.IsReadOnly = status.IsReadOnly;
        if (!session.IsUnlogged)
        {
            return LocalAttach.AskLog;
        }

        session.Id = isNew ? table.TakeLocalId() : request.SessionId;
        session.Password = isNew ? table.PasswordOf(session.Id) : request.Password;
        bool isKnown = isLogged
            ? logged!.HasPassword(session.Password.Span)
            : session.IsLocal
                && CryptographicOperations.FixedTimeEquals(session.Password.Span, table.PasswordOf(session.Id));
        if (!isKnown)
        {
            return LocalAttach.Unknown;
        }

        if (table.TryGet(session.Id, out ClientSession? older))
        {
            table.Close(older, Attaching.MovedReason);
        }

        table.UnloggedLeases.Grant(session.Id, 0, options.TimeoutOf(request), clock.Now.MonotonicMs);
        return LocalAttach.Attached;
    }

    /// <summary>Whether the log has no room for another session, so that this one cannot write.</summary>
    public bool IsRefused(ClientSession session)
    {
        // Without a leader, the write waits. It must not use up room each time that it is looked at.
        if (IsUpgrading(session.Id) || status.Leader == ReplicaId.None
            || (limit.Refuse(session.Connection) ?? limit.RefuseEntry(session.Connection, null)) is not { } reason)
        {
            return false;
        }

        session.Connection.Refused(reason);
        return true;
    }

    /// <summary>
    /// Makes a local session known to all members. Its first write needs that, because the log orders and counts a
    /// session's writes. If the leader is lost meanwhile, the request is repeated.
    /// </summary>
    public void Upgrade(ClientSession session)
    {
        if (session.AttachingSinceMs is null)
        {
            _ = IsUpgrading(session.Id) ? TryProbe(session) : TryCreate(session);
        }
    }

    /// <summary>
    /// Finds out whether the entry that creates a session was lost. It may only be late, and the session may have ended
    /// since. A second one would bring it back. So this member first waits for a probe: an attach that must fail,
    /// because no password has its hash. Returns false if nobody accepts it now.
    /// </summary>
    public bool TryProbe(ClientSession session)
    {
        ulong ticket = tickets.Next();
        buffers.Command.Clear();
        CommandCodec.WriteAttachSession(
            buffers.Command, clock.StampMs, session.Id, ticket, _noHash, options.TimeoutOf(session.Request));
        return TrySubmit(session, ticket);
    }

    /// <summary>Whether an entry comes from <see cref="TryProbe"/>.</summary>
    public static bool IsProbe(in Command command) => command.PasswordHash.SequenceEqual(_noHash);

    /// <summary>
    /// The probe with this ticket was applied. Proposes the session again if all earlier proposals are lost, and no
    /// later one is under way. Returns whether it did.
    /// </summary>
    public bool TryCreateAgain(ClientSession session, ulong ticket)
    {
        session.AttachingSinceMs = null;
        return IsStillLocal(session) && table.Upgrading[session.Id] < ticket && TryCreate(session);
    }

    /// <summary>Whether the proposal to make a session known to all members has not been applied.</summary>
    public bool IsStillLocal(ClientSession session) =>
        IsUpgrading(session.Id) && !tree.Machine.Sessions.TryGet(session.Id, out _)
        && CryptographicOperations.FixedTimeEquals(session.Password.Span, table.PasswordOf(session.Id));

    /// <summary>
    /// An entry that makes a local session known to all was applied. Its first write has waited for that.
    /// </summary>
    public void AfterUpgrade(ClientSession session)
    {
        if (lastResult.Code != CoordErrorCode.Ok)
        {
            table.Close(session, "its local session could not be made known to the other members");
            return;
        }

        session.IsLocal = false;
        session.Generation = lastResult.Generation;
        table.NoteOrigin(session);
    }

    /// <summary>Ends the sessions whose time is up.</summary>
    public void Expire()
    {
        _expired.Clear();
        table.UnloggedLeases.CollectExpired(clock.Now.MonotonicMs, SessionExpiry.ExpiriesPerTick, _expired);
        foreach ((long id, _) in _expired)
        {
            Forget(id);
            if (table.TryGet(id, out ClientSession? session) && session.IsUnlogged)
            {
                table.Close(session, "the session has expired");
            }
        }
    }

    /// <inheritdoc cref="Replica.EndSession"/>
    public bool End(long sessionId)
    {
        if (Remaining(sessionId) is null || (IsUpgrading(sessionId) && !TryEndInLog(sessionId)))
        {
            return false;
        }

        Forget(sessionId);
        if (table.TryGet(sessionId, out ClientSession? session))
        {
            table.Close(session, "an operator ended the session");
        }

        return true;
    }

    /// <summary>A client has ended its session.</summary>
    public void SayGoodbye(ClientSession session)
    {
        Forget(session.Id);
        table.Close(session, "the client ended its session");
    }

    /// <summary>A session has ended, or is known to all from now on.</summary>
    public void Forget(long sessionId)
    {
        table.UnloggedLeases.Remove(sessionId);
        table.Upgrading.Remove(sessionId);
    }

    private bool TryEndInLog(long sessionId)
    {
        buffers.Command.Clear();
        CommandCodec.WriteExpireSession(buffers.Command, clock.StampMs, sessionId, generation: 1);
        return proposals.TrySubmit(buffers.Command.Written);
    }

    private bool TryCreate(ClientSession session)
    {
        ulong ticket = tickets.Next();
        buffers.Command.Clear();
        CommandCodec.WriteCreateSession(
            buffers.Command, clock.StampMs, session.Id, ticket, SHA256.HashData(session.Password.Span),
            options.TimeoutOf(session.Request));
        if (!TrySubmit(session, ticket))
        {
            return false;
        }

        table.Upgrading[session.Id] = ticket;
        return true;
    }

    private bool TrySubmit(ClientSession session, ulong ticket)
    {
        if (!proposals.TrySubmit(buffers.Command.Written))
        {
            return false;
        }

        session.AttachingSinceMs = clock.Now.MonotonicMs;
        table.Attaching.Add(ticket, session);
        return true;
    }
}
