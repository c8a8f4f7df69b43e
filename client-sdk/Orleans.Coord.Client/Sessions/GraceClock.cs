namespace Orleans.Coord.Client;

/// <summary>
/// How long a client may rely on its session once a connection with a disconnect grace has ended. The server may have
/// seen the same end, and started the grace. Times are those of <see cref="HeartbeatThread"/>.
/// </summary>
/// <param name="graceMs">The grace.</param>
/// <param name="askedAtMs">A moment before the server was asked for it.</param>
internal sealed class GraceClock(int graceMs, long askedAtMs)
{
    private long _openMs = askedAtMs;
    private long _endedMs = long.MaxValue;
    private volatile bool _isWithdrawn;

    /// <summary>How often to look whether the connection is open, in case the thread pool is too busy to say.</summary>
    public int CheckEveryMs => graceMs / 8;

    /// <summary>
    /// When to give up the session: half a grace after the end was noticed. If this process was paused, the end may be
    /// older. So it is never later than three quarters of a grace after the connection was last seen open.
    /// </summary>
    public long GiveUpMs => Volatile.Read(ref _endedMs) is not long.MaxValue and long endedMs && !_isWithdrawn
        ? Math.Min(endedMs, Volatile.Read(ref _openMs) + (graceMs / 4)) + (graceMs / 2)
        : long.MaxValue;

    /// <summary>Whether nobody has looked at the connection for so long that an unseen end would matter.</summary>
    public bool IsStale(long nowMs) => !_isWithdrawn && nowMs - Volatile.Read(ref _openMs) > graceMs / 2;

    /// <summary>The connection was open at that moment.</summary>
    public void SeenOpen(long atMs) => Volatile.Write(ref _openMs, atMs);

    /// <summary>The connection has ended. Only the first call counts.</summary>
    public void Ended(long nowMs) => Interlocked.CompareExchange(ref _endedMs, nowMs, long.MaxValue);

    /// <summary>The server has said that the end of this connection will not shorten the session.</summary>
    public void Withdraw() => _isWithdrawn = true;
}
