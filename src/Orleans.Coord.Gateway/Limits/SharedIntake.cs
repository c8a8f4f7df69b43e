using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Back-pressure for all connections together: while too many requests are unexecuted, nothing more is read from those
/// that have several of them. It also limits large requests, because a few of them could fill the memory.
/// </summary>
internal sealed class SharedIntake(int maxRequests, int largeRequestBytes, long maxLargeBytes)
{
    // For small requests that wait.
    private readonly long _maxSmallBytes = maxLargeBytes / 4;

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

    /// <summary>Connections that wait to read many bytes.</summary>
    public ReadLine Line { get; } = new();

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
        (maxRequests > 0 && Volatile.Read(ref _requests) >= maxRequests)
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

    /// <summary>Notes requests that were posted. A large one has passed <see cref="TryEnterLarge"/> before.</summary>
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
        bool hasRoom = (maxRequests <= 0 || requests <= maxRequests / 2)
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
                _waits++;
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
    public bool IsLarge(int length) => largeRequestBytes > 0 && length > largeRequestBytes;

    /// <summary>
    /// Whether a small request may be posted. Once waiting ones take twice the limit, a request above an equal share is
    /// refused.
    /// </summary>
    public bool AllowsSmall(int length, int connections)
    {
        if (Volatile.Read(ref _smallBytes) / 2 < maxLargeBytes || length <= maxLargeBytes / Math.Max(1, connections))
        {
            return true;
        }

        Interlocked.Increment(ref _rejectedLarge);
        return false;
    }

    /// <summary>
    /// Takes room for a large request. Returns false if there is none, and it needs more than an equal share.
    /// </summary>
    public bool TryEnterLarge(int length, int connections)
    {
        if (Interlocked.Add(ref _largeBytes, length) <= maxLargeBytes
            || length <= maxLargeBytes / Math.Max(1, connections))
        {
            return true;
        }

        LeaveLarge(length);
        Interlocked.Increment(ref _rejectedLarge);
        return false;
    }

    private void LeaveLarge(int length) => Invariant.Check(Interlocked.Add(ref _largeBytes, -length) >= 0);
}
