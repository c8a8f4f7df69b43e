namespace Orleans.Coord.Grains;

/// <summary>
/// Counts the grains of one kind on this silo. Any Orleans client can make Orleans activate a grain for each of endless
/// keys, and an idle grain stays for minutes.
/// </summary>
internal sealed class GrainPlaces
{
    private int _taken;

    /// <summary>The grains that are counted.</summary>
    public int Taken => Volatile.Read(ref _taken);

    /// <summary>Counts a grain. Returns false if there are too many, so that it must not stay.</summary>
    public bool TryEnter() => Interlocked.Increment(ref _taken) <= CoordLimits.MaxGrains;

    /// <summary>A counted grain ends, whether it had a place or not.</summary>
    public void Leave() => Interlocked.Decrement(ref _taken);
}

/// <summary>A grain that <see cref="GrainPlaces"/> counts.</summary>
internal interface ICountedGrain
{
    /// <summary>Whether it may stay. If not, <see cref="CallGuard"/> ends it after its calls.</summary>
    bool HasPlace { get; }
}
