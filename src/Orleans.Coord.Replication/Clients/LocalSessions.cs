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
internal sealed class LocalSessions(ReplicaCore core, ClientTable table, Proposals proposals, SessionLimit limit)
{
    private readonly List<(long SessionId, int Generation)> _expired = [];

    /// <summary>Milliseconds until a local session expires, negative once it has; null if there is none.</summary>
    public long? Remaining(long sessionId) => table.UnloggedLeases.Remaining(sessionId, core.Now.MonotonicMs);

    /// <summary>
    /// The sessions that only this member knows, each with its time-out and the time left, in milliseconds. Do not keep
    /// the list.
    /// </summary>
    public IEnumerable<(long SessionId, int TimeoutMs, long RemainingMs)> All =>
        table.UnloggedLeases.All(core.Now.MonotonicMs)
            .Where(lease => !core.Machine.Sessions.TryGet(lease.SessionId, out _));

    /// <summary>Whether more sessions may have expired than the last tick has ended.</summary>
    public bool IsBehind => _expired.Count == SessionExpiry.ExpiriesPerTick;

    /// <summary>Whether an entry that creates a session makes a local one known to all.</summary>
    public bool IsUpgrading(long sessionId) => table.Upgrading.Contains(sessionId);

    /// <summary>Forgets all of them, because their clients are gone or known to all.</summary>
    public void Clear()
    {
        table.UnloggedLeases.Clear();
        table.Upgrading.Clear();
    }

    /// <summary>Ends all of them, including those whose upgrade is still on its way to the log.</summary>
    public void EndAll()
    {
        foreach (long sessionId in table.Upgrading.Order())
        {
            core.Command.Clear();
            CommandCodec.WriteExpireSession(core.Command, core.StampMs, sessionId, generation: 1);
            proposals.TrySubmit(core.Command.Written);
        }

        Clear();
    }

    /// <summary>A snapshot has replaced the entries after an index, so this member never saw them.</summary>
    public void SkippedAfter(long index)
    {
        // The skipped entries may have created and ended the upgrading sessions. Those must not be created again.
        Array.ForEach([.. table.Upgrading], Forget);
        table.NoteIdsInUse();
        if (core.Machine.ConfigZxid > index)
        {
            // A restore looks like a change of members here. It fires no watches, so all sessions must end.
            Clear();
        }
    }

    /// <summary>Accepts a session without the log, if that is allowed.</summary>
    public LocalAttach TryAttach(ClientSession session)
    {
        ConnectRequest request = session.Request;
        bool isNew = request.SessionId == 0;
        bool isLogged = core.Machine.Sessions.TryGet(request.SessionId, out Tree.Session? logged);
        session.IsLocal = isNew
            ? core.IsReadOnly || core.Options.LocalSessions
            : !isLogged && Remaining(request.SessionId) is not null
                && !table.Upgrading.Contains(request.SessionId);
        session.IsReadOnly = core.IsReadOnly;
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

        table.UnloggedLeases.Grant(session.Id, 0, core.TimeoutOf(request), core.Now.MonotonicMs);
        return LocalAttach.Attached;
    }

    /// <summary>Whether the log has no room for another session, so that this one cannot write.</summary>
    public bool IsRefused(ClientSession session)
    {
        if (table.Upgrading.Contains(session.Id)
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
        if (session.AttachingSinceMs is not null)
        {
            return;
        }

        ulong ticket = core.NextTicket();
        core.Command.Clear();
        CommandCodec.WriteCreateSession(
            core.Command, core.StampMs, session.Id, ticket, SHA256.HashData(session.Password.Span),
            core.TimeoutOf(session.Request));
        if (proposals.TrySubmit(core.Command.Written))
        {
            session.AttachingSinceMs = core.Now.MonotonicMs;
            table.Attaching.Add(ticket, session);
            table.Upgrading.Add(session.Id);
        }
    }

    /// <summary>Whether the proposal to make a session known to all members was lost on its way.</summary>
    public bool IsStillLocal(ClientSession session) =>
        table.Upgrading.Contains(session.Id) && !core.Machine.Sessions.TryGet(session.Id, out _)
        && CryptographicOperations.FixedTimeEquals(session.Password.Span, table.PasswordOf(session.Id));

    /// <summary>
    /// An entry that makes a local session known to all was applied. Its first write has waited for that.
    /// </summary>
    public void AfterUpgrade(ClientSession session)
    {
        if (core.Result.Code != CoordErrorCode.Ok)
        {
            table.Close(session, "its local session could not be made known to the other members");
            return;
        }

        session.IsLocal = false;
        session.Generation = core.Result.Generation;
        table.NoteOrigin(session);
    }

    /// <summary>Ends the sessions whose time is up.</summary>
    public void Expire()
    {
        _expired.Clear();
        table.UnloggedLeases.CollectExpired(core.Now.MonotonicMs, SessionExpiry.ExpiriesPerTick, _expired);
        foreach ((long id, _) in _expired)
        {
            Forget(id);
            if (table.TryGet(id, out ClientSession? session) && session.IsUnlogged)
            {
                table.Close(session, "the session has expired");
            }
        }
    }

    /// <summary>Ends a session at an operator's request. Returns false if it does not exist.</summary>
    public bool End(long sessionId)
    {
        if (Remaining(sessionId) is null)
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
}
