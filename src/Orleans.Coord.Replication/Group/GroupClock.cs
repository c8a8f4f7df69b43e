using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// The time that a leader writes into entries. Entry time never goes back, so one member with a clock far ahead would
/// pass its time on to all later entries. So a leader compares its clock with those of the others. If its own is far
/// from the middle one, it uses the middle one.
/// </summary>
internal sealed class GroupClock
{
    /// <summary>Synchronised clocks differ by less.</summary>
    public const long ToleratedMs = 10_000;

    // What a member's wall clock shows when this member's monotonic clock shows 0.
    private readonly Dictionary<ReplicaId, long> _clocks = [];
    private readonly List<long> _walls = [];
    private TurnTime _turn;
    private long _stampMs;

    /// <summary>A member has shown its clock.</summary>
    public void Heard(ReplicaId member, long wallMs, long monotonicMs) => _clocks[member] = wallMs - monotonicMs;

    /// <summary>The time for an entry, in milliseconds since 1970.</summary>
    /// <param name="now">This member's clocks.</param>
    /// <param name="group">The members whose clocks count.</param>
    /// <param name="lastMs">The time of the last applied entry; 0 for none.</param>
    public long StampMs(in TurnTime now, QuorumConfig group, long lastMs = 0)
    {
        if (_clocks.Count == 0)
        {
            return now.WallMs;
        }

        // Each entry of a turn asks for it, and all of them get the same.
        if (now != _turn)
        {
            (_turn, _stampMs) = (now, Middle(now, group, lastMs));
        }

        return _stampMs;
    }

    /// <summary>The voters whose clocks are far from the middle one, and by how much.</summary>
    public IReadOnlyList<(ReplicaId Member, long OffsetMs)> FarOff(
        in TurnTime now, ReplicaId self, QuorumConfig group, long lastMs = 0)
    {
        long middle = Middle(now, group, lastMs);
        List<(ReplicaId, long)> found = [];
        foreach (ReplicaId voter in group.Voters)
        {
            long wall = voter == self ? now.WallMs
                : _clocks.TryGetValue(voter, out long clock) ? clock + now.MonotonicMs
                : middle;
            if (Math.Abs(wall - middle) > ToleratedMs)
            {
                found.Add((voter, wall - middle));
            }
        }

        return found;
    }

    private long Middle(in TurnTime now, QuorumConfig group, long lastMs)
    {
        _walls.Clear();
        _walls.Add(now.WallMs);
        foreach (ReplicaId voter in group.Voters)
        {
            if (_clocks.TryGetValue(voter, out long clock))
            {
                _walls.Add(clock + now.MonotonicMs);
            }
        }

        // Of two clocks it takes the one nearer to the last entry, because a jump in time deletes znodes with a TTL.
        _walls.Sort();
        (long earlier, long later) = (_walls[(_walls.Count - 1) / 2], _walls[_walls.Count / 2]);
        long middle = later - lastMs < lastMs - earlier ? later : earlier;
        return Math.Abs(middle - now.WallMs) <= ToleratedMs ? now.WallMs : middle;
    }
}
