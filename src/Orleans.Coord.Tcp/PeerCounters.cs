namespace Orleans.Coord.Tcp;

/// <summary>
/// What a transport has counted since it was made. Raised once for each batch, not for each envelope.
/// </summary>
internal sealed class PeerCounters
{
    /// <summary>Envelopes handed to links.</summary>
    public Tally EnvelopesSent { get; } = new();

    /// <summary>Envelopes received.</summary>
    public Tally EnvelopesReceived { get; } = new();

    /// <summary>Envelopes dropped because the link was down or its queue was full.</summary>
    public Tally EnvelopesDropped { get; } = new();

    /// <summary>Bytes written, framing included.</summary>
    public Tally BytesSent { get; } = new();

    /// <summary>Bytes read, framing included.</summary>
    public Tally BytesReceived { get; } = new();

    /// <summary>Writes that carried envelopes. Heartbeats are counted separately.</summary>
    public Tally SocketWrites { get; } = new();

    /// <summary>Reads that returned bytes.</summary>
    public Tally SocketReads { get; } = new();

    /// <summary>Heartbeats sent on idle links.</summary>
    public Tally HeartbeatsSent { get; } = new();

    /// <summary>Refused connections: wrong ensemble, member, incarnation or version.</summary>
    public Tally ConnectionsRefused { get; } = new();

    /// <summary>Connections closed because of bad bytes, or because nothing came in time.</summary>
    public Tally ConnectionsMalformed { get; } = new();

    /// <summary>Impossible messages from members. Each one closed its link.</summary>
    public Tally MessagesUntrue { get; } = new();
}
