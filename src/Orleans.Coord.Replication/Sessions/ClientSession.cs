using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Where a session's connection stands.</summary>
internal enum SessionState : byte
{
    /// <summary>The entry that creates or attaches the session is not applied yet, so frames wait.</summary>
    Attaching,

    /// <summary>Requests are served.</summary>
    Live,

    /// <summary>The connection is closed or closing; nothing more is sent.</summary>
    Dead,
}

/// <summary>What a session waits for between two slices.</summary>
internal enum SessionPause : byte
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>It is in one of the replica's lines for the next turns.</summary>
    Turn,

    /// <summary>It continues once its client has read the unsent output.</summary>
    Output,
}

/// <summary>
/// One client's session, as seen by the replica that has its connection. It owns the order of the client's requests and
/// the stream of output. Everything that outlives the connection (password, time-out, ephemerals) is in the replicated
/// session table.
/// </summary>
internal sealed class ClientSession(IClientConnection connection, ConnectRequest request, CallerIdentities identities)
    : IWaiting
{
    private NextWrite _nextWrite;

    /// <summary>The client.</summary>
    public IClientConnection Connection { get; } = connection;

    /// <summary>What the client asked for when it connected.</summary>
    public ConnectRequest Request { get; } = request;

    /// <summary>The caller's proven identities. They go with each write.</summary>
    public CallerIdentities Identities { get; } = identities;

    /// <summary>Its connection's number at this replica. Later connections have higher ones.</summary>
    public long Number { get; init; }

    /// <inheritdoc/>
    public object Origin => Connection.Origin;

    /// <summary>The SASL exchange, once one has begun.</summary>
    public DigestMd5Exchange? Sasl { get; set; }

    /// <summary>The Kerberos login, once one has begun.</summary>
    public KerberosLogin? Kerberos { get; set; }

    /// <summary>Session id; 0 until it is chosen.</summary>
    public long Id { get; set; }

    /// <summary>The password that the welcome carries.</summary>
    public ReadOnlyMemory<byte> Password { get; set; }

    /// <summary>Whether only this member knows the session, which is so until its first write.</summary>
    public bool IsLocal { get; set; }

    /// <summary>Whether it may only read, because there was no quorum when it connected.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>Whether the session is served without the leader's confirmation.</summary>
    public bool IsUnlogged => IsLocal || IsReadOnly;

    /// <summary>Each attach raises it. Writes with an older one are refused when they are applied.</summary>
    public int Generation { get; set; }

    /// <summary>Position of the session's last proposed write in this generation.</summary>
    public long LastPosition { get; set; }

    /// <summary>Where the connection stands.</summary>
    public SessionState State { get; set; }

    /// <summary>
    /// Whether its last request was received: one that ends the session, or one that makes this member close the
    /// connection. Nothing after it is served.
    /// </summary>
    public bool HasSentLast { get; set; }

    /// <summary>Whether it is on the replica's list of sessions to serve again after the next entries.</summary>
    public bool Stalled { get; set; }

    /// <summary>What its last slice took, in the units of <see cref="ReadBudget"/>.</summary>
    public long SliceWork { get; set; }

    /// <summary>What it waits for after its last slice.</summary>
    public SessionPause Pause { get; set; }

    /// <summary>Whether none of its requests can be served just now.</summary>
    public bool IsPaused => Pause != SessionPause.None;

    /// <summary>The number of writes among the pending requests. Each is in the log or on its way there.</summary>
    public int PendingWrites { get; set; }

    /// <summary>The number of reads in slices among the pending requests.</summary>
    public int LongReads { get; set; }

    /// <summary>The oldest of them, once it has begun.</summary>
    public LongRead? LongRead { get; set; }

    /// <summary>Its unfinished reply: the bytes as last counted, its move to a larger buffer, and its age.</summary>
    public (int Bytes, ReplyGrowth? Growth, ReplyAge Age) Unfinished;

    /// <summary>The newest row of events that <see cref="LateEvents"/> has counted, and how many it had.</summary>
    public (long Row, int Count) LateEvents { get; set; }

    /// <summary>What is known about the weight of its next write.</summary>
    public ref NextWrite NextWrite => ref _nextWrite;

    /// <summary>Syncs among the pending requests.</summary>
    public int Barriers { get; set; }

    /// <summary>Heartbeats that wait for the leader's confirmation.</summary>
    public int WaitingPings { get; set; }

    /// <summary>When its entry was proposed, on the monotonic clock; null if it does not wait for one.</summary>
    public long? AttachingSinceMs { get; set; }

    /// <summary>
    /// When the oldest pending request was proposed, or the one before it was answered, on the monotonic clock.
    /// </summary>
    public long ProgressMs { get; set; }

    /// <summary>Requests received and not yet answered.</summary>
    public PendingQueue Pending;

    /// <summary>What was received and is not read yet.</summary>
    public Backlog Backlog { get; } = new();

    /// <summary>Whether a session's connection is closed or closing.</summary>
    public static bool IsDead(ClientSession session) => session.State == SessionState.Dead;

    /// <summary>Drops everything that waits, because the connection is gone.</summary>
    public void Abandon()
    {
        State = SessionState.Dead;
        LongRead?.Abandon();
        LongRead = null;
        while (Pending.Count > 0)
        {
            Finished(Pending.Dequeue().Frames);
        }

        while (!Backlog.IsEmpty)
        {
            Finished(Backlog.Take().Frames);
        }
    }

    /// <summary>
    /// One request of these frames, or the reading of them, is done. The last one returns the buffer.
    /// </summary>
    public static void Finished(ClientFrames frames)
    {
        Invariant.Check(frames.Unfinished > 0);
        if (--frames.Unfinished == 0)
        {
            frames.Release();
        }
    }
}

/// <summary>What is known about a session's next write.</summary>
internal struct NextWrite
{
    /// <summary>About how many znodes it changes; 0 until that is known.</summary>
    public int Znodes;

    /// <summary>The reads that have come since the last write, and have had to wait.</summary>
    public (long Count, long Weight) ReadsBefore;

    /// <summary>A numbered write up to this number repeats one that this connection has sent to the log.</summary>
    public long RepeatsUpTo;

    /// <summary>How many more writes belong to the short burst that the session sent when it was idle.</summary>
    public int BurstLeft;

    /// <summary>Whether it came when no other request of the session was under way.</summary>
    public bool CameAlone;

    /// <summary>Whether it has had to wait. A retry then does not search it for ephemerals again.</summary>
    public bool HasWaited;

    /// <summary>What it waits to borrow from <see cref="WriteCredits"/>; 0 if it does not wait there.</summary>
    public int Events;

    /// <summary>The events of an earlier write at another member, and when that member reported them.</summary>
    public (int Events, long AtMs) Reported;
}
