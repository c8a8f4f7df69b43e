using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server.Tests;

public sealed class PollingDebtTests
{
    private PollingDebt _debt;
    private long _nowUs = 1_000_000;

    [Fact]
    public void After_expensive_turns_in_a_row_a_thread_only_polls_for_a_while()
    {
        Assert.InRange(TurnsUntilItMustPoll(turnUs: 300, pauseUs: 10), 10, 30);
        Assert.False(_debt.MustOnlyPoll(_nowUs + 200_000));
    }

    [Theory]
    [InlineData(30, 0)]
    [InlineData(300, 300)]
    public void Cheap_turns_and_turns_with_pauses_stay_on_the_thread(int turnUs, int pauseUs) =>
        Assert.Equal(-1, TurnsUntilItMustPoll(turnUs, pauseUs));

    [Fact]
    public void One_long_turn_is_not_enough() =>
        Assert.InRange(TurnsUntilItMustPoll(turnUs: 50_000, pauseUs: 0), 3, 10);

    // Returns -1 if it never must.
    private int TurnsUntilItMustPoll(int turnUs, int pauseUs)
    {
        for (int turns = 1; turns < 10_000; turns++)
        {
            _debt.Add(_nowUs, _nowUs + turnUs);
            _nowUs += turnUs + pauseUs;
            if (_debt.MustOnlyPoll(_nowUs))
            {
                return turns;
            }
        }

        return -1;
    }
}
