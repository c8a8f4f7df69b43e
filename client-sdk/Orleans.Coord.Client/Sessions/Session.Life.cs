namespace Orleans.Coord.Client;

/// <content>Keeping the session alive, and closing it.</content>
internal sealed partial class Session : IHeartbeatTarget
{
    /// <summary>Why a session ends with its host.</summary>
    public const string Stopping = "the application is stopping";

    private readonly SessionLease _lease = new();
    private int _timeoutMs;

    /// <summary>The time-out that the server granted; zero before the first connection.</summary>
    public TimeSpan Timeout => TimeSpan.FromMilliseconds(Volatile.Read(ref _timeoutMs));

    /// <summary>
    /// Notes that a server has confirmed the session for a full time-out from that moment on. A read-only server cannot
    /// confirm one that may hold a lock, because the majority may end it meanwhile.
    /// </summary>
    /// <param name="sentAtMs">When the confirmed ping or handshake was sent; 0 for a ping that was never sent.</param>
    public void Confirm(long sentAtMs) =>
        _lease.Heard(sentAtMs, !(Numbers.HasWritten && _welcome is { IsReadOnly: true, IsProvisional: false }));

    /// <summary>
    /// The session ends here slightly earlier than one time-out after the last answered ping was sent
    /// (<see cref="SessionLease"/>). The server counts from a later moment. So this client knows that the session is
    /// lost before the server gives anybody else what it held.
    /// </summary>
    public long Beat(long nowMs)
    {
        if (Volatile.Read(ref _end) is not null)
        {
            return long.MaxValue;
        }

        Connection? connection = _connection;
        Connection? graced = _graced;
        graced?.CheckOpen();
        if (connection != graced)
        {
            connection?.Drain();
        }

        if (IsOverdue(nowMs, out long deadline))
        {
            return long.MaxValue;
        }

        deadline = graced?.Grace is { } grace ? Math.Min(deadline, nowMs + grace.CheckEveryMs) : deadline;
        if (connection is null || connection.Lost.IsCompleted)
        {
            return deadline;
        }

        long giveUp = _lease.HeardMs + (_timeoutMs * 2L / 3);
        if (nowMs >= giveUp)
        {
            connection.Leave("the server did not answer a heartbeat");
            return deadline;
        }

        if (nowMs >= connection.LastPingMs + (_timeoutMs / 3))
        {
            connection.SendPing(nowMs);
        }

        return Math.Min(Math.Min(deadline, giveUp), Math.Max(nowMs + 1, connection.LastPingMs + (_timeoutMs / 3)));
    }

    /// <summary>
    /// The session's state, checked against the clock, because the heartbeat thread may not have run.
    /// </summary>
    public SessionState StateNow
    {
        get
        {
            if (_graced is { Grace: { } grace } graced && grace.IsStale(HeartbeatThread.NowMs))
            {
                graced.CheckOpen();
            }

            IsOverdue(HeartbeatThread.NowMs, out _);
            return Volatile.Read(ref _end)?.State ?? State.Value;
        }
    }

    private bool IsOverdue(long nowMs, out long deadline)
    {
        // Read in this order, because the confirmation is written before the time-out that came with it.
        int timeout = Volatile.Read(ref _timeoutMs);
        long graceEndsMs = GraceEndsMs;
        deadline = Math.Min(graceEndsMs, timeout == 0 ? long.MaxValue : _lease.DeadlineMs(timeout));
        if (nowMs < deadline)
        {
            return false;
        }

        Expire(
            nowMs >= graceEndsMs
                ? "its connection broke, and it had no other within half of its DisconnectGrace"
                : "no heartbeat was answered within its time-out",
            isUnclosed: true);
        return true;
    }

    /// <summary>Ends the session here, and also on the server if one is available.</summary>
    public async Task CloseAsync()
    {
        _closing = true;
        if (State.Value == SessionState.Connected)
        {
            // The server passes the session's locks on before it answers, so their holders must know first.
            await LostSources.CancelAllAsync().WaitAsync(Options.CloseTimeout)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _closeOnServer.Value.WaitAsync(Options.CloseTimeout, _stop.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        EndClosed();
        // If the session was given up before, this leaves time to close it on a server.
        await Settled.WaitAsync(Options.CloseTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _leave.CancelAsync().ConfigureAwait(false);
        await Settled.ConfigureAwait(false);
    }

    /// <summary>Ends the session with its host. To holders and waiters, it is lost like any other.</summary>
    /// <param name="hasWorkEnded">
    /// If false, some work has outlasted the host's patience. A session with holders is then left to expire, which
    /// gives them time to notice their tokens. One that only waits is closed, because it would block those behind it.
    /// </param>
    public async Task LeaveAsync(bool hasWorkEnded)
    {
        bool closes = SessionId != 0 && (hasWorkEnded || LostSources.IsEmpty);
        End(new(SessionState.Expired, Stopping, SessionLost, IsUnclosed: closes));
        Task told = await _holdersTold.Task.ConfigureAwait(false);
        await told.WaitAsync(Options.CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Twice the usual time, because in a deployment the log may just be moving.
        await Settled.WaitAsync(Options.CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Settled.WaitAsync(Options.CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _leave.CancelAsync().ConfigureAwait(false);
    }

    private void EndClosed()
    {
        var disposed = new Ending(
            SessionState.Closed, "the client was disposed",
            static (_, _, _) => new ObjectDisposedException(nameof(CoordClient)));
        if (End(disposed) && SessionId != 0)
        {
            Log.Closed(_log, SessionId);
        }
    }
}
