namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Lets Orleans decode a client's calls only if the heap has room for them. Orleans keeps calls and answers in many
/// places that no grain sees, for instance for a client that has left. So this class looks at the heap itself.
/// </summary>
/// <param name="memoryBytes">The memory for the silo's objects.</param>
/// <param name="heapBytes">Returns the size of all objects, garbage included.</param>
/// <param name="collect">Starts a collection.</param>
/// <param name="nowMs">Returns the time.</param>
internal sealed class HeapRoom(long memoryBytes, Func<long> heapBytes, Action collect, Func<long> nowMs)
{
    // A look at the heap takes a lock of the garbage collector.
    private const int BytesPerLook = 1 << 20;
    private const int LookMs = 10;
    private const int CollectionMs = 1_000;

    // Orleans keeps a stream for up to a minute, and other things for less.
    private const double HalfLifeMs = 10_000;

    private readonly Lock _lock = new();
    private readonly long _mostBytes = memoryBytes / 100 * CoordLimits.MaxCallHeapPercent;

    // This part of the room is for clients that have sent little.
    private readonly long _spareBytes = memoryBytes / 8;
    private long _seenBytes;
    private long _decodingBytes;
    private (long Bytes, long EndsMs) _sinceLook;
    private (long Bytes, long EndsMs) _sinceCollection;

    /// <summary>The room in this process's heap.</summary>
    public static HeapRoom OfProcess(long memoryBytes) => new(
        memoryBytes,
        static () => GC.GetTotalMemory(forceFullCollection: false),
        static () => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false),
        static () => Environment.TickCount64);

    /// <summary>A client connects. It may be a greedy one with a new name, so it must leave some room.</summary>
    public Account NewAccount() => new() { Recent = (_spareBytes / 2, nowMs()) };

    /// <summary>Reserves room for a client's next calls. If there is none, ask again a little later.</summary>
    public bool TryReserve(Account client, long bytes)
    {
        lock (_lock)
        {
            long now = nowMs();
            if (_sinceLook.Bytes >= BytesPerLook || now >= _sinceLook.EndsMs)
            {
                (_seenBytes, _sinceLook) = (heapBytes(), (0, now + LookMs));
            }

            double recent = bytes + (client.Recent.Bytes * double.Exp2((client.Recent.AtMs - now) / HalfLifeMs));
            if (_seenBytes + _decodingBytes + Math.Max(bytes, Math.Min(recent, _spareBytes)) <= _mostBytes)
            {
                client.Recent = (recent, now);
                client.DecodingBytes += bytes;
                _decodingBytes += bytes;
                _sinceCollection.Bytes += bytes;
                return true;
            }

            if (now < _sinceCollection.EndsMs && _sinceCollection.Bytes < _spareBytes)
            {
                return false;
            }

            _sinceCollection = (0, now + CollectionMs);
        }

        // Most of it may be garbage.
        collect();
        return false;
    }

    /// <summary>Orleans has decoded a client's calls. From now on, the heap shows what they take.</summary>
    public void Release(Account client)
    {
        lock (_lock)
        {
            _sinceLook.Bytes += client.DecodingBytes;
            _decodingBytes -= client.DecodingBytes;
            client.DecodingBytes = 0;
        }
    }

    /// <summary>What one connection has reserved.</summary>
    internal sealed class Account
    {
        public long DecodingBytes { get; set; }

        public (double Bytes, long AtMs) Recent { get; set; }
    }
}
