using System.Globalization;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Consumers in several sessions that all want the first entry of a queue.</summary>
public sealed class QueueRaceTests : WithOneServer
{
    private const int Rivals = 20;

    [Fact]
    public async Task A_consumer_that_keeps_losing_tries_several_entries_together_and_gets_the_first_free_one()
    {
        await FillAsync(2 * Rivals);
        (QueueItem item, CountingClient counts) = await TakeAfterRivalsAsync();

        Assert.Equal(($"{Rivals}", 1), (Text(item.Data), item.Attempt));
        Assert.Equal(item.FencingToken, (await Other.GetAsync($"/q/taken/{NameOf(Rivals)}")).Stat.Czxid);
        Assert.Equal(Rivals + 1, (await Other.GetChildrenAsync("/q/taken")).Names.Count);
        Assert.InRange(counts[nameof(ICoordClient.TryGetAsync)], 1, Rivals / 2);
        await item.DisposeAsync();
        QueueItem again = await Source.CreateQueue("/q").TakeAsync().Soon();
        Assert.Equal(($"{Rivals}", 2), (Text(again.Data), again.Attempt));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_passes_an_entry_that_cannot_be_used_and_leaves_no_claim_on_it(bool isHidden)
    {
        await FillAsync(2 * Rivals);
        string bad = $"/q/entries/{NameOf(Rivals)}";
        await (isHidden
            ? Other.SetAclAsync(bad, [new(Permissions.Write, "world", "anyone")])
            : (Task)Other.CreateAsync($"{bad}/child"));
        (QueueItem item, _) = await TakeAfterRivalsAsync();

        Assert.Equal($"{Rivals + 1}", Text(item.Data));
        Assert.Equal(
            [.. Enumerable.Range(0, Rivals).Append(Rivals + 1).Select(NameOf)],
            (await Other.GetChildrenAsync("/q/taken")).Names.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    public async Task Each_consumer_sees_the_queues_order_and_each_entry_has_one_attempt(int answersPerConnection)
    {
        const int Entries = 300;
        await FillAsync(Entries);
        using var proxy = new FaultProxy(Server.ConnectionString) { AnswersPerConnection = answersPerConnection };
        List<int>[] seen = await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            var options = new CoordClientOptions
            {
                ConnectionString = proxy.Address,
                ReconnectDelay = TimeSpan.FromMilliseconds(1),
            };
            PatientClient.Configure(options);
            await using CoordClient client = await CoordClient.ConnectAsync(options);
            var queue = new CoordQueue(client, "/q");
            var own = new List<int>();
            while (await queue.TryTakeAsync() is { } item)
            {
                Assert.Equal(1, item.Attempt);
                own.Add(int.Parse(item.Data.Span, CultureInfo.InvariantCulture));
                await item.CompleteAsync();
            }

            Assert.Empty(await client.GetEphemeralsAsync("/q"));
            return own;
        })).Soon();

        Assert.All(seen, static own => Assert.Equal(own.Order(), own));
        Assert.Equal(Enumerable.Range(0, Entries), seen.SelectMany(static own => own).Order());
    }

    [Fact]
    public async Task A_consumer_that_waits_again_lists_only_what_has_changed()
    {
        (ICoordClient client, CountingClient counts) = CountingClient.Of(await Source.GetAsync());
        var queue = new CoordQueue(client, "/q");
        await Other.EnsurePathAsync("/q/taken");
        for (int i = 0; i < 5; i++)
        {
            Assert.Null(await queue.TryTakeAsync(TimeSpan.FromMilliseconds(50)));
        }

        Assert.InRange(counts[nameof(ICoordClient.GetChildrenAndWatchAsync)], 0, 3);
        await ChildrenAsync("/q/waiting", 0);
        Task<QueueItem> waiting = queue.TakeAsync();
        await ChildrenAsync("/q/waiting", 1);
        await new CoordQueue(Other, "/q").EnqueueAfterAsync(Bytes("late"), TimeSpan.Zero);
        Assert.Equal("late", Text((await waiting.Soon()).Data));
    }

    private static string NameOf(int entry) => $"entry-100-{entry:D10}";

    private async Task FillAsync(int entries)
    {
        CoordTransaction all = Other.CreateTransaction().Create("/q").Create("/q/entries").Create("/q/taken");
        for (int entry = 0; entry < entries; entry++)
        {
            all.Create($"/q/entries/{NameOf(entry)}", Bytes($"{entry}"));
        }

        await all.CommitAsync();
    }

    // The rivals claim their entries after the consumer has listed the queue.
    private async Task<(QueueItem Item, CountingClient Counts)> TakeAfterRivalsAsync()
    {
        (ICoordClient client, CountingClient counts) = CountingClient.Of(await Source.GetAsync());
        counts.Lost = (nameof(ICoordClient.TryGetAsync), () => Task.WhenAll(Enumerable.Range(0, Rivals).Select(
            entry => Other.CreateAsync($"/q/taken/{NameOf(entry)}", mode: CreateMode.Ephemeral))));
        return (await new CoordQueue(client, "/q").TakeAsync().Soon(), counts);
    }
}
