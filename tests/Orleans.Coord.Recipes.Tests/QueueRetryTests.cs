using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Long queues, and entries whose work fails.</summary>
public sealed class QueueRetryTests : WithOneServer
{
    [Fact]
    public async Task A_take_does_not_list_a_long_queue_again_and_still_keeps_the_order()
    {
        const int Entries = 20_000, Takes = 20;
        await Other.EnsurePathAsync("/q/entries");
        for (int made = 0; made < Entries; made += 500)
        {
            await Enumerable.Range(made, 500).Aggregate(
                Other.CreateTransaction(),
                static (all, i) => all.Create("/q/entries/entry-100-", Bytes($"{i}"), CreateMode.PersistentSequential))
                .CommitAsync();
        }

        (ICoordClient client, CountingClient counts) = CountingClient.Of(await Source.GetAsync());
        var queue = new CoordQueue(client, "/q");
        var elsewhere = new CoordQueue(Other, "/q");
        for (int i = 0; i < Takes; i++)
        {
            Assert.Equal($"{2 * i}", await WorkAsync(queue));
            Assert.Equal($"{(2 * i) + 1}", await WorkAsync(elsewhere));
            await elsewhere.EnqueueAsync(Bytes("later"));
            await elsewhere.EnqueueAsync(Bytes("urgent"), priority: 1);
            Assert.Equal("urgent", await WorkAsync(queue));
        }

        Assert.InRange(counts.Listed, Entries, Entries + (10 * Takes));
    }

    [Fact]
    public async Task An_entry_that_keeps_failing_does_not_block_the_others()
    {
        await using CoordDataSource source = WithClock(new FakeTimeProvider());
        CoordQueue queue = source.CreateQueue("/q");
        await queue.EnqueueAsync(Bytes("bad"));
        await queue.EnqueueAsync(Bytes("good"));
        var taken = new List<string>();
        for (int i = 0; i < 3; i++)
        {
            await using QueueItem item = await queue.TakeAsync();
            taken.Add(Text(item.Data));
        }

        Assert.Equal(["bad", "bad", "good"], taken);
    }

    [Fact]
    public async Task Attempts_are_counted_and_delayed_and_the_last_one_makes_a_dead_letter()
    {
        var clock = new FakeTimeProvider();
        await using CoordDataSource source = WithClock(clock);
        CoordQueue queue = source.CreateQueue(
            "/q", new() { RetryDelay = TimeSpan.FromMinutes(5), MaxAttempts = 3, DeadLetterPath = "/dead" });
        await queue.EnqueueAsync(Bytes("bad"));
        for (int attempt = 1; attempt <= 3; attempt++)
        {
            QueueItem item = await queue.TakeAsync().Soon();
            Assert.Equal(attempt, item.Attempt);
            await item.DisposeAsync();
            clock.Advance(TimeSpan.FromMinutes(4));
            Assert.Null(await new CoordQueue(Other, "/q").TryTakeAsync());
            clock.Advance(TimeSpan.FromMinutes(1));
        }

        Assert.Equal(0, await queue.CountAsync());
        Assert.Equal("bad", await WorkAsync(source.CreateQueue("/dead")));
    }

    [Fact]
    public async Task An_entry_that_crashes_its_consumers_becomes_a_dead_letter_too()
    {
        CoordQueue queue = Source.CreateQueue("/q", new() { MaxAttempts = 2, DeadLetterPath = "/dead" });
        await queue.EnqueueAsync(Bytes("bad"));
        await queue.EnqueueAsync(Bytes("good"));
        for (int i = 0; i < 2; i++)
        {
            await using CoordClient doomed = await Server.ConnectAsync(PatientClient.Configure);
            Assert.Equal("bad", Text((await new CoordQueue(doomed, "/q").TakeAsync()).Data));
            await Server.ExpireSessionAsync(doomed);
        }

        Assert.Equal("good", await WorkAsync(queue));
        Assert.Equal("bad", await WorkAsync(Source.CreateQueue("/dead")));
    }

    [Fact]
    public void Options_that_make_no_sense_are_refused()
    {
        CoordQueueOptions[] wrong =
        [
            new() { MaxAttempts = 3 }, new() { DeadLetterPath = "/q" }, new() { DeadLetterPath = "dead" },
            new() { DeadLetterPath = "/dead", MaxAttempts = 0 }, new() { RetryDelay = TimeSpan.FromSeconds(-1) },
        ];
        Assert.All(wrong, options => Assert.ThrowsAny<ArgumentException>(() => Source.CreateQueue("/q", options)));
    }

    private static async Task<string> WorkAsync(CoordQueue queue)
    {
        await using QueueItem item = await queue.TakeAsync().Soon();
        await item.CompleteAsync();
        return Text(item.Data);
    }

    private CoordDataSource WithClock(TimeProvider clock) => Server.CreateDataSource(options =>
    {
        PatientClient.Configure(options);
        (options.TimeProvider, options.OperationTimeout) = (clock, Timeout.InfiniteTimeSpan);
    });
}
