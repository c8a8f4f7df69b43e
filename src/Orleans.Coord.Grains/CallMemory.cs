namespace Orleans.Coord.Grains;

/// <summary>Bytes that a silo keeps for all grain calls that wait or are in progress.</summary>
/// <param name="maxBytes">The limit; 0 for none.</param>
internal sealed class CallMemory(long maxBytes)
{
    private const int LittleBytes = 4 << 20;
    private const int ClientPart = 8;

    private long _bytes;

    /// <summary>The limit; 0 for none.</summary>
    public long MaxBytes => maxBytes;

    /// <summary>Whether further calls must be refused.</summary>
    public bool IsOver => IsAbove(maxBytes);

    /// <summary>Whether clients with many calls must leave the rest to others.</summary>
    public bool IsHigh => IsAbove(maxBytes / 2);

    /// <summary>
    /// Whether one more call of a client may wait. Waiting calls never take the last quarter of the limit, so clients
    /// that make one call after the other are still served. Once memory is short, a client may have only a part
    /// of what is left. So clients with few waiting calls are refused last.
    /// </summary>
    /// <param name="waitingBytes">What the client's waiting calls take already.</param>
    public bool MayWait(long waitingBytes) =>
        !IsHigh || (waitingBytes < LittleBytes && !IsAbove((maxBytes / 4 * 3) - (ClientPart * waitingBytes)));

    /// <summary>Changes the number of bytes.</summary>
    public void Add(long bytes) => Invariant.Check(Interlocked.Add(ref _bytes, bytes) >= 0);

    private bool IsAbove(long bytes) => maxBytes > 0 && Volatile.Read(ref _bytes) > bytes;
}
