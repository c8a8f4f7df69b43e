using System.Diagnostics;
using System.Net;

namespace Orleans.Coord;

/// <summary>
/// The turns of one port. A handshake takes a processor for a millisecond or two. Thousands at once would keep all
/// threads busy, and other clients waiting. A long chain of certificates takes half a second. So each handshake first
/// passes a lane, which depends on its address and its length. A flood then fills only its own lanes.
/// </summary>
/// <remarks>
/// After a failover, more clients may come than can be served before they give up and try again. So handshakes that
/// have begun pass the new ones. Otherwise the port would begin all of them, and finish none.
/// </remarks>
/// <param name="count">How many handshakes compute at the same time.</param>
internal sealed class HandshakeTurns(int count)
{
    private const int Addresses = 64;
    private const int ShortBytes = 4 << 10;
    private const int LongPerAddress = 2;

    // Handshakes that have begun get up to this many turns for each new one.
    private const int LaterTurns = 8;

    // Each address has lanes for new handshakes, for short ones that have begun, and for longer ones. A handshake needs
    // several later turns, so their lane is wider.
    private readonly (HandshakeLane New, HandshakeLane Begun, HandshakeLane Longer)[] _lanes =
    [
        .. Enumerable.Range(0, Addresses)
            .Select(_ => (new HandshakeLane(count), new HandshakeLane(3 * count), new HandshakeLane(count))),
    ];

    private readonly SemaphoreSlim[] _stages = [new(count), new(LaterTurns * count)];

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
    public HandshakeLane LongLane { get; } = new(count);

    /// <summary>The lane of a handshake that has sent so many bytes. Some addresses share their lanes.</summary>
    public HandshakeLane LaneOf(EndPoint? remote, long bytes, bool hasBegun = false) =>
        bytes > 2 * ShortBytes ? LongLane
        : bytes > ShortBytes ? _lanes[NumberOf(remote)].Longer
        : hasBegun ? _lanes[NumberOf(remote)].Begun
        : _lanes[NumberOf(remote)].New;

    /// <summary>Where the lanes of new handshakes join, or those of the others.</summary>
    public SemaphoreSlim StageOf(bool hasBegun) => _stages[hasBegun ? 1 : 0];

    /// <summary>
    /// A handshake above 8 KiB keeps one of these places until it ends, because its certificates may take a megabyte.
    /// </summary>
    public SemaphoreSlim LongPlacesOf(EndPoint? remote) => _longPlaces[NumberOf(remote)];

    private static int NumberOf(EndPoint? remote) =>
        HashCode.Combine((remote as IPEndPoint)?.Address) & (Addresses - 1);
}

/// <summary>
/// A semaphore for handshakes. If its line is slow, most turns go to the newest one, because the oldest may give up
/// before it is done. This is adaptive LIFO (Maurer, "Fail at Scale", 2015).
/// </summary>
/// <param name="count">How many may pass at the same time.</param>
internal sealed class HandshakeLane(int count)
{
    private const int SlowMs = 1000;

    // The oldest still gets every fourth turn, so that a flood cannot keep it out for good.
    private const int OldestEvery = 4;

    private readonly Lock _lock = new();
    private readonly LinkedList<(TaskCompletionSource Turn, long SinceMs)> _waiting = [];
    private uint _turns;

    // A line is also too slow if its waiters lose their connections, for instance to newer ones.
    private long _slowUntilMs;

    /// <summary>How many more may pass without waiting.</summary>
    public int CurrentCount { get; private set; } = count;

    /// <summary>The time in milliseconds. Tests replace it.</summary>
    public Func<long> NowMs { get; init; } = static () => Environment.TickCount64;

    /// <summary>Waits for a turn. Unless this throws, the caller must call <see cref="Release"/>.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        LinkedListNode<(TaskCompletionSource Turn, long)> place;
        lock (_lock)
        {
            if (CurrentCount > 0)
            {
                CurrentCount--;
                return;
            }

            place = _waiting.AddLast((new(TaskCreationOptions.RunContinuationsAsynchronously), NowMs()));
        }

        await using CancellationTokenRegistration leaving = cancellationToken.Register(() =>
        {
            lock (_lock)
            {
                if (place.Value.Turn.TrySetCanceled(cancellationToken))
                {
                    _waiting.Remove(place);
                    _slowUntilMs = NowMs() + SlowMs;
                }
            }
        });
        await place.Value.Turn.Task;
    }

    /// <summary>Ends a turn.</summary>
    public void Release()
    {
        lock (_lock)
        {
            if (_waiting.First is not { } next)
            {
                CurrentCount++;
                return;
            }

            bool isSlow = NowMs() - next.Value.SinceMs > SlowMs || NowMs() < _slowUntilMs;
            next = isSlow && ++_turns % OldestEvery != 0 ? _waiting.Last! : next;
            _waiting.Remove(next);
            next.Value.Turn.SetResult();
        }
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
    private bool _hasBegun;

    // Null between turns.
    private HandshakeLane? _lane;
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
        HandshakeLane lane = turns.LaneOf(remote, _bytes + offered, _hasBegun);
        if (lane == turns.LongLane && _place is null)
        {
            SemaphoreSlim places = turns.LongPlacesOf(remote);
            await places.WaitAsync(cancellationToken);
            _place = places;
        }

        await lane.WaitAsync(cancellationToken);
        try
        {
            await PassAsync(turns.StageOf(_hasBegun), cancellationToken);
        }
        catch (OperationCanceledException)
        {
            lane.Release();
            throw;
        }

        (_lane, _began, _hasBegun) = (lane, Stopwatch.GetTimestamp(), _bytes + offered > 0);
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

    private async Task PassAsync(SemaphoreSlim stage, CancellationToken cancellationToken)
    {
        await stage.WaitAsync(cancellationToken);
        try
        {
            await turns.All.WaitAsync(cancellationToken);
        }
        finally
        {
            stage.Release();
        }
    }

    private static async Task ReleaseAsync(HandshakeLane lane, TimeSpan pause)
    {
        await Task.Delay(pause);
        lane.Release();
    }
}
