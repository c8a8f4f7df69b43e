namespace Orleans.Coord.Gateway;

/// <summary>
/// Lets large requests arrive a few at a time while memory is short. Otherwise all of them would grow together until
/// most lose their connections. If their senders are slow, the line opens. The limit on
/// <see cref="UnfinishedRequests"/> then decides who must go, until a new line begins. Any thread may call this.
/// </summary>
internal sealed class ArrivalLine
{
    // The line opens if a tenth of its room has not arrived within these ticks. It counts ticks instead of time,
    // so that a pause of this process does not blame the senders.
    private const int MostSlowTicks = 5;
    private const int StepPart = 10;

    // It opens by this much in each tick. If all waiters came at once, the first would be no faster than the last.
    private const int OpeningBytes = 4 << 20;

    // With a larger room, silent senders made other large requests wait for more than 250 ms.
    private const int MostRoomBytes = 16 << 20;

    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan _openFor = TimeSpan.FromSeconds(3);

    private readonly RoomLine _line;
    private readonly long _roomBytes;
    private readonly Action _replace;
    private long _arrivedBytes;
    private int _heldUp;
    private int _isWatched;
    private long _extraBytes;

    /// <param name="roomBytes">The total size of the requests that may arrive at the same time.</param>
    /// <param name="replace">Begins a new line, in which the slow senders have no places.</param>
    public ArrivalLine(long roomBytes, Action replace)
    {
        (_roomBytes, _replace) = (roomBytes, replace);
        _line = new RoomLine(() => roomBytes + Volatile.Read(ref _extraBytes));
    }

    /// <summary>Whether the room is small enough to need a line.</summary>
    public bool IsUsed => _roomBytes <= MostRoomBytes;

    /// <summary>Lets time pass. Tests replace it.</summary>
    public Func<TimeSpan, Task> Delay { get; set; } = Task.Delay;

    /// <summary>Adds a request. The caller disposes of its place once it has posted it, or has given up.</summary>
    public RoomLine.Place Join(IWaiting connection, int bytes)
    {
        RoomLine.Place place = _line.Join(connection, (int)Math.Min(bytes, _roomBytes));
        WatchIfNeeded();
        return place;
    }

    /// <summary>Counts bytes of a request that has its turn.</summary>
    public void NoteArrived(int bytes) => Interlocked.Add(ref _arrivedBytes, bytes);

    private void CountHeldUp(int change) => Interlocked.Add(ref _heldUp, change);

    private void WatchIfNeeded()
    {
        if (_line.HasWaiters && Interlocked.Exchange(ref _isWatched, 1) == 0)
        {
            _ = WatchAsync();
        }
    }

    private async Task WatchAsync()
    {
        long before = Volatile.Read(ref _arrivedBytes);
        for (int slowTicks = 0; _line.HasWaiters;)
        {
            await Delay(_tick);
            long arrived = Volatile.Read(ref _arrivedBytes);
            if (arrived - before >= _roomBytes / StepPart)
            {
                (before, slowTicks) = (arrived, 0);
            }
            else if (Volatile.Read(ref _heldUp) == 0 && ++slowTicks == MostSlowTicks)
            {
                await OpenAsync();
                return;
            }
        }

        Volatile.Write(ref _isWatched, 0);
        WatchIfNeeded();
    }

    private async Task OpenAsync()
    {
        while (_line.HasWaiters)
        {
            Interlocked.Add(ref _extraBytes, OpeningBytes);
            _line.Advance();
            await Delay(_tick);
        }

        Volatile.Write(ref _extraBytes, long.MaxValue - _roomBytes);
        _line.Advance();
        await Delay(_openFor);
        _replace();
    }

    /// <summary>While this exists, a request that has its turn waits for the silo, and not for its sender.</summary>
    internal readonly struct HeldUp : IDisposable
    {
        private readonly ArrivalLine? _line;

        /// <param name="line">The request's line; null if it needed no turn.</param>
        public HeldUp(ArrivalLine? line)
        {
            _line = line;
            line?.CountHeldUp(1);
        }

        public void Dispose() => _line?.CountHeldUp(-1);
    }
}
