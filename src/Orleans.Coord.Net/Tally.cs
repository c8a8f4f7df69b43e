namespace Orleans.Coord;

/// <summary>A count that any thread may change and read.</summary>
internal sealed class Tally
{
    private long _value;

    public long Value => Volatile.Read(ref _value);

    public void Add(long amount = 1) => Interlocked.Add(ref _value, amount);

    public void Reset() => Volatile.Write(ref _value, 0);
}
