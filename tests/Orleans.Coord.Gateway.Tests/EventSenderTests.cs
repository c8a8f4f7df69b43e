using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway.Tests;

public sealed class EventSenderTests
{
    [Fact]
    public async Task A_reply_does_not_wait_for_the_events_of_a_crowd()
    {
        var outputs = new TurnOutputs();
        Output[] crowd = Crowd(1_000);
        Thread? sender = null;
        Array.ForEach(crowd, outputs.Add);
        outputs.Add(new Output { HasOnlyEvents = false, Flushing = () => sender = Thread.CurrentThread });
        outputs.Flush(outputs.EndTurn());
        Assert.Same(Thread.CurrentThread, sender);
        await Eventually.TrueAsync(() => crowd.All(watcher => watcher.SentTurns == 1), "all have their events");
    }

    [Fact]
    public async Task A_watcher_that_waits_is_flushed_once_for_several_turns()
    {
        var sender = new EventSender(processors: 1);
        using var go = new ManualResetEventSlim();
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int flushes = 0;
        var watcher = new Output { Flushing = () => flushes++ };
        sender.Add(new Output { Flushing = go.Wait });
        sender.Add(watcher);
        sender.Add(watcher);
        sender.Add(new Output { Flushing = done.SetResult });
        go.Set();
        await done.Task.WaitAsync(Eventually.Patience);
        Assert.Equal(1, flushes);
    }

    [Fact]
    public async Task The_last_event_leaves_while_threads_come_and_go()
    {
        const int Turns = 200;
        var sender = new EventSender(processors: 4);
        Output[] crowd = Crowd(2_000);
        foreach (Output watcher in Enumerable.Repeat(crowd, Turns).SelectMany(all => all))
        {
            watcher.EndTurn();
            sender.Add(watcher);
        }

        await Eventually.TrueAsync(() => crowd.All(watcher => watcher.SentTurns == Turns), "all have their events");
    }

    private static Output[] Crowd(int count) => [.. Enumerable.Range(0, count).Select(_ => new Output())];

    private sealed class Output : ITurnOutput
    {
        private int _unsent;
        private int _sent;

        public bool HasOnlyEvents { get; init; } = true;

        public Action? Flushing { get; init; }

        public int SentTurns => Volatile.Read(ref _sent);

        public void EndTurn() => Interlocked.Increment(ref _unsent);

        public void Flush()
        {
            Flushing?.Invoke();
            Interlocked.Add(ref _sent, Interlocked.Exchange(ref _unsent, 0));
        }
    }
}
