namespace Orleans.Coord.Grains;

/// <summary>
/// Places that all Orleans clients of a silo share: for grains of one kind, or for sets of credentials. The last eighth
/// is for clients that have few, compared with what is left. So a client that leaks them cannot keep others out.
/// </summary>
/// <param name="limit">The number of places.</param>
internal sealed class GrainPlaces(int limit)
{
    private const int SparePart = 8;
    private const int LeastPlaceBytes = 8 << 10;
    private const int LeastPlaces = 4_096;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, int> _takenBy = [];
    private int _taken;

    /// <summary>The number of places.</summary>
    public int Limit => limit;

    /// <summary>The memory that one place stands for.</summary>
    public long PlaceBytes { get; private init; } = long.MaxValue;

    /// <summary>How many are taken.</summary>
    public int Taken => Volatile.Read(ref _taken);

    /// <summary>The places for one kind of grain in so much memory; 0 for any amount.</summary>
    public static GrainPlaces In(long bytes)
    {
        bytes = bytes == 0 ? long.MaxValue : Math.Max(bytes, LeastPlaces * LeastPlaceBytes);
        int count = (int)Math.Min(bytes / LeastPlaceBytes, CoordLimits.MaxGrains);
        return new GrainPlaces(count) { PlaceBytes = bytes / count };
    }

    /// <summary>How many places others must give back before a client gets one more.</summary>
    public int MissingFor(int client)
    {
        lock (_lock)
        {
            int mustStayFree = Math.Min(limit / SparePart, SparePart * _takenBy.GetValueOrDefault(client));
            return Math.Max(0, mustStayFree + 1 - (limit - _taken));
        }
    }

    /// <summary>Gives a client a place. Returns false if it gets no more.</summary>
    public bool TryEnter(int client)
    {
        lock (_lock)
        {
            if (MissingFor(client) > 0)
            {
                return false;
            }

            _takenBy[client] = _takenBy.GetValueOrDefault(client) + 1;
            _taken++;
            return true;
        }
    }

    /// <summary>A client gives places back.</summary>
    public void Leave(int client, int count = 1)
    {
        lock (_lock)
        {
            _taken -= count;
            if ((_takenBy[client] -= count) == 0)
            {
                _takenBy.Remove(client);
            }
        }
    }
}

/// <summary>The place of one grain. It counts for the client that calls the grain first.</summary>
/// <param name="places">The places for its kind; null if it must not stay anyway.</param>
internal sealed class GrainPlace(GrainPlaces? places) : IDisposable
{
    private int _count = 1;

    /// <summary>Whether a call has asked for the place, or the grain has ended.</summary>
    public bool IsDecided { get; private set; }

    /// <summary>The client that has it; null if none has.</summary>
    public int? Client { get; private set; }

    /// <summary>The calls that found the grain without a place, and that run or have just ended.</summary>
    public int RecentCalls { get; set; }

    /// <summary>Returns whether the grain may stay. The first call decides.</summary>
    public bool TryTake(int client)
    {
        if (!IsDecided)
        {
            IsDecided = true;
            Client = places?.TryEnter(client) == true ? client : null;
        }

        return Client is not null;
    }

    /// <summary>Takes further places if the grain keeps so many bytes. Returns false if there are too few.</summary>
    public bool TryCover(long bytes)
    {
        for (; places is not null && Client is { } client && _count <= bytes / places.PlaceBytes; _count++)
        {
            if (!places.TryEnter(client))
            {
                return false;
            }
        }

        return true;
    }

    public void Dispose()
    {
        if (Client is { } client)
        {
            places?.Leave(client, _count);
        }

        (IsDecided, Client) = (true, null);
    }
}

/// <summary>
/// A grain that needs a place. Any Orleans client can make Orleans activate a grain for each of endless keys, and an
/// idle grain stays for minutes.
/// </summary>
internal interface ICountedGrain
{
    /// <summary>If the grain gets none, <see cref="CallGuard"/> ends it after its calls.</summary>
    GrainPlace Place { get; }
}
