namespace Orleans.Coord;

/// <summary>
/// Limits what one TLS handshake may cost. The other side is still a stranger, and chooses how long its certificates
/// take to check. TLS computes between two reads, so each read ends one turn and begins the next.
/// </summary>
/// <param name="turns">Limits how many handshakes compute at the same time; null for no limit.</param>
internal sealed class HandshakePace(SemaphoreSlim? turns)
{
    private long _bytes;
    private bool _hasTurn;

    /// <summary>
    /// Makes the turns for one port. A handshake takes a processor for a millisecond or two. Thousands at once would
    /// keep all threads busy, and other clients waiting.
    /// </summary>
    public static SemaphoreSlim NewTurns() => new(Math.Max(1, Environment.ProcessorCount / 2));

    /// <summary>Counts bytes that TLS takes.</summary>
    /// <exception cref="IOException">The handshake is too long.</exception>
    public void Count(long bytes)
    {
        _bytes += bytes;
        if (_bytes > CoordLimits.MaxTlsHandshakeBytes)
        {
            throw new IOException(
                $"its handshake is too long, over {CoordLimits.MaxTlsHandshakeBytes} bytes. Give it fewer "
                + "certificates");
        }
    }

    /// <summary>Waits until TLS may compute. Leaves the present thread, because it may poll other sockets.</summary>
    public async ValueTask BeginTurnAsync(CancellationToken cancellationToken)
    {
        await Task.Yield();
        if (turns is not null)
        {
            await turns.WaitAsync(cancellationToken);
            _hasTurn = true;
        }
    }

    /// <summary>Call it before each wait for the other side. Then a silent stranger holds up nobody.</summary>
    public void EndTurn()
    {
        if (_hasTurn)
        {
            _hasTurn = false;
            turns!.Release();
        }
    }
}
