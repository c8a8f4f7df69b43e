using System.Runtime.InteropServices;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// The leader's memory of when each session was last heard. Deadlines are in tick buckets, as in ZooKeeper's expiry
/// queue, but updated lazily. A touch only changes the deadline. If a session turns up in its bucket too early, it
/// moves to a later one. This is not replicated: a new leader grants every session a full time-out.
/// </summary>
public sealed class SessionLeases
{
    // How far ahead empty buckets are skipped. No host sleeps for longer.
    private const int LookAheadMs = 1000;

    private readonly int _bucketMs;
    private readonly Dictionary<long, Lease> _leases = new(IdComparer.Instance);
    private readonly Dictionary<long, List<long>> _buckets = new(IdComparer.Instance);

    // The generation that the expiry of each session names.
    private readonly Dictionary<long, int> _revoked = new(IdComparer.Instance);
    private long _nextBucket = long.MinValue;

    /// <summary>Creates an empty table.</summary>
    /// <param name="bucketMs">Resolution of expiry, in milliseconds. A session lives up to this much longer.</param>
    public SessionLeases(int bucketMs)
    {
        Invariant.Check(bucketMs > 0);
        _bucketMs = bucketMs;
    }

    /// <summary>Number of sessions with a lease.</summary>
    public int Count => _leases.Count;

    /// <summary>The earliest time at which <see cref="CollectExpired"/> may find a session.</summary>
    internal long DueMs => _buckets.Count == 0 ? long.MaxValue : _nextBucket * _bucketMs;

    /// <summary>Starts or renews a session's lease.</summary>
    public void Grant(long sessionId, int generation, int timeoutMs, long nowMs)
    {
        Invariant.Check(timeoutMs > 0);
        ref Lease lease = ref CollectionsMarshal.GetValueRefOrAddDefault(_leases, sessionId, out bool exists);
        lease.Generation = generation;
        if (_revoked.TryGetValue(sessionId, out int expired) && generation > expired)
        {
            // The client came back before the expiry, which will have no effect.
            _revoked.Remove(sessionId);
        }

        lease.TimeoutMs = timeoutMs;
        (lease.DeadlineMs, lease.WasExcused) = (nowMs + timeoutMs, false);
        // A client may come back with a shorter time-out.
        if (!exists || lease.Expiring || BucketOf(lease.DeadlineMs) < lease.Bucket)
        {
            lease.Expiring = false;
            lease.Bucket = PutInBucket(sessionId, lease.DeadlineMs);
        }
    }

    /// <summary>The session's client was heard.</summary>
    public void Touch(long sessionId, long nowMs)
    {
        ref Lease lease = ref CollectionsMarshal.GetValueRefOrNullRef(_leases, sessionId);
        if (!System.Runtime.CompilerServices.Unsafe.IsNullRef(ref lease))
        {
            (lease.DeadlineMs, lease.WasExcused) = (nowMs + lease.TimeoutMs, false);
        }
    }

    /// <summary>The session has ended.</summary>
    public void Remove(long sessionId)
    {
        _leases.Remove(sessionId);
        _revoked.Remove(sessionId);
    }

    /// <summary>This member no longer leads, so another member keeps the deadlines.</summary>
    public void Clear()
    {
        _leases.Clear();
        _buckets.Clear();
        _revoked.Clear();
        _nextBucket = long.MinValue;
    }

    /// <summary>Nobody could reach the leader, so every session gets a full time-out again.</summary>
    public void GrantAll(long nowMs)
    {
        foreach (long id in _leases.Keys)
        {
            Touch(id, nowMs);
        }
    }

    /// <summary>
    /// The leader was paused for so many milliseconds, so every session gets that much more time. After a long pause,
    /// it gets a full time-out instead, but only once until its client is heard. Pauses may come again and again.
    /// </summary>
    internal void ExtendAll(long ms, bool isLong, long nowMs)
    {
        foreach (long id in _leases.Keys)
        {
            ref Lease lease = ref CollectionsMarshal.GetValueRefOrNullRef(_leases, id);
            lease.DeadlineMs = isLong && !lease.WasExcused ? nowMs + lease.TimeoutMs : lease.DeadlineMs + ms;
            lease.WasExcused |= isLong;
        }
    }

    /// <summary>Milliseconds until the deadline, negative once it has passed; null for an unknown session.</summary>
    public long? Remaining(long sessionId, long nowMs) =>
        _leases.TryGetValue(sessionId, out Lease lease) ? lease.DeadlineMs - nowMs : null;

    /// <summary>
    /// All sessions, each with its time-out and the time left, in milliseconds. Do not keep the list.
    /// </summary>
    public IEnumerable<(long SessionId, int TimeoutMs, long RemainingMs)> All(long nowMs) =>
        _leases.Select(lease => (lease.Key, lease.Value.TimeoutMs, lease.Value.DeadlineMs - nowMs));

    /// <summary>
    /// Finds sessions whose deadline has passed, at most <paramref name="max"/>. It returns each only once until it is
    /// granted again. The rest stay for the next call, so that a mass expiry is spread.
    /// </summary>
    public void CollectExpired(long nowMs, int max, List<(long SessionId, int Generation)> expired)
    {
        if (_nextBucket == long.MinValue)
        {
            return;
        }

        long current = nowMs / _bucketMs;
        while (_nextBucket <= current && _buckets.Count > 0)
        {
            if (_buckets.TryGetValue(_nextBucket, out List<long>? bucket) && !EmptyBucket(bucket, nowMs, max, expired))
            {
                return;
            }

            _buckets.Remove(_nextBucket);
            _nextBucket++;
        }

        // So that a host sleeps until a bucket with sessions is due, however small the buckets are.
        while (_buckets.Count > 0 && DueMs <= nowMs + LookAheadMs && !_buckets.ContainsKey(_nextBucket))
        {
            _nextBucket++;
        }
    }

    /// <summary>
    /// Whether a session that <see cref="CollectExpired"/> has returned is still silent. If its client was heard
    /// meanwhile, its lease goes on.
    /// </summary>
    internal bool IsStillExpired(long sessionId, long nowMs, out int generation)
    {
        bool isExpiring = _leases.TryGetValue(sessionId, out Lease lease) && lease.Expiring;
        generation = lease.Generation;
        if (isExpiring && lease.DeadlineMs > nowMs)
        {
            _leases[sessionId] = lease with { Expiring = false, Bucket = PutInBucket(sessionId, lease.DeadlineMs) };
            return false;
        }

        return isExpiring;
    }

    /// <summary>The session's expiry is in the log, so no touch can save it any more.</summary>
    internal void Revoke(long sessionId, int generation) => _revoked[sessionId] = generation;

    /// <summary>An expiry was applied, and had no effect.</summary>
    internal void Reinstate(long sessionId, int generation)
    {
        if (_revoked.TryGetValue(sessionId, out int expired) && generation == expired)
        {
            _revoked.Remove(sessionId);
        }
    }

    /// <summary>See <see cref="Revoke"/>.</summary>
    internal bool IsRevoked(long sessionId) => _revoked.ContainsKey(sessionId);

    private bool EmptyBucket(List<long> bucket, long nowMs, int max, List<(long SessionId, int Generation)> expired)
    {
        while (bucket.Count > 0)
        {
            if (expired.Count >= max)
            {
                return false;
            }

            long id = bucket[^1];
            bucket.RemoveAt(bucket.Count - 1);
            ref Lease lease = ref CollectionsMarshal.GetValueRefOrNullRef(_leases, id);
            if (System.Runtime.CompilerServices.Unsafe.IsNullRef(ref lease) || lease.Expiring
                || lease.Bucket != _nextBucket)
            {
                continue;
            }

            if (lease.DeadlineMs > nowMs)
            {
                lease.Bucket = PutInBucket(id, lease.DeadlineMs);
                continue;
            }

            lease.Expiring = true;
            expired.Add((id, lease.Generation));
        }

        return true;
    }

    // A bucket holds the sessions whose deadline lies before its end, so it is checked once all of them have passed.
    private long BucketOf(long deadlineMs) => (deadlineMs / _bucketMs) + 1;

    // Returns the bucket's number.
    private long PutInBucket(long sessionId, long deadlineMs)
    {
        long number = BucketOf(deadlineMs);
        if (_nextBucket == long.MinValue || number < _nextBucket || _buckets.Count == 0)
        {
            _nextBucket = number;
        }

        ref List<long>? bucket = ref CollectionsMarshal.GetValueRefOrAddDefault(_buckets, number, out _);
        (bucket ??= []).Add(sessionId);
        return number;
    }

    private struct Lease
    {
        public int Generation;
        public int TimeoutMs;
        public long DeadlineMs;

        // Its current bucket. Entries in other buckets are ignored.
        public long Bucket;
        public bool Expiring;
        public bool WasExcused;
    }
}
