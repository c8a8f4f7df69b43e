namespace Orleans.Coord.Simulation;

/// <summary>Sees what the holders of a log in a store are told, from outside the product.</summary>
internal sealed class HolderChecker(SimStoreWorld world, IReadOnlyList<SimHolder> holders)
{
    private readonly SortedList<long, int> _versions = [];
    private long _token;
    private long _timeMs;

    public int Grants { get; private set; }

    /// <summary>The highest zxid that a client was told of its own write.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>How far the time of the newest write is from the true time.</summary>
    public long ClockErrorMs { get; private set; }

    /// <summary>Whether the entries' time stands still, because a cold start had a clock that was behind it.</summary>
    public bool IsTimeStill { get; private set; }

    public int Writes { get; private set; }

    /// <summary>The operator accepts that writes are lost. Tokens must still rise.</summary>
    public void AcceptLoss()
    {
        _versions.Clear();
        Acknowledged = 0;
    }

    /// <summary>A holder has connected again. If it still has its lock, nobody else may have it.</summary>
    public void Returned(SimHolder holder)
    {
        SimHolder? other = holders.FirstOrDefault(one => one != holder && one.Believes);
        SimViolationException.Unless(!holder.Believes || other is null, "exclusion", $"{holder} holds beside {other}");
    }

    /// <summary>An answer may come so late that its holder no longer trusts it. That is no grant.</summary>
    public void Granted(SimHolder holder, long token)
    {
        Acknowledged = Math.Max(Acknowledged, token);
        if (!holder.Believes)
        {
            return;
        }

        SimHolder? other = holders.FirstOrDefault(one => one != holder && one.Believes);
        SimViolationException.Unless(other is null, "exclusion", $"{holder} has got the lock of {other}");
        SimViolationException.Unless(token > _token, "token", $"{holder} has got {token} after {_token}");
        (_token, Grants) = (token, Grants + 1);
        world.Trace(TraceKind.Applied, 0, token, $"granted to {holder}");
    }

    /// <summary>All writes go to one znode, so its versions rise with the zxids unless a write is lost.</summary>
    public void Wrote(long zxid, int version, long timeMs)
    {
        SimViolationException.Unless(_versions.TryAdd(zxid, version), "fence", $"two writes have zxid {zxid}");
        (Writes, IsTimeStill, _timeMs) = (Writes + 1, timeMs == _timeMs, timeMs);
        int at = _versions.IndexOfKey(zxid);
        SimViolationException.Unless(
            (at == 0 || _versions.GetValueAtIndex(at - 1) < version)
            && (at == _versions.Count - 1 || version < _versions.GetValueAtIndex(at + 1)),
            "fence", $"the write at {zxid} has version {version}, so an acknowledged one is lost");
        (Acknowledged, ClockErrorMs) = (Math.Max(Acknowledged, zxid), timeMs - SimStoreWorld.StartWallMs - world.NowMs);
    }
}
