using Orleans.Coord.Grains.Sessions;

namespace Orleans.Coord.Grains.Tests;

/// <summary>The numbered outputs of a connection.</summary>
public sealed class OutputLogTests
{
    private readonly SharedMemory<OutputLog> _all = new(16 * OutputLog.PauseBytes);
    private readonly OutputLog _log;
    private int _evicted;

    public OutputLogTests() => _log = new OutputLog(_all, Evicted);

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
        Assert.False(_log.TryAdd([1]));
    }

    [Fact]
    public void Too_much_unread_is_refused_until_it_is_confirmed()
    {
        var log = new OutputLog(new SharedMemory<OutputLog>(0), Evicted);
        byte[] large = new byte[49 << 20];
        Assert.True(log.TryAdd(large));
        Assert.False(log.TryAdd(large));
        log.Forget(1);
        Assert.True(log.TryAdd(large));
    }

    [Fact]
    public void Who_is_told_that_it_is_full_is_told_when_it_is_no_longer()
    {
        byte[] part = new byte[(OutputLog.PauseBytes / 2) + 1];
        Assert.True(_log.TryAdd(part));
        Assert.False(_log.IsFull);
        Assert.True(_log.TryAdd(part));
        Assert.True(_log.TryAdd(part));
        Assert.True(_log.IsFull);
        Assert.False(_log.Forget(1));
        Assert.True(_log.Forget(3));
        Assert.False(_log.IsFull || _log.Forget(3));
        Assert.Equal(0, _all.Bytes);
    }

    [Fact]
    public void Tiny_outputs_count_with_the_objects_that_keep_them()
    {
        Add(1_000);
        Assert.InRange(_all.Bytes, 100_000, 200_000);
        _log.Forget(999);
        Assert.Equal([1_000L], Numbers(999));
        _log.Forget(1_000);
        Assert.Equal(0, _all.Bytes);
    }

    [Fact]
    public void All_clients_share_a_limit()
    {
        var greedy = new OutputLog(_all, Evicted);
        Assert.True(greedy.TryAdd(new byte[9 * OutputLog.PauseBytes]));
        Assert.False(_log.IsFull);

        // The client would not confirm so little.
        Assert.True(_log.TryAdd(new byte[SessionOutput.ConfirmBytes - 1]));
        Assert.False(_log.IsFull);
        Assert.True(_log.TryAdd([1]));
        Assert.True(_log.IsFull);
        greedy.TryAdd(new byte[8 * OutputLog.PauseBytes]);
        Assert.False(greedy.TryAdd([1]));
        Assert.True(_log.TryAdd([1]));
        Assert.Equal((1, SessionOutput.ConfirmBytes + 1L + (3 * OutputLog.OutputBytes)), (_evicted, _all.Bytes));
    }

    [Fact]
    public void Many_sessions_with_one_unread_reply_each_stay_within_the_limit_and_keep_nobody_out()
    {
        byte[] reply = new byte[(1 << 20) - OutputLog.OutputBytes];
        for (int i = 0; i < 1000; i++)
        {
            new OutputLog(_all, Evicted).TryAdd(reply);
        }

        Assert.True(_log.TryAdd(reply));
        Assert.Equal([1L], Numbers(0));
        Assert.Equal((1001 - 64, 16 * OutputLog.PauseBytes), (_evicted, _all.Bytes));
    }

    private void Evicted() => _evicted++;

    private void Add(int count)
    {
        for (int i = 0; i < count; i++)
        {
            Assert.True(_log.TryAdd([(byte)i]));
        }
    }

    private IEnumerable<long> Numbers(long after) =>
        Enumerable.Range(1, (int)(_log.After(after)!.Value.Newest - after)).Select(i => _log.Read(after + i).Number);
}
