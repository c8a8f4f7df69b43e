using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Streams of changes through grains.</summary>
[Collection(nameof(TestGrid))]
public sealed class ZnodeWatchTests(TestGrid grid)
{
    [Fact]
    public async Task A_znodes_changes_come_in_order_with_those_before_the_stream()
    {
        IZnodeGrain znode = Znode(0, "/stream");
        long start = (await znode.CreateAsync([])).Zxid;
        Stat first = await znode.SetAsync("1"u8.ToArray());
        await using IAsyncEnumerator<ZnodeChange> changes =
            grid.Client.GetGrain<IZnodeGrain>("/stream").WatchAsync(since: start).GetAsyncEnumerator();
        Assert.Equal(
            new ZnodeChange(WatchEventType.NodeDataChanged, "/stream", first.Mzxid), await changes.NextAsync());
        ValueTask<bool> next = changes.MoveNextAsync();
        ZnodeCreated child = await Znode(1, "/stream/child").CreateAsync([]);
        Assert.True(await next.AsTask().Soon());
        Assert.Equal(new ZnodeChange(WatchEventType.NodeCreated, "/stream/child", child.Zxid), changes.Current);
        await Znode(1, "/stream/child").SetAsync([]);
        await Znode(1, "/stream/child").DeleteAsync();
        Assert.Equal(WatchEventType.NodeDeleted, (await changes.NextAsync()).Type);
        await Znode(2, "/stream").DeleteAsync();
        await Znode(2, "/stream").CreateAsync([]);
        Assert.Equal(WatchEventType.NodeDeleted, (await changes.NextAsync()).Type);
        Assert.Equal(WatchEventType.NodeCreated, (await changes.NextAsync()).Type);
    }

    [Fact]
    public async Task A_subtrees_changes_come_from_every_depth_and_those_of_one_write_together()
    {
        await Znode(0, "/sub").CreateAsync([]);
        await Znode(0, "/subway").CreateAsync([]);
        IAsyncEnumerable<ZnodeChange> stream = Znode(1, "/sub").WatchAsync(ZnodeScope.Subtree);
        await using IAsyncEnumerator<ZnodeChange> changes = stream.GetAsyncEnumerator();
        Task<bool> next = changes.MoveNextAsync().AsTask();
        ZnodeBatch batch;
        do
        {
            // A stream without a beginning begins with its first step, of which nobody hears.
            batch = await grid.Client.GetGrain<IZnodeBatchGrain>(0).WriteAsync(
            [
                ZnodeWrite.Create("/sub/a", []), ZnodeWrite.Create("/sub/a/b", []), ZnodeWrite.Set("/subway", []),
                ZnodeWrite.Delete("/sub/a/b"), ZnodeWrite.Delete("/sub/a"),
            ]);
        }
        while (await Task.WhenAny(next, Task.Delay(200)) != next);

        Assert.True(await next);
        List<ZnodeChange> seen = [changes.Current];
        while (seen.Count < 4)
        {
            seen.Add(await changes.NextAsync());
        }

        Assert.Single(seen.Select(change => change.Zxid).Distinct());
        Assert.Equal(["/sub/a", "/sub/a/b", "/sub/a/b", "/sub/a"], seen.Select(change => change.Path));
        Assert.True(batch.Zxid >= seen[0].Zxid);
    }

    [Fact]
    public async Task Streams_share_a_watch_and_one_that_ends_takes_it_from_nobody()
    {
        long start = (await Znode(0, "/both").CreateAsync([])).Zxid;
        await using IAsyncEnumerator<ZnodeChange> staying =
            Znode(0, "/both").WatchAsync(since: start).GetAsyncEnumerator();
        await using IAsyncEnumerator<ZnodeChange> recursive =
            Znode(0, "/both").WatchAsync(ZnodeScope.Subtree, start).GetAsyncEnumerator();
        for (int i = 0; i < 5; i++)
        {
            using var stop = new CancellationTokenSource();
            IAsyncEnumerator<ZnodeChange> going =
                Znode(0, "/both").WatchAsync(since: start, cancellationToken: stop.Token).GetAsyncEnumerator();
            long zxid = (await Znode(1, "/both").SetAsync(BitConverter.GetBytes(i))).Mzxid;
            Assert.Equal([zxid, zxid], [(await staying.NextAsync()).Zxid, (await recursive.NextAsync()).Zxid]);
            Assert.Equal(zxid, (await going.NextAsync()).Zxid);
            start = zxid;
            ValueTask<bool> idle = going.MoveNextAsync();
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => idle.AsTask().Soon());
            await going.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_stream_outlives_the_sessions_that_carry_it()
    {
        await using CoordClient writer = await grid.ConnectAsync(1);
        long start = (await writer.CreateAsync("/sessions", default)).Stat.Czxid;
        await using IAsyncEnumerator<ZnodeChange> changes =
            Znode(0, "/sessions").WatchAsync(since: start).GetAsyncEnumerator();
        for (int i = 0; i < 5; i++)
        {
            long zxid = (await writer.SetAsync("/sessions", default)).Mzxid;
            Assert.Equal(zxid, (await changes.NextAsync()).Zxid);
            await EndSessionsAsync(butNot: writer.SessionId);
        }
    }

    [Fact]
    public async Task Who_may_not_read_a_znode_is_not_told_of_it()
    {
        long start = (await Znode(0, "/told").CreateAsync([])).Zxid;
        CallerCredentials.Set(TestTokens.Of("ann"));
        await Znode(0, "/told/secret").CreateAsync([], acl: [new Acl(Permissions.All, "token", "ann")]);
        await using IAsyncEnumerator<ZnodeChange> trusted =
            Znode(1, "/told").WatchAsync(ZnodeScope.Subtree, start).GetAsyncEnumerator();
        Assert.Equal("/told/secret", (await trusted.NextAsync()).Path);
        CallerCredentials.Clear();
        await using IAsyncEnumerator<ZnodeChange> stranger =
            Znode(1, "/told").WatchAsync(ZnodeScope.Subtree, start).GetAsyncEnumerator();
        await Znode(0, "/told/open").CreateAsync([]);
        Assert.Equal("/told/open", (await stranger.NextAsync()).Path);
    }

    [Fact]
    public async Task Changes_that_are_forgotten_are_a_loss_with_a_name_but_silence_is_none()
    {
        long start = (await Znode(0, "/quiet").CreateAsync([])).Zxid;
        // Not disposed if the test fails: while it waits, that would hide the reason.
        IAsyncEnumerator<ZnodeChange> changes =
            Znode(0, "/quiet").WatchAsync(since: start).GetAsyncEnumerator();
        long seen = (await Znode(0, "/quiet").SetAsync([])).Mzxid;
        Assert.Equal(seen, (await changes.NextAsync()).Zxid);
        ValueTask<bool> next = changes.MoveNextAsync();
        await ForgetHistoryAsync();
        seen = (await Znode(1, "/quiet").SetAsync([])).Mzxid;
        Assert.True(await next.AsTask().Soon());
        Assert.Equal(seen, changes.Current.Zxid);
        await changes.DisposeAsync();
        await using IAsyncEnumerator<ZnodeChange> late =
            Znode(0, "/quiet").WatchAsync(since: start).GetAsyncEnumerator();
        var loss = await Assert.ThrowsAsync<ZnodeHistoryLostException>(() => late.NextAsync());
        Assert.Equal((CoordErrorCode.HistoryLost, start), (loss.Code, loss.Since));
    }

    [Fact]
    public async Task A_stream_that_makes_no_sense_is_refused()
    {
        IZnodeWatchGrain grain = grid.Client.GetGrain<IZnodeWatchGrain>(Guid.NewGuid());
        await AssertBadAsync(() => grain.ReadAsync("/", (ZnodeScope)2, 0));
        await AssertBadAsync(() => grain.ReadAsync("/", ZnodeScope.Znode, -1));
        await AssertBadAsync(() => grain.ReadAsync("no path", ZnodeScope.Znode, 0));
        await AssertBadAsync(() => grain.ReadAsync(null!, ZnodeScope.Znode, 0));
        await AssertBadAsync(() => grain.ReadAsync("/" + new string('x', 2 << 20), ZnodeScope.Znode, 0));
    }

    private static async Task AssertBadAsync(Func<IAsyncEnumerable<ZnodeChanges>> ask)
    {
        var refusal = await Assert.ThrowsAsync<ZnodeException>(async () =>
        {
            await foreach (ZnodeChanges changes in ask())
            {
                Assert.Fail($"There were {changes.Changes.Length} changes.");
            }
        });
        Assert.Equal(CoordErrorCode.BadArguments, refusal.Code);
    }

    private async Task EndSessionsAsync(long butNot)
    {
        HashSet<long> ended = [];
        foreach (TestMember member in grid.Members)
        {
            ended.UnionWith(await member.Replica.AskAsync<long[]>(replica =>
            [
                .. replica.Machine.Sessions.All.Select(session => session.Id).ToArray()
                    .Where(id => id != butNot && replica.EndSession(id)),
            ]));
        }

        // Else the next test would meet sessions that are about to end.
        foreach (TestMember member in grid.Members)
        {
            await Eventually.TrueAsync(
                () => member.Replica.AskAsync(
                    replica => !replica.Machine.Sessions.All.Any(session => ended.Contains(session.Id))),
                "the sessions have ended");
        }
    }

    // The history holds eight megabytes of changes with their paths.
    private async Task ForgetHistoryAsync()
    {
        string longName = new('n', 900);
        for (int i = 0; i < 12; i++)
        {
            ZnodeWrite[] creates = [.. Enumerable.Range(0, 500).Select(
                j => ZnodeWrite.Create($"/{longName}{(i * 500) + j}", []))];
            await grid.Client.GetGrain<IZnodeBatchGrain>(0).WriteAsync(creates);
            await grid.Client.GetGrain<IZnodeBatchGrain>(0).WriteAsync(
                [.. creates.Select(create => ZnodeWrite.Delete(create.Path))]);
        }
    }

    private IZnodeGrain Znode(int silo, string path) =>
        grid.Silo(silo).GetRequiredService<IGrainFactory>().GetGrain<IZnodeGrain>(path);
}
