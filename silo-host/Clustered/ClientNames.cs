namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// The names of the Orleans clients that this silo knows. Orleans sends them to all silos, and keeps those with the
/// same hash in one list. A real client's name is random, so only a hostile one shares its hash with several others.
/// </summary>
/// <param name="nowMs">Returns the time.</param>
internal sealed class ClientNames(Func<long> nowMs)
{
    // Orleans forgets a client within ten seconds after its last connection.
    private const int KeptMs = 10_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<GrainId, int> _connections = [];
    private readonly Dictionary<int, int> _hashes = [];
    private readonly Queue<(GrainId Name, long UntilMs)> _left = [];

    /// <summary>Returns whether a connection may use a name. If so, it must <see cref="Leave"/> at its end.</summary>
    public bool TryEnter(GrainId name)
    {
        lock (_lock)
        {
            while (_left.TryPeek(out (GrainId Name, long UntilMs) oldest) && oldest.UntilMs <= nowMs())
            {
                Forget(_left.Dequeue().Name);
            }

            if (!_connections.TryGetValue(name, out int count))
            {
                int others = _hashes.GetValueOrDefault(name.GetHashCode());
                if (others == CoordLimits.MaxClientsWithSameHash)
                {
                    return false;
                }

                _hashes[name.GetHashCode()] = others + 1;
            }

            _connections[name] = count + 1;
            return true;
        }
    }

    /// <summary>A connection has ended.</summary>
    public void Leave(GrainId name)
    {
        lock (_lock)
        {
            _left.Enqueue((name, nowMs() + KeptMs));
        }
    }

    private void Forget(GrainId name)
    {
        if (--_connections[name] == 0 && _connections.Remove(name) && --_hashes[name.GetHashCode()] == 0)
        {
            _hashes.Remove(name.GetHashCode());
        }
    }
}
