using Npgsql;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Listens for the notification that comes with each row, on a connection of its own. That is only a hint, which saves
/// polling. It can fail in silence, so it counts only while this process hears the echoes that it sends to itself.
/// </summary>
/// <param name="database">Opens the connection.</param>
/// <param name="channel">This process's.</param>
/// <param name="ring">Learns that rows may have come.</param>
internal sealed class Doorbell(Database database, string channel, Action ring)
{
    /// <summary>The payload of a notification that only tests the way.</summary>
    public const string Echo = "echo";

    // An echo may take so long.
    private const int EchoMs = 1000;

    // After so long without its echo, the connection is replaced.
    private const int DeafMs = 5000;

    private readonly Lock _gate = new();
    private bool _isListening;
    private long? _askedMs;
    private long? _heardMs;

    /// <summary>Whether each row's notification can be expected to arrive.</summary>
    public bool IsHeard
    {
        get
        {
            lock (_gate)
            {
                return _heardMs is not null && !IsOverdue(EchoMs);
            }
        }
    }

    /// <summary>Whether the exchange that begins now should send an <see cref="Echo"/>.</summary>
    /// <param name="sendsRows">Whether it notifies anyway. The echo then costs next to nothing.</param>
    public bool TryAsk(bool sendsRows)
    {
        lock (_gate)
        {
            long nowMs = Environment.TickCount64;
            bool isDue = _isListening && _askedMs is null
                && (_heardMs is null || (sendsRows && nowMs - _heardMs > EchoMs));
            _askedMs = isDue ? nowMs : _askedMs;
            return isDue;
        }
    }

    /// <summary>Listens while it is needed, until it is stopped. Never fails.</summary>
    public async Task RunAsync(Func<bool> isNeeded, CancellationToken stop)
    {
        for (int pauseMs = EchoMs; !stop.IsCancellationRequested; pauseMs = Math.Min(2 * pauseMs, 60_000))
        {
            Task<bool> listening = ListenAsync(isNeeded, stop);
            await ((Task)listening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                pauseMs = _heardMs is null ? pauseMs : EchoMs;
                (_isListening, _askedMs, _heardMs) = (false, null, null);
            }

            ring();
            if (listening.IsCompletedSuccessfully && !await listening)
            {
                await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (!isNeeded())
            {
                return;
            }

            await Task.Delay(pauseMs, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Returns false if there is no point in trying again.
    private async Task<bool> ListenAsync(Func<bool> isNeeded, CancellationToken stop)
    {
        await using NpgsqlConnection connection = await database.OpenApartAsync(stop);

        // A pooler would leave the LISTEN on a session that it gives to other clients next.
        if (!await Database.IsDirectAsync(connection))
        {
            return false;
        }

        connection.Notification += (_, note) => Hear(note.Payload);
        await Database.AskAsync(connection, $"LISTEN {channel}");
        lock (_gate)
        {
            _isListening = true;
        }

        ring();
        while (isNeeded() && !IsDeaf())
        {
            await connection.WaitAsync(EchoMs, stop);
        }

        return true;
    }

    private void Hear(string payload)
    {
        if (payload != Echo)
        {
            ring();
            return;
        }

        lock (_gate)
        {
            (_askedMs, _heardMs) = (null, Environment.TickCount64);
        }
    }

    private bool IsDeaf()
    {
        lock (_gate)
        {
            // A late echo may be the only sign that notifications are lost, so the rows are polled from now on.
            if (IsOverdue(EchoMs))
            {
                ring();
            }

            return IsOverdue(DeafMs);
        }
    }

    private bool IsOverdue(int ms) => Environment.TickCount64 - _askedMs > ms;
}
