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
    private const int LongPerAddress = 2;

    private readonly SemaphoreSlim[] _lanes =
        [.. Enumerable.Range(0, 2 * Addresses).Select(_ => new SemaphoreSlim(count))];

    private readonly SemaphoreSlim[] _longPlaces =
        [.. Enumerable.Range(0, Addresses).Select(static _ => new SemaphoreSlim(LongPerAddress))];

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
    public SemaphoreSlim LaneOf(EndPoint? remote, long bytes) =>
        bytes > 2 * ShortBytes ? LongLane : _lanes[(bytes > ShortBytes ? Addresses : 0) + NumberOf(remote)];

    /// <summary>
    /// A handshake above 8 KiB keeps one of these places until it ends, because its certificates may take a megabyte.
    /// </summary>
    public SemaphoreSlim LongPlacesOf(EndPoint? remote) => _longPlaces[NumberOf(remote)];

    private static int NumberOf(EndPoint? remote) =>
        HashCode.Combine((remote as IPEndPoint)?.Address) & (Addresses - 1);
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
    private SemaphoreSlim? _place;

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
        if (lane == turns.LongLane && _place is null)
        {
            SemaphoreSlim places = turns.LongPlacesOf(remote);
            await places.WaitAsync(cancellationToken);
            _place = places;
        }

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

    /// <summary>The handshake is over, or has failed.</summary>
    public void End()
    {
        EndTurn();
        Interlocked.Exchange(ref _place, null)?.Release();
    }

    private static async Task ReleaseAsync(SemaphoreSlim lane, TimeSpan pause)
    {
        await Task.Delay(pause);
        lane.Release();
    }
}
