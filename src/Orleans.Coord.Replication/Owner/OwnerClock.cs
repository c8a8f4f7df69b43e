namespace Orleans.Coord.Replication.Owner;

/// <summary>
/// The time of a log in a store, as one silo knows it. Leases and times to live end by this time, so it must not jump
/// when the owner changes. A group corrects its leader's clock, but an owner is a group of one. So each silo learns the
/// time from the owner, and goes on from there if it becomes the owner itself.
/// </summary>
internal sealed class OwnerClock
{
    // The log's time when this silo's monotonic clock showed 0; null until this silo has owned or followed the log.
    private long? _baseMs;

    // The same for the middle one of the silos' wall clocks, when they were last asked.
    private long? _middleBaseMs;

    // Whether the log has run on this silo's wall clock since this silo last took it over.
    private bool _hasSetTime;

    /// <summary>The log's time, for other silos; null if this silo does not know it.</summary>
    public long? KnownMs(in TurnTime now) => _baseMs + now.MonotonicMs;

    /// <summary>The owner has just told its time.</summary>
    public void Follow(long timeMs, in TurnTime now) => (_baseMs, _hasSetTime) = (timeMs - now.MonotonicMs, false);

    /// <summary>This silo may claim the log, and the other running silos have just answered.</summary>
    /// <param name="answers">Each one's wall clock, and its <see cref="KnownMs"/>.</param>
    /// <param name="now">This silo's clocks.</param>
    public void Heard(IReadOnlyList<(long WallMs, long? KnownMs)> answers, in TurnTime now)
    {
        // The latest, because a time that a silo has learnt can only lag: by a late answer, or a paused machine.
        long? knownMs = answers.Select(static one => one.KnownMs).Append(_baseMs + now.MonotonicMs).Max();
        (_baseMs, _hasSetTime) = (knownMs - now.MonotonicMs, false);

        // If no silo has run with the log, the middle clock counts.
        _middleBaseMs = Middle(answers.Select(static one => one.WallMs), now) - now.MonotonicMs;
    }

    /// <summary>How far this silo's wall clock is ahead of the log's time; 0 if they agree.</summary>
    public long AheadMs(in TurnTime now) =>
        now.WallMs - KnownMs(now) is long aheadMs && Math.Abs(aheadMs) > GroupClock.ToleratedMs ? aheadMs : 0;

    /// <summary>
    /// The owner is the only silo. Like a single member, it then lets the log follow a jump of its wall clock, as after
    /// the machine has slept. A clock that was wrong from the take-over on does not count.
    /// </summary>
    public void Alone(in TurnTime now) => _baseMs = _hasSetTime ? now.WallMs - now.MonotonicMs : _baseMs;

    /// <summary>The time for the owner's turn: this silo's own, unless its wall clock is far from the log's.</summary>
    public TurnTime Correct(in TurnTime now)
    {
        long timeMs = (_baseMs ?? _middleBaseMs) + now.MonotonicMs ?? now.WallMs;
        timeMs = Math.Abs(timeMs - now.WallMs) <= GroupClock.ToleratedMs ? now.WallMs : timeMs;
        (_baseMs, _hasSetTime) = (timeMs - now.MonotonicMs, _hasSetTime || timeMs == now.WallMs);
        return now with { WallMs = timeMs };
    }

    // Of two middle clocks, the earlier one shortens no lease.
    private static long Middle(IEnumerable<long> othersMs, in TurnTime now)
    {
        long[] walls = [.. othersMs.Append(now.WallMs).Order()];
        return walls[(walls.Length - 1) / 2];
    }
}
