namespace Orleans.Coord.Grains;

/// <summary>The cap on a silo's grains of one kind, see <see cref="CoordLimits.MaxGrains"/>.</summary>
internal sealed class GrainPlaces(int limit)
{
    private const int BytesPerPlace = 8 << 10;
    private const int LeastPlaces = 4_096;

    private int _taken;

    /// <summary>The number of places.</summary>
    public int Limit => limit;

    /// <summary>How many are taken.</summary>
    public int Taken => Volatile.Read(ref _taken);

    /// <summary>The places of a silo with this budget for replies; 0 for no limit on those.</summary>
    public static GrainPlaces For(long replyBytes) => new((int)Math.Clamp(
        replyBytes == 0 ? long.MaxValue : replyBytes / BytesPerPlace, LeastPlaces, CoordLimits.MaxGrains));

    /// <summary>Takes a place. Returns false if none is free.</summary>
    public bool TryEnter()
    {
        bool fits = Interlocked.Increment(ref _taken) <= limit;
        Interlocked.Add(ref _taken, fits ? 0 : -1);
        return fits;
    }

    /// <summary>Gives a place back.</summary>
    public void Leave() => Interlocked.Decrement(ref _taken);
}

/// <summary>The place of one grain. Its first call takes it.</summary>
/// <param name="places">The places for its kind; null if it must not stay anyway.</param>
internal sealed class GrainPlace(GrainPlaces? places) : IDisposable
{
    private GrainPlaces? _places = places;
    private bool _isDecided;

    /// <summary>A hash of the id of the client that has it; null if the grain has no place.</summary>
    public int? Client { get; private set; }

    /// <summary>Whether the call that took it came from a silo, and not from an Orleans client.</summary>
    public bool IsOfSilo { get; private set; }

    /// <summary>The calls that found the grain without a place, and that run or have just ended.</summary>
    public int RecentCalls { get; set; }

    /// <summary>Returns whether the grain may stay. The first call decides.</summary>
    public bool TryTake(int client, bool isOfSilo = false)
    {
        IsOfSilo = _isDecided ? IsOfSilo : isOfSilo;
        Client = !_isDecided && _places?.TryEnter() == true ? client : Client;
        _isDecided = true;
        return Client is not null;
    }

    /// <summary>Lets the grain stay without being counted, because something else limits its kind.</summary>
    public void Waive()
    {
        Dispose();
        (_places, Client) = (null, 0);
    }

    public void Dispose()
    {
        if (Client is not null)
        {
            _places?.Leave();
        }

        (_isDecided, Client) = (true, null);
    }
}

/// <summary>
/// A grain that needs a place. An application may name millions of znodes, and an idle grain stays for minutes.
/// </summary>
internal interface ICountedGrain
{
    /// <summary>If the grain gets none, <see cref="CallGuard"/> ends it after its calls.</summary>
    GrainPlace Place { get; }
}
