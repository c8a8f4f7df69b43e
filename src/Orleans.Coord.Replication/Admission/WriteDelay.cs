namespace Orleans.Coord.Replication;

/// <summary>
/// Finds out whether pipelined writes only wait for each other. A slow or busy machine takes a long time to work
/// through them, and other writes wait too. A distant member or a slow disk does not count, because it delays the
/// fastest write too. Like TCP Vegas, this times one write after the other and compares each with the fastest.
/// </summary>
internal sealed class WriteDelay(ReplicaCore core)
{
    // How much longer than two of the fastest writes a write may take.
    private const int TargetMs = 40;
    private const int CongestionMs = 1000;

    // The leader or the disk may change, so the fastest write counts only for a while.
    private const int FastestMs = 60_000;
    private const int RiseMs = 5;

    private (ClientSession? Session, ulong Ticket) _timed;
    private long _beganMs;
    private bool _wasFull;
    private (long TookMs, long UntilMs) _fastest = (int.MaxValue, long.MinValue);
    private long _congestedUntilMs = long.MinValue;

    /// <summary>Whether a write was slow lately, while pipelines had used up their room.</summary>
    public bool IsCongested => core.Now.MonotonicMs < _congestedUntilMs;

    private long TookMs => core.Now.MonotonicMs - _beganMs;

    /// <summary>A write is on its way. Only small ones are timed.</summary>
    public void Begin(ClientSession session, in PendingRequest write)
    {
        if (_timed.Session is null && write.Znodes == 0)
        {
            (_timed, _beganMs, _wasFull) = ((session, write.Ticket), core.Now.MonotonicMs, false);
        }
    }

    /// <summary>A pipelined write has found no room.</summary>
    public void NoteFull() => _wasFull = true;

    /// <summary>A write is applied.</summary>
    public void End(ClientSession session, in PendingRequest write)
    {
        if (_timed != (session, write.Ticket))
        {
            return;
        }

        bool isOld = core.Now.MonotonicMs >= _fastest.UntilMs;
        if (TookMs <= _fastest.TookMs || isOld)
        {
            // A long flood must not soon count as normal.
            long tookMs = _wasFull ? Math.Min(TookMs, _fastest.TookMs + RiseMs) : TookMs;
            _fastest = (tookMs, core.Now.MonotonicMs + FastestMs);
        }

        Judge();
    }

    /// <summary>A client has hung up.</summary>
    public void Leave(ClientSession session)
    {
        if (_timed.Session == session)
        {
            Judge();
        }
    }

    // A smaller room shortens the delay by itself. So congestion ends only well below the target.
    private void Judge()
    {
        _timed = default;
        if (_wasFull && TookMs - (2 * _fastest.TookMs) > (IsCongested ? TargetMs / 2 : TargetMs))
        {
            _congestedUntilMs = core.Now.MonotonicMs + CongestionMs;
        }
    }
}
