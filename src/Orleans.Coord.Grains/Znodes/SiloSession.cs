namespace Orleans.Coord.Grains.Znodes;

/// <summary>
/// A session through which a silo's znode grains talk to its replica for one caller, many requests at a time. It owns
/// nothing, so a lost one is simply replaced.
/// </summary>
internal sealed class SiloSession : IDisposable
{
    private const int WantedTimeoutMs = 30_000;
    private const int BeatsPerTimeout = 4;

    // How often a silent stream of changes learns its position. So it needs little history on a new connection.
    private const int WatchedPeriodMs = 1_000;

    // Limits what refused credentials may cost: each attempt puts a session into the log.
    private const int RefusalMs = 1_000;

    // An election takes less.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly LocalReplicas _replicas;
    private readonly CallerCredential[] _credentials;
    private readonly Timer _heart;
    private SiloConnection? _current;
    private int _periodMs;
    private bool _disposed;

    /// <param name="replicas">The silo's replicas.</param>
    /// <param name="credentials">The caller's credentials; empty for an anonymous caller.</param>
    public SiloSession(LocalReplicas replicas, CallerCredential[] credentials)
    {
        _replicas = replicas;
        _credentials = credentials;
        // A timer would keep the request context of the present call.
        using AsyncFlowControl alone = ExecutionContext.SuppressFlow();
        _heart = new Timer(_ => Beat(), null, Timeout.Infinite, Timeout.Infinite);
    }

    /// <summary>
    /// Sends a request to the replica, and waits until it serves if need be. The code is connection loss if the replica
    /// does not serve or the connection broke. A write may then have happened.
    /// </summary>
    /// <param name="request">The operation.</param>
    public async Task<Answer> AskAsync(ZnodeRequest request)
    {
        (SiloConnection? connection, CoordErrorCode code) = await ConnectAsync();
        if (connection is null)
        {
            return new Answer(code, 0, default);
        }

        return await connection.AskAsync(request);
    }

    /// <summary>A working connection, or the reason why there is none.</summary>
    public async Task<(SiloConnection? Connection, CoordErrorCode Code)> ConnectAsync()
    {
        long deadline = Environment.TickCount64 + (long)_patience.TotalMilliseconds;
        while (true)
        {
            SiloConnection connection = Connect();
            if (connection is { IsOver: true, Refusal: { } refusal })
            {
                return (null, refusal);
            }

            if (await connection.Welcomed > 0)
            {
                return (connection, CoordErrorCode.Ok);
            }

            if (Environment.TickCount64 > deadline || _replicas.Own.Failed.IsCancellationRequested)
            {
                return (null, CoordErrorCode.ConnectionLoss);
            }

            await Task.Delay(_pause);
        }
    }

    /// <summary>Sets a watch on a connection of this session.</summary>
    public async Task<Answer> WatchAsync(SiloConnection connection, WatchSignal signal)
    {
        Task<Answer> asked = connection.WatchAsync(signal);
        lock (_lock)
        {
            if (connection == _current && !_disposed && _periodMs > 0)
            {
                _heart.Change(Math.Min(_periodMs, WatchedPeriodMs), Timeout.Infinite);
            }
        }

        return await asked;
    }

    public void Dispose()
    {
        SiloConnection? last;
        lock (_lock)
        {
            _disposed = true;
            last = _current;
        }

        _heart.Dispose();
        last?.Leave();
    }

    // A connection that ended is used again only if the caller was refused a moment ago.
    private SiloConnection Connect()
    {
        SiloConnection made;
        SiloConnection? last;
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            // In a namespace, the silo's member may have come or gone since.
            if (_current is { IsOver: false } && ReferenceEquals(_current.Replica, _replicas.Own))
            {
                return _current;
            }

            if (_current is { Refusal: not null } refused && Environment.TickCount64 < refused.EndedMs + RefusalMs)
            {
                return refused;
            }

            last = _current;
            _current = made = new SiloConnection(_replicas);
        }

        if (last is { IsOver: false })
        {
            last.Finish();
        }

        made.Start(WantedTimeoutMs, _credentials);
        _ = KeepAliveAsync(made);
        return made;
    }

    // The silo's settings may allow only a shorter time-out than the one requested.
    private async Task KeepAliveAsync(SiloConnection connection)
    {
        int period = await connection.Welcomed / BeatsPerTimeout;
        lock (_lock)
        {
            if (period > 0 && !_disposed && connection == _current)
            {
                _periodMs = period;
                _heart.Change(Math.Min(period, WatchedPeriodMs), Timeout.Infinite);
            }
        }
    }

    private void Beat()
    {
        SiloConnection? connection;
        lock (_lock)
        {
            connection = _current;
            if (_disposed || connection is not { IsOver: false })
            {
                return;
            }

            _heart.Change(
                connection.IsWatched ? Math.Min(_periodMs, WatchedPeriodMs) : _periodMs, Timeout.Infinite);
        }

        connection.Beat();
    }
}
