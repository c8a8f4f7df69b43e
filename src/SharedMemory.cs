using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orleans.Coord;

/// <summary>
/// Memory that a silo keeps for all its clients together, for as long as each of them likes: output that they do not
/// read, or requests that they do not finish. Beyond the limit, clients that have held much for long must go. The
/// client that happens to come last is rarely the cause.
/// </summary>
/// <typeparam name="T">What stands for a client.</typeparam>
/// <param name="maxBytes">The limit; 0 for none.</param>
/// <param name="originOf">Where a client comes from. If it is given, what the whole origin holds counts too.</param>
internal sealed class SharedMemory<T>(long maxBytes, Func<T, object>? originOf = null)
    where T : class
{
    /// <summary>A client that holds at most this much never has to go.</summary>
    public const int LittleBytes = 8 * 1024;

    private readonly Lock _lock = new();
    private readonly Dictionary<T, Holder> _holders = [];
    private readonly Dictionary<object, StrongBox<long>> _origins = [];

    // The next ones to go, the worst on top. The ranking is valid only while clients do nothing but leave.
    private readonly Stack<T> _worst = [];
    private long _bytes;

    // Counts how often any client has begun to hold memory, or has given some back.
    private long _time;

    /// <summary>What all clients hold.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Whether they hold more than half of the limit.</summary>
    public bool IsHigh => maxBytes > 0 && Bytes > maxBytes / 2;

    /// <summary>Whether they hold more than a quarter of it, so that it pays to save memory.</summary>
    public bool IsShort => maxBytes > 0 && Bytes > maxBytes / 4;

    /// <summary>Counts bytes that several clients hold together.</summary>
    public void Add(long bytes) => Invariant.Check(Interlocked.Add(ref _bytes, bytes) >= 0);

    /// <summary>Notes what a client holds now. Calls for the same client must not overlap.</summary>
    /// <param name="client">The client.</param>
    /// <param name="from">What it held before.</param>
    /// <param name="to">What it holds now.</param>
    /// <param name="common">The part of the difference that <see cref="Add"/> counts. It only ranks the client.</param>
    public void Change(T client, long from, long to, long common = 0)
    {
        Add(to - from - common);
        if (Math.Max(from, to) <= LittleBytes)
        {
            return;
        }

        lock (_lock)
        {
            bool hasGrown = _holders.Remove(client, out Holder before) && to >= from;
            if (to > LittleBytes)
            {
                _holders.Add(client, new Holder(to, hasGrown ? before.Since : _time++, CountAtOrigin(client, to)));
            }

            CountAtOrigin(client, -before.Bytes);
            if (to > LittleBytes || Bytes <= maxBytes)
            {
                _worst.Clear();
            }
        }
    }

    /// <summary>
    /// Beyond the limit, names the client with the largest product of bytes and time. The caller ends it, reports that
    /// it holds nothing, and asks again.
    /// </summary>
    public bool TryEvict([NotNullWhen(true)] out T? client)
    {
        client = null;
        if (maxBytes == 0 || Bytes <= maxBytes)
        {
            return false;
        }

        lock (_lock)
        {
            while (_holders.Count > 0)
            {
                if (_worst.Count == 0)
                {
                    Rank();
                }

                T worst = _worst.Pop();
                if (_holders.Remove(worst, out Holder gone))
                {
                    CountAtOrigin(worst, -gone.Bytes);
                    client = worst;
                    return true;
                }
            }

            return false;
        }
    }

    // One large reply may evict thousands of small holders, and a pass over all for each would take a second.
    // Each eviction changes the weights of its origin. So one pass chooses only a small share.
    private void Rank()
    {
        const int Share = 32;
        long most = 1 + Math.Clamp((Bytes - maxBytes) / LittleBytes, 0, _holders.Count / Share);
        var chosen = new PriorityQueue<T, double>();
        foreach ((T client, Holder holder) in _holders)
        {
            if (chosen.Count < most)
            {
                chosen.Enqueue(client, holder.WeightAt(_time));
            }
            else
            {
                chosen.EnqueueDequeue(client, holder.WeightAt(_time));
            }
        }

        while (chosen.TryDequeue(out T? client, out _))
        {
            _worst.Push(client);
        }
    }

    private StrongBox<long>? CountAtOrigin(T client, long more)
    {
        if (more == 0 || originOf?.Invoke(client) is not { } origin)
        {
            return null;
        }

        StrongBox<long> sum = CollectionsMarshal.GetValueRefOrAddDefault(_origins, origin, out _) ??= new();
        if ((sum.Value += more) == 0)
        {
            _origins.Remove(origin);
        }

        return sum;
    }

    private readonly record struct Holder(long Bytes, long Since, StrongBox<long>? OriginBytes)
    {
        public double WeightAt(long time) => (double)Bytes * (time - Since) * (OriginBytes?.Value ?? 1);
    }
}
