namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// What the planner's host remembers between rounds. Forgetting it only makes the planner wait longer.
/// </summary>
/// <param name="healAfterMs">A silo that is absent for so long is gone.</param>
/// <param name="transferEveryMs">
/// The pause after a transfer of leadership. It shows in the reports only after a moment, and it holds up writes.
/// </param>
internal sealed class PlannerTimers(long healAfterMs, int transferEveryMs = 3000)
{
    private readonly Dictionary<int, long> _absentSince = [];
    private long _nextTransferMs = long.MinValue;

    /// <summary>This host does not plan now. If it does again, it starts to count again.</summary>
    public void Forget() => _absentSince.Clear();

    /// <summary>The silos whose members are to be rebuilt.</summary>
    /// <param name="catalog">Says which silos have members.</param>
    /// <param name="status">The reports of this round.</param>
    /// <param name="isActive">Whether the cluster still lists a silo. Then it is only slow.</param>
    /// <param name="nowMs">A monotonic clock.</param>
    public HashSet<int> Gone(Catalog catalog, GridStatus status, Func<int, bool> isActive, long nowMs)
    {
        HashSet<int> absent =
        [
            .. catalog.Namespaces.SelectMany(static space => space.Members).Select(static member => member.Silo)
                .Concat((catalog.Tombstones ?? []).SelectMany(static ended => ended.Silos))
                .Where(id => status.Find(id) is null && !isActive(id)),
        ];
        foreach (int back in _absentSince.Keys.Except(absent).ToArray())
        {
            _absentSince.Remove(back);
        }

        return [.. absent.Where(id => !_absentSince.TryAdd(id, nowMs) && nowMs - _absentSince[id] >= healAfterMs)];
    }

    /// <summary>The planner's next transfer of leadership, if the pause after the last one is over.</summary>
    public (Space Space, SpaceMember From, SpaceMember To)? TakeTransfer(Planner planner, long nowMs)
    {
        if (nowMs < _nextTransferMs || planner.NextTransfer() is not { } transfer)
        {
            return null;
        }

        _nextTransferMs = nowMs + transferEveryMs;
        return transfer;
    }
}
