using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>The connections that have a session here or are about to get one, and the ids of new sessions.</summary>
internal sealed class ClientTable(
    ReplicaOptions options, CurrentTree tree, ReplicaTime clock, WriteWindow window, ReplyRoom replies)
{
    private const int CountAgainMs = 1000;

    private readonly Dictionary<long, ClientSession> _live = new(IdComparer.Instance);

    // Sessions that have lost their connections here, oldest first.
    private readonly Queue<(long SessionId, int Generation)> _left = [];

    // How many sessions here each origin has, and when they were counted.
    private readonly Dictionary<object, int> _sessionsFrom = [];
    private long _countedMs = -CountAgainMs;

    // Ids have ZooKeeper's shape: the member in the high byte, then the time, then a counter.
    private long _nextSessionId =
        ((long)options.Id.Value << 56) | (long)((ulong)(clock.Now.WallMs << 24) >> 8);

    /// <summary>Sessions that wait for an entry in the log, by the entry's ticket.</summary>
    public Dictionary<ulong, ClientSession> Attaching { get; } = [];

    /// <summary>
    /// Every session that is served without the leader's confirmation. Local ones stay one time-out longer than their
    /// connection.
    /// </summary>
    public SessionLeases UnloggedLeases { get; } = new(options.LeaseStepMs);

    /// <summary>
    /// Local sessions that were proposed to the log, and that all members may know by now. Only the log can say whether
    /// they live. Each has the ticket of the newest proposal that creates it.
    /// </summary>
    public Dictionary<long, ulong> Upgrading { get; } = new(IdComparer.Instance);

    /// <summary>Connections that have a session here.</summary>
    public int Count => _live.Count;

    /// <summary>These connections. Do not change the table while you enumerate them.</summary>
    public Dictionary<long, ClientSession>.ValueCollection Live => _live.Values;

    /// <summary>The connection of a session, if it is here.</summary>
    public bool TryGet(long sessionId, [NotNullWhen(true)] out ClientSession? session) =>
        _live.TryGetValue(sessionId, out session);

    /// <summary>Where a session's connection comes from; null if it is not here.</summary>
    public object? OriginOf(long sessionId) => _live.GetValueOrDefault(sessionId)?.Origin;

    /// <summary>Starts serving a session's connection.</summary>
    public void Add(ClientSession session) => _live[session.Id] = session;

    /// <summary>A session in the log counts for its client's first origin; see <see cref="TryCountIn"/>.</summary>
    public void NoteOrigin(ClientSession session)
    {
        if (tree.Machine.Sessions.TryGet(session.Id, out Tree.Session? known))
        {
            // Otherwise one address could create all sessions, and hand them to a second one.
            known.Origin ??= session.Origin;
        }
    }

    /// <summary>An id for a new session.</summary>
    public long TakeId() => _nextSessionId++;

    /// <summary>
    /// An id for a session that only this member will know. Even if the clock was set back, it must not be the id of a
    /// session that all members know.
    /// </summary>
    public long TakeLocalId()
    {
        while (tree.Machine.Sessions.TryGet(_nextSessionId, out _))
        {
            _nextSessionId++;
        }

        return _nextSessionId++;
    }

    /// <summary>New ids come after those of all sessions in the tree.</summary>
    public void NoteIdsInUse()
    {
        foreach (Tree.Session session in tree.Machine.Sessions.All)
        {
            NoteIdInUse(session.Id);
        }
    }

    /// <summary>A session has this id. If it is one of this member's ids, new ones come after it.</summary>
    public void NoteIdInUse(long sessionId)
    {
        if (sessionId >> 56 == _nextSessionId >> 56)
        {
            // Ids start from the clock, which may have gone back.
            PassId(sessionId);
        }
    }

    /// <summary>New sessions have ids after this one.</summary>
    public void PassId(long sessionId) => _nextSessionId = Math.Max(_nextSessionId, sessionId + 1);

    /// <summary>
    /// A session's password. Nobody can guess it without the secret, and it need not be stored before its hash is
    /// replicated.
    /// </summary>
    public byte[] PasswordOf(long sessionId)
    {
        Span<byte> id = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(id, sessionId);
        return HMACSHA256.HashData(options.PasswordSecret.Span, id)[..CoordLimits.PasswordBytes];
    }

    /// <summary>A session has lost its connection here.</summary>
    public void NoteLeft(long sessionId, int generation)
    {
        _left.Enqueue((sessionId, generation));
        if (_left.Count > options.MaxSessions)
        {
            _left.Dequeue();
        }
    }

    /// <summary>
    /// Of the sessions that have lost their connections here and own no ephemerals, the one that did so first. Null if
    /// there is none. It returns each only once.
    /// </summary>
    public Tree.Session? TakeLeft()
    {
        while (_left.TryDequeue(out (long SessionId, int Generation) left))
        {
            // A client that comes back raises the generation.
            if (tree.Machine.Sessions.TryGet(left.SessionId, out Tree.Session? session)
                && session.Generation == left.Generation && tree.Machine.EphemeralCountOf(left.SessionId) == 0)
            {
                return session;
            }
        }

        return null;
    }

    /// <summary>
    /// Whether clients of one origin may have another session here. If so, it counts at once. Sessions that have ended
    /// count for up to a second, because counting all of them takes milliseconds.
    /// </summary>
    public bool TryCountIn(object origin, int most)
    {
        if (clock.Now.MonotonicMs - _countedMs >= CountAgainMs)
        {
            _countedMs = clock.Now.MonotonicMs;
            _sessionsFrom.Clear();
            foreach (Tree.Session session in tree.Machine.Sessions.All)
            {
                if (session.Origin is { } from)
                {
                    _sessionsFrom[from] = _sessionsFrom.GetValueOrDefault(from) + 1;
                }
            }
        }

        int count = _sessionsFrom.GetValueOrDefault(origin);
        if (count >= most)
        {
            return false;
        }

        _sessionsFrom[origin] = count + 1;
        return true;
    }

    /// <summary>Closes all connections that have a session here.</summary>
    public void CloseAll(string reason)
    {
        foreach (ClientSession session in _live.Values.ToArray())
        {
            Close(session, reason);
        }
    }

    /// <summary>Closes a connection. Its session stays until it expires.</summary>
    public void Close(ClientSession session, string reason, ClosingKind kind = ClosingKind.Ordinary)
    {
        DisconnectGraces.Withdraw(session, tree.Machine.LastApplied);
        Detach(session);
        session.Connection.Attachment = null;
        session.Connection.Close(reason, kind);
    }

    /// <summary>The connection is gone. The session stays until it expires.</summary>
    public void Disconnected(IClientConnection connection)
    {
        if (connection.Attachment is ClientSession session)
        {
            connection.Attachment = null;
            Detach(session);
        }
    }

    // The log decides whether a session lives, unless it is local. A local session owns nothing. So it ends with its
    // connection if the member has too many.
    private bool EndsWithConnection(ClientSession unlogged) => !unlogged.IsLocal
        || (options.MaxSessions > 0 && UnloggedLeases.Count > options.MaxSessions
            && !Upgrading.ContainsKey(unlogged.Id));

    private void Detach(ClientSession session)
    {
        if (_live.TryGetValue(session.Id, out ClientSession? current) && current == session)
        {
            _live.Remove(session.Id);
            tree.Machine.ForgetWatches(session.Id);
            if (!session.IsUnlogged)
            {
                NoteLeft(session.Id, session.Generation);
            }
            else if (EndsWithConnection(session))
            {
                UnloggedLeases.Remove(session.Id);
            }
        }

        // An unfinished reply may have a large buffer, which others can use.
        session.LongRead?.Reply.Clear(0);
        replies.Hold(session, 0);
        for (int i = 0; i < session.Pending.Count; i++)
        {
            if (session.Pending[i] is { Kind: PendingKind.Write } write)
            {
                window.Leave(write.WindowShare);
                // Otherwise a client could hide a write from the audit log by hanging up.
                AnsweredRequest.Tell(options.Witness, session, write, write.Body.Span, CoordErrorCode.ConnectionLoss);
            }
        }

        session.Abandon();
    }
}
