using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Back-pressure for all connections together: while too many requests are unexecuted, nothing more is read from those
/// that have several of them. It also limits large requests, because a few of them could fill the memory.
/// </summary>
internal sealed class SharedIntake
{
    private readonly int _maxRequests;
    private readonly int _largeRequestBytes;
    private readonly long _maxLargeBytes;

    // For small requests that wait.
    private readonly long _maxSmallBytes;

    private readonly RoomLine _largeLine;
    private readonly RoomLine _smallLine;
    private readonly Lock _lock = new();
    private readonly HashSet<IntakeGate> _waiting = [];
    private int _requests;
    private int _parked;
    private int _waiters;
    private long _smallBytes;
    private long _aheadBytes;
    private long _largeBytes;
    private long _waits;
    private long _rejectedLarge;

    // A small request within its share is in the line. It could wait for ever if later ones passed it.
    private volatile bool _hasModestWaiter;

    public SharedIntake(int maxRequests, int largeRequestBytes, long maxLargeBytes)
    {
        (_maxRequests, _largeRequestBytes) = (maxRequests, largeRequestBytes);
        (_maxLargeBytes, _maxSmallBytes) = (maxLargeBytes, maxLargeBytes / 4);
        _largeLine = new RoomLine(() => maxLargeBytes - Volatile.Read(ref _largeBytes));
        _smallLine = new RoomLine(FreeSmallBytes);
        Arrivals = NewArrivals();
        Line = new ReadLine
        {
            IsAhead = () =>
                Volatile.Read(ref _largeBytes) + Volatile.Read(ref _smallBytes) >= CoordLimits.MaxReadAheadBytes / 2,
        };
    }

    /// <summary>Connections that wait to read many bytes.</summary>
    public ReadLine Line { get; }

    /// <summary>Connections that wait to read the rest of a large request.</summary>
    public ArrivalLine Arrivals { get; private set; }

    /// <summary>Requests of all connections that are not executed yet.</summary>
    public int Outstanding => Volatile.Read(ref _requests) + Volatile.Read(ref _parked);

    /// <summary>How often a connection had to wait because all connections together had too many requests.</summary>
    public long Waits => Volatile.Read(ref _waits);

    /// <summary>Large requests that were refused because there was no room.</summary>
    public long RejectedLarge => Volatile.Read(ref _rejectedLarge);

    /// <summary>Whether the silo has read far enough ahead.</summary>
    public bool IsFull => HasTooMany || Volatile.Read(ref _aheadBytes) >= CoordLimits.MaxReadAheadBytes;

    /// <summary>Whether so many wait that pipelines of tiny requests must wait too.</summary>
    public bool HasTooMany =>
        (_maxRequests > 0 && Volatile.Read(ref _requests) >= _maxRequests)
        || (_maxSmallBytes > 0 && Volatile.Read(ref _smallBytes) >= _maxSmallBytes);

    /// <summary>
    /// What a batch counts for. A large request is a batch of its own. It counts as one read ahead, so a few of them do
    /// not slow other connections down.
    /// </summary>
    public IntakeShare ShareOf(int bytes, int frames)
    {
        int length = bytes - FrameDecoder.PrefixBytes;
        bool isLarge = frames == 1 && IsLarge(length);
        return new(frames, isLarge ? 0 : bytes, Math.Min(bytes, InputBuffer.MaxReadBytes), isLarge ? length : 0);
    }

    /// <summary>Notes requests that were posted. A large one was admitted before.</summary>
    public void Enter(IntakeShare share)
    {
        Interlocked.Add(ref _requests, share.Requests);
        Interlocked.Add(ref _smallBytes, share.SmallBytes);
        Interlocked.Add(ref _aheadBytes, share.AheadBytes);
    }

    /// <summary>Counts requests that a gate has parked, or that were executed after that.</summary>
    public void NoteParked(int more) => Interlocked.Add(ref _parked, more);

    /// <summary>Notes requests that count no longer. At half of the limit, the waiting connections continue.</summary>
    public void Leave(IntakeShare share)
    {
        if (share.LargeBytes > 0)
        {
            LeaveLarge(share.LargeBytes);
        }

        int requests = Interlocked.Add(ref _requests, -share.Requests);
        long left = Interlocked.Add(ref _smallBytes, -share.SmallBytes);
        long ahead = Interlocked.Add(ref _aheadBytes, -share.AheadBytes);
        Invariant.Check(requests >= 0 && left >= 0 && ahead >= 0);
        _smallLine.Advance();
        bool hasRoom = (_maxRequests <= 0 || requests <= _maxRequests / 2)
            && (_maxSmallBytes <= 0 || left <= _maxSmallBytes / 2) && ahead <= CoordLimits.MaxReadAheadBytes / 2;
        if (!hasRoom || Volatile.Read(ref _waiters) == 0)
        {
            return;
        }

        IntakeGate[] gates;
        lock (_lock)
        {
            gates = [.. _waiting];
            _waiting.Clear();
            Volatile.Write(ref _waiters, 0);
        }

        foreach (IntakeGate gate in gates)
        {
            gate.SharedHasRoom();
        }
    }

    /// <summary>Whether a connection must wait until its gate is told that there is room.</summary>
    /// <param name="gate">The connection's gate.</param>
    /// <param name="hasManyBytes">Whether its own requests are large enough to wait for the limit on bytes too.</param>
    public bool MustWait(IntakeGate gate, bool hasManyBytes)
    {
        bool IsOverLimit() => hasManyBytes ? IsFull : HasTooMany;
        if (!IsOverLimit())
        {
            return false;
        }

        lock (_lock)
        {
            // Lists the gate first and then checks again. So a thread that makes room between the two steps sees it on
            // the list.
            _waiting.Add(gate);
            Interlocked.Exchange(ref _waiters, _waiting.Count);
            if (IsOverLimit())
            {
                Interlocked.Increment(ref _waits);
                return true;
            }

            _waiting.Remove(gate);
            Volatile.Write(ref _waiters, _waiting.Count);
            return false;
        }
    }

    /// <summary>A connection that has waited is closing.</summary>
    public void Forget(IntakeGate gate)
    {
        lock (_lock)
        {
            _waiting.Remove(gate);
            Volatile.Write(ref _waiters, _waiting.Count);
        }
    }

    /// <summary>Whether a request of this length is a large one.</summary>
    public bool IsLarge(int length) => _largeRequestBytes > 0 && length > _largeRequestBytes;

    /// <summary>
    /// Whether a request may be posted now. One above an equal share needs room. Only a small one within that share may
    /// pass others that wait. This takes the room of a large request.
    /// </summary>
    public bool TryAdmit(int length, int connections)
    {
        // Shares alone bound nothing, because earlier connections keep their larger ones.
        long free = IsLarge(length) ? _maxLargeBytes - Volatile.Read(ref _largeBytes) : FreeSmallBytes();
        bool isModest = length <= _maxLargeBytes / Math.Max(1, connections);
        bool isTooMuch = length - free > _maxLargeBytes / 2;
        if (!IsLarge(length))
        {
            _hasModestWaiter = (isModest && isTooMuch) || (_hasModestWaiter && !_smallLine.IsEmpty);
            return (isModest && !isTooMuch && !_hasModestWaiter) || (_smallLine.IsEmpty && length <= free);
        }

        bool fits = Interlocked.Add(ref _largeBytes, length) <= _maxLargeBytes || (isModest && !isTooMuch);
        if (fits && _largeLine.IsEmpty)
        {
            return true;
        }

        LeaveLarge(length);
        return false;
    }

    /// <summary>Gives a request that was not admitted a place in its line.</summary>
    public RoomLine.Place Join(IWaiting connection, int length)
    {
        Interlocked.Increment(ref _waits);
        return (IsLarge(length) ? _largeLine : _smallLine).Join(connection, length);
    }

    /// <summary>Admits a request that has got its turn.</summary>
    public void Admit(int length) => Interlocked.Add(ref _largeBytes, IsLarge(length) ? length : 0);

    /// <summary>Counts a request that could not wait any longer, because others needed its memory.</summary>
    public void NoteRejected() => Interlocked.Increment(ref _rejectedLarge);

    private ArrivalLine NewArrivals() => new(_maxLargeBytes / 2, () => Arrivals = NewArrivals());

    private long FreeSmallBytes() => (2 * Math.Min(_maxLargeBytes, long.MaxValue / 2)) - Volatile.Read(ref _smallBytes);

    private void LeaveLarge(int length)
    {
        Invariant.Check(Interlocked.Add(ref _largeBytes, -length) >= 0);
        _largeLine.Advance();
    }
}
