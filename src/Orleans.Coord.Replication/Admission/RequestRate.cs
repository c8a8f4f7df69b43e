namespace Orleans.Coord.Replication;

/// <summary>
/// Limits the requests that a member serves in a second: a token bucket that holds the tokens of one second, and is
/// full at first.
/// </summary>
/// <param name="perSecond">The rate, above 0.</param>
internal sealed class RequestRate(int perSecond)
{
    // Tokens are counted in thousandths, so that each millisecond adds a whole number of them.
    private const long Token = 1000;

    private long _left = Token * perSecond;
    private long? _filledMs;

    /// <summary>The rate.</summary>
    public int PerSecond => perSecond;

    /// <summary>Whether the next request must wait.</summary>
    public bool IsUsedUp => _left < Token;

    /// <summary>A turn begins.</summary>
    public void BeginTurn(long nowMs)
    {
        long passedMs = Math.Min(nowMs - (_filledMs ?? nowMs), 1000);
        (_left, _filledMs) = (Math.Min(Token * perSecond, _left + (passedMs * perSecond)), nowMs);
    }

    /// <summary>A request was served.</summary>
    public void Take() => _left -= Token;
}
