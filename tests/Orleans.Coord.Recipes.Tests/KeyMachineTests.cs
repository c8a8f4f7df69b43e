namespace Orleans.Coord.Recipes.Tests;

/// <summary>What a host does about one key, without a clock or a server.</summary>
public sealed class KeyMachineTests
{
    private static readonly KeyFacts Own = new(Rank: 0, DueAt: Second(5)) { StandInAfter = Second(20) };
    private static readonly KeyFacts Others = Own with { Rank = 1 };

    [Theory]
    [InlineData(0, 5)]
    [InlineData(1, 25)]
    [InlineData(2, 45)]
    public void Each_host_waits_for_those_before_it(int rank, int second)
    {
        var machine = new KeyMachine(Leaving.Never);
        Assert.Equal(WorkStep.None, machine.Observe(Own with { Rank = rank }, Second(0)));
        Assert.Equal((WorkState.Idle, Second(second)), (machine.State, machine.BeginsAt));
        machine.Observe(Own with { DueAt = null }, Second(0));
        Assert.Null(machine.BeginsAt);
    }

    [Fact]
    public void A_paused_key_does_not_begin_until_it_is_resumed()
    {
        var machine = new KeyMachine(Leaving.WhenAsked);
        machine.Observe(Own with { IsPaused = true }, Second(10));
        Assert.Equal((WorkState.Paused, null), (machine.State, machine.BeginsAt));
        machine.Observe(Own, Second(11));
        Assert.Equal((WorkState.Idle, Second(5)), (machine.State, machine.BeginsAt));
    }

    [Fact]
    public void A_run_of_a_job_is_interrupted_by_neither_a_move_nor_a_pause()
    {
        KeyMachine machine = Running(Leaving.Never);
        Assert.Equal(WorkStep.None, machine.Observe(Others with { IsPaused = true }, Second(6)));
        Assert.Equal(WorkState.Running, machine.State);
    }

    [Fact]
    public void A_stop_is_given_once_and_is_not_taken_back()
    {
        KeyMachine machine = Running(Leaving.AtOnce);
        Assert.Equal(WorkStep.Stop, machine.Observe(Others, Second(6)));
        Assert.Equal(WorkStep.None, machine.Observe(Own, Second(7)));
        Assert.Equal(WorkState.HandingOver, machine.State);
        machine.End(WorkEnd.Done, Second(8));
        machine.Observe(Own, Second(8));
        Assert.Equal((WorkState.Idle, Second(5)), (machine.State, machine.BeginsAt));
    }

    [Fact]
    public void A_hand_over_is_called_off_if_the_plan_goes_back_and_a_pause_overrules_it()
    {
        KeyMachine machine = Running(Leaving.WhenAsked);
        Assert.Equal(WorkStep.None, machine.Observe(Others with { Stays = true }, Second(6)));
        Assert.Equal(WorkStep.HandOver, machine.Observe(Others, Second(6)));
        Assert.Equal(WorkStep.None, machine.Observe(Others, Second(7)));
        machine.Observe(Own, Second(8));
        Assert.Equal(WorkState.Running, machine.State);
        Assert.Equal(WorkStep.HandOver, machine.Observe(Others, Second(9)));
        Assert.Equal(WorkStep.Stop, machine.Observe(Others with { IsPaused = true }, Second(9)));
    }

    [Fact]
    public void Short_terms_back_off_for_longer_and_longer_and_a_long_one_ends_that()
    {
        var machine = new KeyMachine(Leaving.WhenAsked);
        TimeSpan now = Second(5);
        foreach (int waitMs in (int[])[100, 200, 400])
        {
            Assert.Equal(TimeSpan.Zero, machine.Begin(now));
            machine.End(WorkEnd.Term, now);
            machine.Observe(Own, now);
            now += TimeSpan.FromMilliseconds(waitMs);
            Assert.Equal((WorkState.BackingOff, now), (machine.State, machine.BeginsAt));
        }

        machine.Begin(now);
        machine.End(WorkEnd.Term, now += TermPace.Most);
        machine.Observe(Own, now);
        Assert.Equal(WorkState.Idle, machine.State);
    }

    [Fact]
    public void Work_that_was_sent_on_is_started_at_once_but_rests_if_it_comes_back()
    {
        KeyMachine machine = Running(Leaving.WhenAsked);
        machine.End(WorkEnd.SentOn, Second(6));
        machine.Observe(Own, Second(6));
        Assert.Equal(Second(5), machine.BeginsAt);
        Assert.Equal(TermPace.First, machine.Begin(Second(6)));
    }

    private static TimeSpan Second(int second) => TimeSpan.FromSeconds(second);

    private static KeyMachine Running(Leaving leaving)
    {
        var machine = new KeyMachine(leaving);
        machine.Begin(Second(5));
        Assert.Equal(WorkState.Acquiring, machine.State);
        machine.Grant();
        return machine;
    }
}
