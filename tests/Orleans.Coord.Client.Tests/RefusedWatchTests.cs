using System.Collections.Concurrent;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Tests;

/// <summary>A server without room for a session's old watches refuses them and closes the connection.</summary>
public sealed class RefusedWatchTests
{
    [Fact]
    public async Task Refused_and_unanswered_one_shots_get_a_resync_and_are_not_sent_again()
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        // Each path fills one request.
        string[] paths = [.. "abc".Select(static letter => "/" + new string(letter, 100_000))];
        List<Task<WatchEvent>> changes = await WatchAndCloseAsync(server, client, paths);
        using (FakeConnection second = await server.WelcomeAsync())
        {
            await second.ReplyAsync(await second.ExpectAsync(OpCode.SetWatches), 0);
            FakeRequest refused = await second.ExpectAsync(OpCode.SetWatches);
            await second.ExpectAsync(OpCode.SetWatches);
            await second.ReplyAsync(refused, CoordErrorCode.ThrottledOp);
        }

        using FakeConnection third = await server.WelcomeAsync();
        await third.ReplyAsync(await third.ExpectAsync(OpCode.SetWatches), 0);
        Task delete = client.DeleteAsync("/lock");
        await third.ReplyAsync(await third.ExpectAsync(OpCode.Delete), 2);
        await delete.Soon();
        await third.SendEventAsync(WatchEventKind.Created, paths[0]);
        Assert.Equal(
            [WatchEventKind.Created, WatchEventKind.Resync, WatchEventKind.Resync],
            (await Task.WhenAll(changes).Soon()).Select(static change => change.Kind));
    }

    [Fact]
    public async Task The_pause_grows_while_connections_end_before_they_have_set_the_watches()
    {
        using var server = new FakeServer();
        var clock = new NotingClock();
        TimeSpan most = TimeSpan.FromMilliseconds(40);
        await using CoordClient client =
            server.NewClient(configure: options => (options.TimeProvider, options.MaxReconnectDelay) = (clock, most));
        await WatchAndCloseAsync(server, client, "/a");
        // The pauses are random. With so many, at least one is long.
        for (int i = 0; i < 25; i++)
        {
            using FakeConnection next = await server.WelcomeAsync();
            await next.ExpectAsync(OpCode.SetWatches);
        }

        Assert.Contains(clock.Waits, IsLongPause);
        using (FakeConnection good = await server.WelcomeAsync())
        {
            clock.Waits.Clear();
            await good.ReplyAsync(await good.ExpectAsync(OpCode.SetWatches), 0);
        }

        (await server.AcceptAsync()).Dispose();
        using FakeConnection last = await server.WelcomeAsync();
        Assert.DoesNotContain(clock.Waits, IsLongPause);

        bool IsLongPause(TimeSpan wait) => wait > most / 10 && wait <= most;
    }

    private static async Task<List<Task<WatchEvent>>> WatchAndCloseAsync(
        FakeServer server, CoordClient client, params string[] paths)
    {
        using FakeConnection first = await server.WelcomeAsync();
        var changes = new List<Task<WatchEvent>>();
        foreach (string path in paths)
        {
            Task<Watched<Stat?>> exists = client.ExistsAndWatchAsync(path);
            await first.ReplyAsync(await first.ExpectAsync(OpCode.Exists), CoordErrorCode.NoNode);
            changes.Add((await exists.Soon()).Changed);
        }

        return changes;
    }

    /// <summary>Notes how long the client asks to wait.</summary>
    private sealed class NotingClock : TimeProvider
    {
        public ConcurrentQueue<TimeSpan> Waits { get; } = new();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Waits.Enqueue(dueTime);
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
