namespace Orleans.Coord.Client;

/// <summary>How long this client may rely on its session. Times are those of <see cref="HeartbeatThread"/>.</summary>
internal sealed class SessionLease
{
    // The client ends a session earlier than the server does, by one twentieth of the time-out. This allows for clocks
    // of different speed, and for a busy machine that runs the heartbeat thread late.
    private const int MarginPart = 20;

    private long _confirmedMs;
    private long _heardMs;

    /// <summary>When the newest answered ping or handshake was sent.</summary>
    public long HeardMs => Volatile.Read(ref _heardMs);

    /// <summary>
    /// When to give up a session that was last confirmed by a ping sent at that moment; in milliseconds.
    /// </summary>
    public static long DeadlineOf(long confirmedMs, int timeoutMs) =>
        confirmedMs + timeoutMs - (timeoutMs / MarginPart);

    /// <summary>When to give up the session.</summary>
    public long DeadlineMs(int timeoutMs) => DeadlineOf(Volatile.Read(ref _confirmedMs), timeoutMs);

    /// <summary>A server has answered a ping or a handshake.</summary>
    /// <param name="sentAtMs">When that was sent.</param>
    /// <param name="confirms">Whether the answer means that the session lives for another time-out.</param>
    public void Heard(long sentAtMs, bool confirms)
    {
        if (sentAtMs > HeardMs)
        {
            Volatile.Write(ref _heardMs, sentAtMs);
            Volatile.Write(ref _confirmedMs, confirms ? sentAtMs : _confirmedMs);
        }
    }
}
