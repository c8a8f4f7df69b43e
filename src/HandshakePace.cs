using System.Diagnostics;
using System.Net;

namespace Orleans.Coord;

/// <summary>
/// The turns of one port. A handshake takes a processor for a millisecond or two. Thousands at once would keep all
/// threads busy, and other clients waiting. A long chain of certificates takes half a second. So each handshake first
/// passes a lane, which depends on its address and its length. A flood then fills only its own lanes.
/// </summary>
/// <param name="count">How many handshakes compute at the same time.</param>
internal sealed class HandshakeTurns(int count)
{
    private const int Addresses = 64;
    private const int ShortBytes = 4 << 10;

    private readonly SemaphoreSlim[] _lanes =
        [.. Enumerable.Range(0, 2 * Addresses).Select(_ => new SemaphoreSlim(count))];

    /// <summary>Uses half of the processors, or one.</summary>
    public HandshakeTurns()
        : this(Math.Max(1, Environment.ProcessorCount / 2))
    {
    }

    /// <summary>The turns themselves.</summary>
    public SemaphoreSlim All { get; } = new(count);

    /// <summary>The lane that all handshakes above 8 KiB share.</summary>
    public SemaphoreSlim LongLane { get; } = new(count);

    /// <summary>The lane of a handshake that has sent so many bytes. Some addresses share their lanes.</summary>
    public SemaphoreSlim LaneOf(EndPoint? remote, long bytes)
    {
        int address = HashCode.Combine((remote as IPEndPoint)?.Address) & (Addresses - 1);
        return bytes > 2 * ShortBytes ? LongLane : _lanes[bytes > ShortBytes ? Addresses + address : address];
    }
}

/// <summary>
/// Limits what one TLS handshake may cost. The other side is still a stranger, and chooses how long its certificates
/// take to check. TLS computes between two reads, so each read ends one turn and begins the next.
/// </summary>
/// <param name="turns">Limits how many handshakes compute at the same time.</param>
/// <param name="remote">The other side.</param>
internal sealed class HandshakePace(HandshakeTurns turns, EndPoint? remote)
{
    private long _bytes;

    // Null between turns.
    private SemaphoreSlim? _lane;
    private long _began;

    /// <summary>A name in a stranger's certificate, made safe for the log.</summary>
    public static string ForLog(string name) => string.Concat(name.Take(256).Select(c => char.IsControl(c) ? '?' : c));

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
    /// <param name="offered">Bytes that TLS may take in this turn, and that are not counted yet.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async ValueTask BeginTurnAsync(long offered, CancellationToken cancellationToken)
    {
        await Task.Yield();
        SemaphoreSlim lane = turns.LaneOf(remote, _bytes + offered);
        await lane.WaitAsync(cancellationToken);
        try
        {
            await turns.All.WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException)
        {
            lane.Release();
            throw;
        }

        (_lane, _began) = (lane, Stopwatch.GetTimestamp());
    }

    /// <summary>Call it before each wait for the other side. Then a silent stranger holds up nobody.</summary>
    public void EndTurn()
    {
        if (Interlocked.Exchange(ref _lane, null) is { } lane)
        {
            turns.All.Release();
            // Long handshakes pause as long as they took. Others can then have all their turns in between.
            _ = ReleaseAsync(lane, lane == turns.LongLane ? Stopwatch.GetElapsedTime(_began) : TimeSpan.Zero);
        }
    }

    private static async Task ReleaseAsync(SemaphoreSlim lane, TimeSpan pause)
    {
        await Task.Delay(pause);
        lane.Release();
    }
}

/// <summary>
/// Follows the headers of incoming TLS records (RFC 5246, section 6.2), and refuses a second handshake before TLS sees
/// it. OpenSSL answers each refused hello with an alert. Those would pile up in memory that no limit counts.
/// </summary>
internal sealed class TlsRecords
{
    private const int HeaderBytes = 5;
    private const int LengthAt = 3;
    private const byte Handshake = 22;
    private const byte FirstOfSsl2 = 0x80;

    private byte _type;
    private int _at;
    private int _length;

    /// <summary>Takes the next bytes that TLS reads.</summary>
    /// <exception cref="IOException">They belong to a handshake, and the first one is over.</exception>
    public void Follow(ReadOnlySpan<byte> bytes, bool isEstablished)
    {
        while (!bytes.IsEmpty)
        {
            // SSL 2's hello has another header, so the records after it cannot be found.
            _type = _at == 0 && _type < FirstOfSsl2 ? bytes[0] : _type;
            if (isEstablished && _type is Handshake or >= FirstOfSsl2)
            {
                throw new IOException("it began a second TLS handshake. This server does not renegotiate");
            }

            _length = _at is >= LengthAt and < HeaderBytes ? (_length << 8) | bytes[0] : _length;
            int step = _at < HeaderBytes ? 1 : Math.Min(bytes.Length, HeaderBytes + _length - _at);
            bytes = bytes[step..];
            _at += step;
            if (_at == HeaderBytes + _length)
            {
                (_at, _length) = (0, 0);
            }
        }
    }
}
