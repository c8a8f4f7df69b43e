using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication.Owner;

/// <summary>
/// Closes the connections of an owner that can no longer prove that it owns the log. Holding back the answers to pings
/// is not enough: a busy ZooKeeper client sends none, and takes the answer to any read as a sign of life.
/// </summary>
/// <remarks>
/// Each write to the store is a proof, because the head's etag fences it. The next owner's claim comes after the last
/// write that succeeded, and gives every session a full time-out. So a client learns in time if it loses its connection
/// two thirds of a time-out after that write began. But the close may never arrive, and a client then waits for two
/// thirds of a time-out after its last answer. So the answers end after one third.
/// </remarks>
internal sealed class OwnerProof(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, ReplicaTime clock, Tickets tickets, ClientTable table)
{
    // A little shorter than the host's pulse, so that this write replaces the pulse and does not add to it.
    private readonly int _everyMs = Math.Min(Ownership.PulseMs * 9 / 10, options.MinSessionTimeoutMs / 4);

    // The oldest write that is under way, of those that are timed.
    private (long Token, long BeganMs)? _writing;
    private long _provenMs = clock.Now.MonotonicMs;
    private long? _heldSinceMs;
    private long _checkedMs = clock.Now.MonotonicMs;

    /// <summary>When <see cref="Tick"/> has something to do, on the monotonic clock.</summary>
    public long DueMs => table.Count == 0 ? long.MaxValue : Math.Max(_provenMs + _everyMs, _checkedMs + (_everyMs / 4));

    /// <summary>Whether the last proof is too old to answer a session.</summary>
    public bool IsLateFor(ClientSession session) => IsOlderThan(options.TimeoutOf(session.Request) / 3);

    /// <summary>The log was given a write.</summary>
    public void Issued(long token) => _writing ??= (token, clock.Now.MonotonicMs);

    /// <summary>
    /// All writes up to this one are in the store. Returns false if Raft must not learn that yet, because the answers
    /// to these writes and pings would renew a client's trust too late. The next write then reports them too.
    /// </summary>
    public bool Persisted(long token)
    {
        if (_writing is { } write && write.Token <= token)
        {
            (_provenMs, _writing) = (write.BeganMs, null);
        }

        ClientSession[] late = IsOlderThan(options.MinSessionTimeoutMs / 3)
            ? [.. table.Live.Concat(table.Attaching.Values).Where(IsLateFor)]
            : [];
        if (late.Length > 0 && _provenMs < (_heldSinceMs ??= clock.Now.MonotonicMs))
        {
            Prove();
            return false;
        }

        // If the second write was too slow as well, only the sessions with short time-outs suffer from it.
        Array.ForEach(late, Close);
        _heldSinceMs = null;
        return true;
    }

    /// <summary>Time has passed. A pause of this process counts too, because the next owner's clock ran on.</summary>
    public void Tick()
    {
        long nowMs = clock.Now.MonotonicMs;
        if (nowMs < DueMs)
        {
            return;
        }

        _checkedMs = nowMs;
        Prove();
        Array.ForEach([.. table.Live.Where(IsInDanger)], Close);
    }

    private void Prove() => raftWork.IsPending |= _writing is null && raft.ConfirmLeadership(tickets.Next());

    private void Close(ClientSession session) =>
        table.Close(session, "this silo has not reached the store for too long, so another may own the log by now");

    private bool IsInDanger(ClientSession session) => IsOlderThan(options.TimeoutOf(session.Request) * 2L / 3);

    private bool IsOlderThan(long ms) => clock.Now.MonotonicMs - _provenMs > ms
        && !(Plants.Built && options.Has(ReplicaFaults.ServeWithoutProof));
}
