using Orleans.Coord.Grains.Sessions;

namespace Orleans.Coord.Grains.Tests;

/// <summary>The numbered outputs of a connection.</summary>
public sealed class OutputLogTests
{
    private readonly OutputLog _log = new();

    [Fact]
    public void An_output_that_was_dropped_is_never_reported_as_delivered()
    {
        Add(2);
        _log.Drop();
        Assert.True(_log.Read(2) is { Number: 1, Frames: [] });
    }

    [Fact]
    public void Outputs_are_numbered_from_one_and_read_after_any_number()
    {
        Add(3);
        Assert.Equal([1L, 2, 3], Numbers(0));
        Assert.Equal([3L], Numbers(2));
        Assert.Empty(Numbers(3));
    }

    [Fact]
    public void What_was_confirmed_is_forgotten_and_what_was_not_stays()
    {
        Add(3);
        _log.Forget(2);
        Assert.Equal([3L], Numbers(2));
        Assert.Null(_log.After(1));
    }

    [Fact]
    public void A_number_that_never_was_cannot_be_resumed_from()
    {
        Add(1);
        Assert.Null(_log.After(2));
    }

    [Fact]
    public void A_waiting_reader_is_told_of_the_next_output_and_of_the_end()
    {
        Task changed = _log.After(0)!.Value.Changed;
        Add(1);
        Assert.True(changed.IsCompleted);
        changed = _log.After(1)!.Value.Changed;
        _log.End();
        Assert.True(changed.IsCompleted);
        Assert.True(_log.After(1)!.Value.Ended);
        Add(1);
        Assert.Equal([1L], Numbers(0));
    }

    private void Add(int count)
    {
        for (int i = 0; i < count; i++)
        {
            _log.Add([(byte)i]);
        }
    }

    private IEnumerable<long> Numbers(long after) =>
        Enumerable.Range(1, (int)(_log.After(after)!.Value.Newest - after)).Select(i => _log.Read(after + i).Number);
}
