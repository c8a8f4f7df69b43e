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

/// <summary>
/// One client's session, as seen by the replica that has its connection. It owns the order of the client's requests and
/// the stream of output. Everything that outlives the connection (password, time-out, ephemerals) is in the replicated
/// session table.
/// </summary>
internal sealed class ClientSession(IClientConnection connection, ConnectRequest request, CallerIdentities identities)
{
    /// <summary>The client.</summary>
    public IClientConnection Connection { get; } = connection;

    /// <summary>What the client asked for when it connected.</summary>
    public ConnectRequest Request { get; } = request;

    /// <summary>The caller's proven identities. They go with each write.</summary>
    public CallerIdentities Identities { get; } = identities;

    /// <summary>Whether the client still needs a login, because of where it comes from.</summary>
    public bool IsStranger { get; set; } = connection.TransportIdentities.Contains(Authenticator.Stranger);

    /// <inheritdoc cref="IClientConnection.Origin"/>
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

    /// <summary>This connection's disconnect grace, in milliseconds; 0 for none.</summary>
    public int GraceMs { get; set; }

    /// <summary>Position of the session's last proposed write in this generation.</summary>
    public long LastPosition { get; set; }

    /// <summary>Where the connection stands.</summary>
    public SessionState State { get; set; }

    /// <summary>
    /// Whether its last request was received: one that ends the session, or one that makes this member close the
    /// connection. Nothing after it is served.
    /// </summary>
    public bool HasSentLast { get; set; }

    /// <summary>What its next request waits for.</summary>
    public Wait Wait { get; set; }

    /// <summary>Its place in one of the <see cref="Scheduler"/>'s queues, while it has one.</summary>
    public LinkedListNode<ClientSession> Place => field ??= new(this);

    /// <summary>The <see cref="Cost"/> by which it has overdrawn its last slice.</summary>
    public long Debt { get; set; }

    /// <summary>The number of writes among the pending requests. Each is in the log or on its way there.</summary>
    public int PendingWrites { get; set; }

    /// <summary>The size of the largest write since it last had none under way.</summary>
    public int LargestWrite { get; set; }

    /// <summary>The <see cref="Cost"/> of the reads that have had to wait since its last write.</summary>
    public long ReadsSinceWrite { get; set; }

    /// <summary>A numbered write up to this number repeats one that this connection has sent to the log.</summary>
    public long LastNumber { get; set; }

    /// <summary>The read that is being answered in slices, if there is one.</summary>
    public LongRead? LongRead { get; set; }

    /// <summary>What that read holds of the budget for replies.</summary>
    public int UnfinishedBytes { get; set; }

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

    /// <summary>Drops everything that waits, because the connection is gone.</summary>
    public void Abandon()
    {
        State = SessionState.Dead;
        Place.List?.Remove(Place);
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
