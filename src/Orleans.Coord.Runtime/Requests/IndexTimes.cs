namespace Orleans.Coord.Runtime.Requests;

/// <summary>Remembers when a growing index reached its newest values. Only the replica's turns use it.</summary>
internal sealed class IndexTimes
{
    private const int Kept = 4096;

    private readonly (long Index, long At)[] _ring = new (long, long)[Kept];
    private long _count;

    /// <summary>Notes where the index is now. Does nothing if it has not grown.</summary>
    /// <param name="index">The index.</param>
    /// <param name="at">The time, by any clock.</param>
    public void Reached(long index, long at)
    {
        if (_count == 0 || index > _ring[(_count - 1) % Kept].Index)
        {
            _ring[_count++ % Kept] = (index, at);
        }
    }

    /// <summary>
    /// When an index was reached; null if it was not reached yet, or so long ago that the time is forgotten.
    /// </summary>
    public long? When(long index)
    {
        long low = Math.Max(0, _count - Kept);
        long high = _count;
        while (low < high)
        {
            long middle = (low + high) / 2;
            if (_ring[middle % Kept].Index < index)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        // An index before the oldest kept one may have been reached long before it.
        bool isKnown = low < _count && (low > _count - Kept || _ring[low % Kept].Index == index);
        return isKnown ? _ring[low % Kept].At : null;
    }
}
