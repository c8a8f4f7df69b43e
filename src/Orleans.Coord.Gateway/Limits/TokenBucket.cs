namespace Orleans.Coord.Gateway;

/// <summary>
/// Allows a number of events per second, and the same number at once after a quiet second. A quarter more is kept for
/// origins that have had none in this second. So one origin cannot keep all others out.
/// </summary>
/// <param name="perSecond">The number of events; 0 for no limit.</param>
/// <param name="nowMs">The clock, in milliseconds.</param>
internal sealed class TokenBucket(int perSecond, Func<long> nowMs)
{
    private const long UnitsPerToken = 1000;
    private const int SparePart = 4;

    private readonly Lock _lock = new();
    private readonly HashSet<object> _served = [];
    private long _units = perSecond * UnitsPerToken;
    private long _lastMs = nowMs();
    private int _sparesTaken;

    /// <summary>Takes a token. Returns false if there is none.</summary>
    public bool TryTake(object origin)
    {
        if (perSecond <= 0)
        {
            return true;
        }

        lock (_lock)
        {
            long now = nowMs();
            long full = perSecond * UnitsPerToken;
            _units = Math.Min(full, _units + (Math.Clamp(now - _lastMs, 0, UnitsPerToken) * perSecond));
            if (now / 1000 > _lastMs / 1000)
            {
                _served.Clear();
                _sparesTaken = 0;
            }

            _lastMs = now;
            if (_units >= UnitsPerToken)
            {
                _units -= UnitsPerToken;
            }
            else if (_served.Contains(origin) || _sparesTaken++ * SparePart >= perSecond)
            {
                return false;
            }

            _served.Add(origin);
            return true;
        }
    }
}
