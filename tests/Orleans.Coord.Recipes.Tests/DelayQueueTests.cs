using System.Text;
using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Entries of a queue that are not to be taken yet.</summary>
public sealed class DelayQueueTests : IAsyncLifetime
{
    private const string Path = "/queues/a";
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UnixEpoch.AddYears(60));
    private CoordTestServer _server = null!;
    private CoordDataSource _source = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync();
        _source = _server.CreateDataSource(Slow);
    }

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task An_entry_is_taken_when_it_is_due_and_not_before()
    {
        CoordQueue queue = _source.CreateQueue(Path);
        await queue.EnqueueAfterAsync(Bytes("late"), TimeSpan.FromMinutes(10));
        await queue.EnqueueAfterAsync(Bytes("soon"), TimeSpan.FromMinutes(1));
        Assert.Equal(0, await queue.CountAsync());
        Assert.Null(await queue.TryTakeAsync());
        await queue.EnqueueAsync(Bytes("now"));
        Assert.Equal("now", await TakeAsync(queue));
        _clock.Advance(TimeSpan.FromSeconds(59));
        Assert.Null(await queue.TryTakeAsync());
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("soon", await TakeAsync(queue));
        Assert.Null(await queue.TryTakeAsync());
    }

    [Fact]
    public async Task A_consumer_that_waits_takes_it_when_it_is_due()
    {
        CoordQueue queue = _source.CreateQueue(Path);
        await queue.EnqueueAfterAsync(Bytes("a"), TimeSpan.FromMinutes(1));
        Task<string> taking = TakeAsync(queue);
        await Eventually.TrueAsync(
            async () =>
            {
                _clock.Advance(TimeSpan.FromSeconds(1));
                await Task.Yield();
                return taking.IsCompleted;
            },
            "the entry is due");
        Assert.Equal("a", await taking);
        Assert.True(_clock.GetUtcNow() >= DateTimeOffset.UnixEpoch.AddYears(60).AddMinutes(1));
    }

    [Fact]
    public async Task One_that_is_put_in_later_and_due_sooner_wakes_the_consumer_that_waits()
    {
        CoordQueue queue = _source.CreateQueue(Path);
        await queue.EnqueueAfterAsync(Bytes("late"), TimeSpan.FromHours(5));
        Task<string> taking = TakeAsync(queue);
        CoordClient client = await _source.GetAsync();
        await Eventually.TrueAsync(
            async () => await client.TryGetChildrenAsync($"{Path}/waiting") is { Names.Count: 1 }, "it waits");
        await queue.EnqueueAfterAsync(Bytes("sooner"), TimeSpan.Zero);
        Assert.Equal("sooner", await taking);
    }

    [Fact]
    public async Task Entries_keep_their_order_when_the_servers_number_overflows()
    {
        string[] names =
        [
            "entries/entry-001--2147483646", "entries/entry-100-2147483647", "entries/entry-100--2147483648",
            "entries/entry-100--2147483647", "delayed/at-0000000000000001-200--2147483648",
        ];
        await using CoordClient client = await _server.ConnectAsync(PatientClient.Configure);
        foreach (string name in (string[])["", "entries", "delayed", .. names])
        {
            await client.CreateAsync($"/q/{name}".TrimEnd('/'), Bytes(name));
        }

        foreach (string name in names)
        {
            Assert.Equal(name, await TakeAsync(_source.CreateQueue("/q")).Soon());
        }
    }

    [Fact]
    public async Task Of_those_due_lower_numbers_come_first_and_each_is_taken_once()
    {
        await using CoordDataSource another = _server.CreateDataSource(Slow);
        CoordQueue[] queues = [_source.CreateQueue(Path), another.CreateQueue(Path)];
        for (int i = 0; i < 6; i++)
        {
            await queues[0].EnqueueAfterAsync(Bytes($"{i}"), TimeSpan.FromSeconds(6 - i), priority: i);
        }

        _clock.Advance(TimeSpan.FromSeconds(10));
        await (await another.GetAsync()).SyncAsync();
        string[] both = await Task.WhenAll(queues.Select(TakeAsync));
        var taken = new List<string>(both);
        for (int i = 0; i < 4; i++)
        {
            taken.Add(await TakeAsync(queues[0]));
        }

        Assert.Equal(["2", "3", "4", "5"], taken[2..]);
        Assert.Equal(["0", "1"], both.Order(StringComparer.Ordinal));
        Assert.Equal(0, await queues[0].CountAsync());
        Assert.Throws<ArgumentOutOfRangeException>(
            () => { _ = queues[0].EnqueueAfterAsync(default, TimeSpan.FromSeconds(-1)); });
    }

    // Time-outs are by that clock too.
    private void Slow(CoordClientOptions options)
    {
        options.TimeProvider = _clock;
        options.OperationTimeout = Timeout.InfiniteTimeSpan;
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static async Task<string> TakeAsync(CoordQueue queue)
    {
        await using QueueItem item = await queue.TakeAsync();
        await item.CompleteAsync();
        return Encoding.UTF8.GetString(item.Data.Span);
    }
}
