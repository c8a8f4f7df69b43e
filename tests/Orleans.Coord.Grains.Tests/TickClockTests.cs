namespace Orleans.Coord.Grains.Tests;

public sealed class TickClockTests : IDisposable
{
    private const int TickMs = 20;
    private readonly TickClock _clock = new(() => { }, 1000, TickMs, 5, new ClockThread { PhaseMs = 0 });

    public void Dispose() => _clock.Dispose();

    [Fact]
    public void Ticks_are_counted_whole_and_none_is_lost_between_turns()
    {
        _clock.Sleep(5);
        Assert.Equal(0, _clock.Take(1019));
        _clock.Sleep(5);
        Assert.Equal(2, _clock.Take(1045));
        _clock.Sleep(5);
        Assert.Equal(1, _clock.Take(1060));
    }

    [Fact]
    public void Clocks_of_one_thread_tick_at_the_same_moments_whenever_they_began()
    {
        var thread = new ClockThread { PhaseMs = 7 };
        using var early = new TickClock(() => { }, 1000, TickMs, 5, thread);
        using var late = new TickClock(() => { }, 1030, TickMs, 5, thread);
        early.Sleep(5);
        late.Sleep(5);
        Assert.Equal((1, 0), (early.Take(1032), late.Take(1032)));
        Assert.Equal((1, 1), (early.Take(1033), late.Take(1033)));
        Assert.Equal(early.Ticks, late.Ticks);
    }

    [Fact]
    public void Time_beyond_the_planned_sleep_is_not_counted()
    {
        _clock.Sleep(3);
        Assert.Equal(3, _clock.Take(9_000));
        _clock.Sleep(1);
        Assert.Equal(0, _clock.Take(9_019));
        Assert.Equal(1, _clock.Take(9_021));
    }

    [Fact]
    public void A_wake_that_is_late_by_less_than_a_tick_is_made_good()
    {
        _clock.Sleep(1);
        Assert.Equal(1, _clock.Take(1030));
        _clock.Sleep(1);
        Assert.Equal(1, _clock.Take(1040));
    }
}
