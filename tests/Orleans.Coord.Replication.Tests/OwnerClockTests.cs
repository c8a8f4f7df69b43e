using Orleans.Coord.Replication.Owner;

namespace Orleans.Coord.Replication.Tests;

public sealed class OwnerClockTests
{
    private const long True = 1_800_000_000_000;
    private const long Wrong = 180_000;

    private readonly OwnerClock _clock = new();

    [Theory]
    [InlineData(Wrong)]
    [InlineData(-Wrong)]
    public void A_new_owner_with_a_wrong_clock_goes_on_with_the_time_of_the_last(long aheadMs)
    {
        _clock.Follow(True, At(0, aheadMs));
        _clock.Heard([], At(3000, aheadMs));
        Assert.Equal(True + 4000, _clock.Correct(At(4000, aheadMs)).WallMs);

        // It is the only silo now, but its clock was never right.
        _clock.Alone(At(9000, aheadMs));
        Assert.Equal(True + 9000, _clock.Correct(At(9000, aheadMs)).WallMs);
        Assert.Equal(aheadMs, _clock.AheadMs(At(9000, aheadMs)));
    }

    [Fact]
    public void A_silo_that_has_never_met_an_owner_learns_the_time_from_the_others()
    {
        _clock.Heard([(True + Wrong, True), (True + Wrong, null)], At(0, Wrong));
        Assert.Equal(True + 10, _clock.Correct(At(10, Wrong)).WallMs);
    }

    [Fact]
    public void After_a_cold_start_the_middle_clock_counts()
    {
        _clock.Heard([(True, null)], At(0, Wrong));
        Assert.Equal(True + 10, _clock.Correct(At(10, Wrong)).WallMs);
    }

    [Theory]
    [InlineData(Wrong)]
    [InlineData(-Wrong)]
    public void A_jump_of_the_owners_clock_counts_only_if_it_is_the_only_silo(long jumpMs)
    {
        _clock.Correct(At(0, 0));
        Assert.Equal(True + 10, _clock.Correct(At(10, jumpMs)).WallMs);

        _clock.Alone(At(40, jumpMs));
        Assert.Equal(True + jumpMs + 50, _clock.Correct(At(50, jumpMs)).WallMs);
        Assert.Equal(0, _clock.AheadMs(At(50, jumpMs)));
    }

    [Fact]
    public void A_clock_that_is_set_right_takes_over_without_a_jump()
    {
        _clock.Follow(True, At(0, Wrong));
        Assert.Equal(True + 10 + 200, _clock.Correct(At(10, 200)).WallMs);
    }

    private static TurnTime At(long ms, long aheadMs) => new(True + ms + aheadMs, 5000 + ms);
}
