namespace Orleans.Coord.Grains;

/// <summary>
/// How much memory the answers take that Orleans has not sent yet. Orleans keeps them until the client reads, and does
/// not say when one has left. Only the garbage collector knows. So this keeps weak references: to one answer in every
/// 16 KiB, which stands for all of them.
/// </summary>
/// <param name="maxBytes">The limit; 0 for none.</param>
internal sealed class UnsentAnswers(long maxBytes)
{
    /// <summary>Smaller answers are refused only above twice the limit.</summary>
    public const int LargeBytes = 4 << 10;

    private const int SampleBytes = 16 << 10;

    // What Orleans keeps for an answer, besides its content.
    private const int AnswerBytes = 1 << 10;

    // How often this may ask for a collection. It runs in the background, but takes processor time.
    private const long CollectionMs = 1_000;

    // The same after many new answers. Otherwise the silo could send only its limit in each second.
    private const long BusyCollectionMs = 200;

    // The replica does this many reads in a few milliseconds, unless they are large.
    private const int ManyCalls = 500;

    private readonly Lock _lock = new();

    // Those in use come first. The others are used again, because it takes time to make and to free one.
    private readonly List<Sample> _samples = [];
    private int _used;
    private long _bytes;
    private long _unsampled;
    private long _youngBytes;
    private long _newBytes;
    private long _busyUntilMs;
    private long _nextSweep = maxBytes / 8;
    private long _collectedMs;
    private int _seenCollections;
    private int _calls;

    /// <summary>Whether so many answers are still to come that further calls should wait.</summary>
    public bool HasManyCalls => Volatile.Read(ref _calls) > ManyCalls;

    /// <summary>Whether answers that nobody has asked for yet may stay in memory.</summary>
    public bool HasSpare => maxBytes == 0 || Volatile.Read(ref _bytes) <= maxBytes / 4;

    /// <summary>Whether clients that do not read must be disconnected soon.</summary>
    public bool IsHigh => IsAbove(maxBytes / 2);

    /// <summary>Whether a request must be refused.</summary>
    public bool IsOver => IsAbove(2 * maxBytes);

    /// <summary>Whether a large answer to a read must be refused.</summary>
    public bool IsFull => IsAbove(maxBytes);

    /// <summary>Whether a large read should wait for a collection, so that it need not be refused.</summary>
    public bool IsNearlyFull => IsAbove(maxBytes / 4 * 3);

    /// <summary>The most for a reply and its objects together. It leaves room for small answers.</summary>
    public long MostDecodedBytes => maxBytes == 0 ? long.MaxValue : maxBytes / 4 * 7;

    /// <summary>Whether so many more bytes stay within <see cref="MostDecodedBytes"/>.</summary>
    public bool HasRoom(long bytes) => !IsAbove(MostDecodedBytes - bytes);

    /// <summary>Reserves room for the objects that a reply becomes. The caller must <see cref="Settle"/> it.</summary>
    public bool TryReserve(long bytes)
    {
        if (!HasRoom(bytes))
        {
            return false;
        }

        lock (_lock)
        {
            bool fits = _bytes <= MostDecodedBytes - bytes;
            _bytes += fits ? bytes : 0;
            return fits;
        }
    }

    /// <summary>Replaces reserved room with an answer of so many bytes. It is null if it could not be made.</summary>
    public void Settle(long reserved, object? answer, long bytes)
    {
        lock (_lock)
        {
            _bytes -= reserved;
            if (answer is not null)
            {
                Add(answer, bytes);
            }
        }
    }

    /// <summary>A call begins that will have an answer.</summary>
    public void Expect() => Interlocked.Increment(ref _calls);

    /// <summary>The replica has answered.</summary>
    public void Answered() => Interlocked.Decrement(ref _calls);

    /// <summary>Counts what is about to be given to Orleans, as long as anybody uses it.</summary>
    public void Add(object answer, long bytes)
    {
        if (maxBytes == 0 || Interlocked.Add(ref _unsampled, bytes + AnswerBytes) < SampleBytes)
        {
            return;
        }

        long all = Interlocked.Exchange(ref _unsampled, 0);
        lock (_lock)
        {
            if (_used == _samples.Count)
            {
                _samples.Add(new Sample());
            }

            Sample sample = _samples[_used++];
            sample.Answer.SetTarget(answer);
            sample.Bytes = all;
            _bytes += all;
            _youngBytes += all;
            if ((_newBytes += all) > maxBytes / 2)
            {
                _newBytes = 0;
                Volatile.Write(ref _busyUntilMs, Environment.TickCount64 + CollectionMs);
            }

            if (_bytes > _nextSweep)
            {
                Sweep();
            }
        }
    }

    /// <summary>
    /// Counts bytes as long as the returned object lives. A large array itself would count until a full collection.
    /// </summary>
    public object NewToken(int bytes)
    {
        object token = new();
        Add(token, bytes);
        return token;
    }

    /// <summary>Lets the garbage collector find the answers that Orleans has dropped.</summary>
    public void Collect()
    {
        long now = Environment.TickCount64;
        bool isBusy = now < Volatile.Read(ref _busyUntilMs);
        if (now - Interlocked.Read(ref _collectedMs) > (isBusy ? BusyCollectionMs : CollectionMs))
        {
            Interlocked.Exchange(ref _collectedMs, now);
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }
    }

    private bool IsAbove(long limit)
    {
        if (maxBytes == 0 || Volatile.Read(ref _bytes) <= limit)
        {
            return false;
        }

        lock (_lock)
        {
            Sweep();
            if (_bytes > limit && _youngBytes > maxBytes / 4)
            {
                // A collection of young objects is quick, and finds the sent answers. Large arrays do not start one.
                _youngBytes = 0;
                GC.Collect(1);
                Sweep();
            }

            if (_bytes <= limit)
            {
                return false;
            }
        }

        // Most of it may be garbage that nobody has noticed yet.
        Collect();
        return true;
    }

    private void Sweep()
    {
        int collections = GC.CollectionCount(0);
        if (collections == _seenCollections)
        {
            return;
        }

        _seenCollections = collections;
        int used = 0;
        for (int i = 0; i < _used; i++)
        {
            if (_samples[i].Answer.TryGetTarget(out _))
            {
                (_samples[used], _samples[i]) = (_samples[i], _samples[used]);
                used++;
            }
            else
            {
                _bytes -= _samples[i].Bytes;
            }
        }

        _used = used;
        _nextSweep = _bytes + (maxBytes / 8);
    }

    private sealed class Sample
    {
        public WeakReference<object> Answer { get; } = new(null!);

        public long Bytes { get; set; }
    }
}
