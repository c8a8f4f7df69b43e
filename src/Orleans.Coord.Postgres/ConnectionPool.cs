using System.Data;
using System.Data.Common;
using Npgsql;

namespace Orleans.Coord.Postgres;

/// <summary>
/// The connections of a <see cref="Database"/>. If the server refuses one more, callers share those that are open.
/// Npgsql's own pool would close them all, and the application would take their places too.
/// </summary>
/// <param name="open">Opens a connection that belongs to no other pool.</param>
/// <param name="patience">The longest wait for a connection that is in use.</param>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA2213", Justification = "Callers may still wait for it.")]
internal sealed class ConnectionPool(Func<Task<NpgsqlConnection>> open, TimeSpan patience) : IDisposable
{
    // The owner's pulse and the table of silos often need a connection at the same moment.
    private const int Least = 2;
    private const int Most = 16;

    // The pool keeps as many connections as were in use at once in this period or the one before.
    private const int PeriodMs = 20_000;

    // After a refusal, the server is left alone for so long.
    private const int RefusedMs = 1000;

    // A caller that waits looks so often whether it may open a connection by now.
    private const int LookAgainMs = 100;

    private readonly Lock _gate = new();
    private readonly HashSet<NpgsqlConnection> _members = [];

    // They take turns, so that no firewall forgets one. The semaphore counts them.
    private readonly Queue<NpgsqlConnection> _idle = [];
    private readonly SemaphoreSlim _available = new(0);

    private int _opening;
    private int _peak;
    private int _formerPeak;
    private long _periodEndsMs;
    private long _refusedUntilMs;
    private bool _isDisposed;

    /// <summary>An open connection, which the caller gives back with <see cref="Return"/>.</summary>
    /// <exception cref="DbException">There is none.</exception>
    public async Task<NpgsqlConnection> RentAsync()
    {
        long endMs = Environment.TickCount64 + (long)patience.TotalMilliseconds;
        for (int waitMs = 0; !await _available.WaitAsync(waitMs); waitMs = LookAgainMs)
        {
            if (await TryOpenAsync() is { } opened)
            {
                return opened;
            }

            if (patience > TimeSpan.Zero && Environment.TickCount64 > endMs)
            {
                throw new NpgsqlException("no connection is free", new TimeoutException("no connection is free"));
            }
        }

        lock (_gate)
        {
            _peak = Math.Max(_peak, _members.Count - _idle.Count + 1);
            return _idle.Dequeue();
        }
    }

    /// <summary>Takes a connection back, whatever has become of it.</summary>
    public void Return(NpgsqlConnection connection)
    {
        lock (_gate)
        {
            if (Environment.TickCount64 is var nowMs && nowMs >= _periodEndsMs)
            {
                (_formerPeak, _peak, _periodEndsMs) = (_peak, 0, nowMs + PeriodMs);
            }

            bool isNeeded = _members.Count <= Math.Max(Least, Math.Max(_peak, _formerPeak));
            if (isNeeded && connection.FullState == ConnectionState.Open && _members.Contains(connection))
            {
                _idle.Enqueue(connection);
                _available.Release();
                return;
            }

            _members.Remove(connection);
        }

        connection.Dispose();
    }

    /// <summary>Closes the idle connections now, and the others when they come back.</summary>
    public void Clear()
    {
        List<NpgsqlConnection> idle = [];
        lock (_gate)
        {
            _members.Clear();
            while (_available.Wait(0))
            {
                idle.Add(_idle.Dequeue());
            }
        }

        idle.ForEach(static connection => connection.Dispose());
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        Clear();
    }

    // Returns null if the caller must wait for one of the open connections.
    private async Task<NpgsqlConnection?> TryOpenAsync()
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                throw new NpgsqlException("the pool is closed", new IOException("the pool is closed"));
            }

            if (_members.Count + _opening >= Most || (_members.Count > 0 && Environment.TickCount64 < _refusedUntilMs))
            {
                return null;
            }

            _opening++;
        }

        try
        {
            NpgsqlConnection connection = await open();
            lock (_gate)
            {
                if (!_isDisposed)
                {
                    _members.Add(connection);
                    _peak = Math.Max(_peak, _members.Count - _idle.Count);
                }
            }

            return connection;
        }
        catch (DbException)
        {
            lock (_gate)
            {
                if (_members.Count == 0)
                {
                    throw;
                }

                _refusedUntilMs = Environment.TickCount64 + RefusedMs;
                return null;
            }
        }
        finally
        {
            lock (_gate)
            {
                _opening--;
            }
        }
    }
}
