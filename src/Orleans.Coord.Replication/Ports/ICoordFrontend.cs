using System.Net;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>
/// What client connections talk to: the replica, through its host's mailbox. Every method posts and returns at once.
/// Any thread may call them, and one caller's posts keep their order.
/// </summary>
public interface ICoordFrontend
{
    /// <summary>A client's first frame, decoded. The answer goes to <see cref="IClientConnection.Output"/>.</summary>
    void Connect(IClientConnection connection, ConnectRequest request);

    /// <summary>
    /// Whole request frames in the order in which they came, each after its length of four bytes. The replica calls
    /// <see cref="ClientFrames.Release"/> once all of them are executed.
    /// </summary>
    void Receive(IClientConnection connection, ClientFrames frames);

    /// <summary>The connection is gone. Its session lives until it expires.</summary>
    void Disconnected(IClientConnection connection);

    /// <summary>
    /// The client has read the output that had made <see cref="IClientConnection.IsOutputFull"/> true, or a part of it.
    /// That keeps its session alive, as a ping does. A host also reports this while it holds the client's pings back.
    /// </summary>
    void Drained(IClientConnection connection) => Inspect(replica => replica.Drained(connection));

    /// <summary>Runs an inspection (four-letter words, metrics) in the replica's turn.</summary>
    void Inspect(Action<Replica> inspection);

    /// <summary>
    /// A connection calls this in a turn, at most once, when it has output. The host calls the two
    /// <see cref="ITurnOutput"/> methods when the turn ends.
    /// </summary>
    void FlushLater(ITurnOutput output);
}

/// <summary>A frontend whose replica obeys budgets, so that its connections should open accounts there.</summary>
internal interface IBudgetedFrontend : ICoordFrontend
{
    /// <summary>See <see cref="ReplicaOptions.Budgets"/>.</summary>
    ClientBudgets Budgets { get; }
}

/// <summary>
/// One client's connection, as the replica sees it. Only the replica's turn may use it, except for the addresses.
/// </summary>
public partial interface IClientConnection
{
    /// <summary>The client's address.</summary>
    IPEndPoint RemoteEndPoint { get; }

    /// <summary>
    /// Who the client is. If sessions or watches are short, connections with equal origins have one share.
    /// </summary>
    object Origin => RemoteEndPoint.Address;

    /// <summary>What the connection itself proves, for instance <c>x509</c> and a certificate's subject.</summary>
    IReadOnlyList<(string Scheme, string Id)> TransportIdentities => [];

    /// <summary>Whether the client runs in a silo of this cluster. Such a client may claim the reserve.</summary>
    internal bool IsOfSilo => false;

    /// <summary>
    /// The replica appends reply and event frames here, each after its length. The host sends them after the turn,
    /// usually in one socket write.
    /// </summary>
    JuteWriter Output { get; }

    /// <summary>
    /// The bytes in <see cref="Output"/>. Asking for that writer may rent a buffer, which a waiting session would keep.
    /// </summary>
    int OutputLength => Output.Length;

    /// <summary>
    /// Whether so much output is unsent that no more requests may be served now. When it becomes false again, the host
    /// calls <see cref="ICoordFrontend.Drained"/>.
    /// </summary>
    bool IsOutputFull => false;

    /// <summary>The replica's own state for this connection, kept here to save a look-up.</summary>
    object? Attachment { get; set; }

    /// <summary>
    /// Something was appended to <see cref="Output"/>: send it when the turn ends. Repeated calls cost little.
    /// </summary>
    void FlushAfterTurn();

    /// <summary>
    /// Sends what is in <see cref="Output"/>, then closes the connection. The reason goes to the log.
    /// </summary>
    void Close(string reason);

    /// <summary>Does the same, and counts the kind of the reason.</summary>
    void Close(string reason, ClosingKind kind) => Close(reason);

    /// <summary>A limit has refused one request, and the connection stays. The reason goes to the log.</summary>
    void Refused(string reason)
    {
    }
}

/// <summary>Request frames on their way through the replica, in a pooled buffer.</summary>
public abstract class ClientFrames
{
    /// <summary>The frames, each after its length of four bytes.</summary>
    public abstract ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>When they came, by the host's own clock; 0 if it does not say.</summary>
    public virtual long ReceivedAt => 0;

    /// <summary>When the turn began that took them, by the same clock. The host sets it.</summary>
    public long TakenAt { get; set; }

    // The number of these frames' requests that are not executed yet, plus one while the frames are being read. The
    // replica counts.
    internal int Unfinished { get; set; }

    /// <summary>Whether one of the requests was a write that went to the log.</summary>
    public bool HasWrites { get; protected internal set; }

    /// <summary>All requests in it are executed. The buffer may be reused, and the connection may read on.</summary>
    public abstract void Release();
}
