namespace Orleans.Coord.Gateway;

/// <summary>
/// What the gateway counts for all of its connections. It counts once for each batch or turn, never for each request,
/// so counting costs next to nothing.
/// </summary>
internal sealed class GatewayCounters
{
    /// <summary>Frames that came from clients.</summary>
    public Tally PacketsReceived { get; } = new();

    /// <summary>Bytes of the frames from clients.</summary>
    public Tally BytesReceived { get; } = new();

    /// <summary>Clients that connected and sent a connect request.</summary>
    public Tally ConnectRequests { get; } = new();

    /// <summary>Frames that were handed to sockets.</summary>
    public Tally PacketsSent { get; } = new();

    /// <summary>Bytes of these frames.</summary>
    public Tally BytesSent { get; } = new();

    /// <summary>Clients that reconnected with a session.</summary>
    public Tally Returns { get; } = new();

    /// <summary>Connections closed because their clients did not send a connect request in time.</summary>
    public Tally ConnectionsSilent { get; } = new();

    /// <summary>TLS handshakes under way.</summary>
    public Tally Handshakes { get; } = new();

    /// <summary>Connections without TLS from other machines.</summary>
    public Tally PlainRemote { get; } = new();

    /// <summary>Connections without TLS from this machine.</summary>
    public Tally PlainLocal { get; } = new();

    /// <summary>Snapshots refused because they came too soon after another one.</summary>
    public Tally TakesTooSoon { get; } = new();

    /// <summary>Restores refused for the same reason.</summary>
    public Tally RestoresTooSoon { get; } = new();

    /// <summary>Restores that failed.</summary>
    public Tally FailedRestores { get; } = new();

    /// <summary>How long the other restores took.</summary>
    public LatencyHistogram Restores { get; } = new();

    /// <summary>Socket writes that sent frames to clients.</summary>
    public Tally SocketWrites { get; } = new();

    /// <summary>Connections turned away because a limit was reached.</summary>
    public Tally ConnectionsRefused { get; } = new();

    /// <summary>Connections closed because of what the client sent or did not send.</summary>
    public Tally ConnectionsMalformed { get; } = new();

    /// <summary>TLS handshakes that failed.</summary>
    public Tally FailedHandshakes { get; } = new();

    /// <summary>Connections closed because their clients did not read the replies that they had asked for.</summary>
    public Tally ConnectionsUnread { get; } = new();

    /// <summary>Connections closed because their clients asked for more than a limit allows.</summary>
    public Tally ConnectionsOverLimit { get; } = new();

    /// <summary>Connections closed because serving them failed. Each is a defect.</summary>
    public Tally ConnectionFaults { get; } = new();

    /// <summary>How long requests took from arrival to execution.</summary>
    public LatencyMeter Latency { get; } = new();

    /// <summary>The same for requests that came without a write among them.</summary>
    public LatencyHistogram Reads { get; } = new(CoordMeter.Request, "read");

    /// <summary>The same for requests that came with a write among them.</summary>
    public LatencyHistogram Updates { get; } = new(CoordMeter.Request, "write");

    /// <summary>Resets counts and times, as the four-letter word <c>srst</c> asks.</summary>
    public void Reset()
    {
        PacketsReceived.Reset();
        PacketsSent.Reset();
        Latency.Reset();
    }

    public void AddReceived(int frames, long bytes)
    {
        PacketsReceived.Add(frames);
        BytesReceived.Add(bytes);
    }
}
