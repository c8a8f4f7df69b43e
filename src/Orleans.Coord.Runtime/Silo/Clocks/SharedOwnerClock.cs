using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Owner;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>An <see cref="OwnerClock"/> on this machine's clocks, which any thread may call.</summary>
internal sealed class SharedOwnerClock
{
    private readonly Lock _gate = new();
    private readonly OwnerClock _clock = new();

    /// <inheritdoc cref="OwnerClock.KnownMs"/>
    public long? KnownMs => Ask(static (clock, now) => clock.KnownMs(now));

    /// <inheritdoc cref="OwnerClock.AheadMs"/>
    public long AheadMs => Ask(static (clock, now) => clock.AheadMs(now));

    /// <inheritdoc cref="OwnerClock.Correct"/>
    public TurnTime Correct() => Ask(static (clock, now) => clock.Correct(now));

    /// <inheritdoc cref="OwnerClock.Follow"/>
    public void Follow(long timeMs) => Tell(now => _clock.Follow(timeMs, now));

    /// <inheritdoc cref="OwnerClock.Heard"/>
    public void Heard(IReadOnlyList<(long WallMs, long? KnownMs)> answers) => Tell(now => _clock.Heard(answers, now));

    /// <inheritdoc cref="OwnerClock.Alone"/>
    public void Alone() => Tell(now => _clock.Alone(now));

    private T Ask<T>(Func<OwnerClock, TurnTime, T> question)
    {
        lock (_gate)
        {
            return question(_clock, ReplicaPump.Now());
        }
    }

    private void Tell(Action<TurnTime> news)
    {
        lock (_gate)
        {
            news(ReplicaPump.Now());
        }
    }
}
