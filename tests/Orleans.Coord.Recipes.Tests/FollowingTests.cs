using System.Text;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Recipes of a data source go on when a session is lost.</summary>
public sealed class FollowingTests : IAsyncLifetime
{
    private CoordTestServer _server = null!;
    private CoordDataSource _source = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync();
        _source = _server.CreateDataSource();
    }

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_lock_is_lost_with_its_session_and_can_be_acquired_again()
    {
        CoordLock mutex = _source.CreateLock("/lock");
        CoordHandle first = await mutex.AcquireAsync();
        CancellationToken lost = first.HandleLostToken;
        await ExpireAsync();
        await UntilCancelledAsync(lost);
        Assert.False(first.IsHeld);
        await using CoordHandle second = await mutex.AcquireAsync();
        Assert.True(second.IsHeld);
        Assert.True(second.FencingToken > first.FencingToken);
        await first.DisposeAsync();
        Assert.True(second.IsHeld);
    }

    [Fact]
    public async Task Who_would_wait_for_others_waits_for_a_server_that_has_been_there()
    {
        await using CoordDataSource source =
            _server.CreateDataSource(static options => options.ConnectTimeout = TimeSpan.FromMilliseconds(50));
        CoordClient client = await source.WatchAsync().FirstAsync();
        await _server.StopAsync();
        await client.WaitForStateAsync(SessionState.Disconnected).Soon();

        Task<CoordHandle?> patient = source.CreateLock("/lock").TryAcquireAsync(Eventually.Patience);
        await Assert.ThrowsAsync<CoordTimeoutException>(() => source.CreateLock("/other").TryAcquireAsync());
        await Task.Delay(200);
        await _server.StartAgainAsync();

        await using CoordHandle? held = await patient.Soon();
        Assert.NotNull(held);
    }

    [Fact]
    public async Task Who_waits_for_a_lock_waits_on_in_the_next_session()
    {
        await using CoordClient other = await _server.ConnectAsync();
        CoordHandle held = await new CoordLock(other, "/lock").AcquireAsync();
        Task<CoordHandle> waiting = _source.CreateLock("/lock").AcquireAsync();
        await Eventually.TrueAsync(async () => await CountAsync(other, "/lock") == 2, "a second contender");
        long before = _source.Current.SessionId;
        await ExpireAsync();
        await Eventually.TrueAsync(
            async () => _source.Current.SessionId != before && await CountAsync(other, "/lock") == 2,
            "a contender of the next session");
        Assert.False(waiting.IsCompleted);
        await held.DisposeAsync();
        await using CoordHandle granted = await waiting;
        Assert.True(granted.IsHeld);
    }

    [Fact]
    public async Task A_source_without_servers_says_so_and_does_not_wait()
    {
        await using CoordDataSource nowhere = new(new()
        {
            ConnectionString = "127.0.0.1:1",
            ConnectTimeout = TimeSpan.FromMilliseconds(200),
        });
        await Assert.ThrowsAsync<CoordTimeoutException>(() => nowhere.CreateLock("/lock").AcquireAsync());
        await Assert.ThrowsAsync<CoordTimeoutException>(() => nowhere.StartTreeCacheAsync("/"));
    }

    [Fact]
    public async Task An_entry_whose_completion_nobody_waits_for_is_gone_all_the_same()
    {
        CoordQueue queue = _source.CreateQueue("/queue");
        await queue.EnqueueAsync(new byte[] { 1 });
        await using (QueueItem item = await queue.TakeAsync())
        {
            using var giveUp = new CancellationTokenSource();
            _server.Freeze();
            Task completing = item.CompleteAsync(giveUp.Token);
            await giveUp.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => completing);
            _server.Thaw();
        }

        Assert.Equal(0, await queue.CountAsync());
    }

    [Fact]
    public async Task Semaphore_election_queue_counter_and_value_go_on()
    {
        CoordSemaphore semaphore = _source.CreateSemaphore("/semaphore", 1);
        CoordElection election = _source.CreateElection("/election", "me");
        CoordQueue queue = _source.CreateQueue("/queue");
        CoordCounter counter = _source.CreateCounter("/counter");
        CoordSequence sequence = _source.CreateSequence("/sequence");
        CoordReadWriteLock readWrite = _source.CreateReadWriteLock("/rw");
        CoordMultiLock both = _source.CreateMultiLock(["/x", "/y"]);
        CoordBarrier barrier = _source.CreateBarrier("/barrier");
        CoordValue value = _source.CreateValue("/value");
        long number = 0;
        for (int session = 1; session <= 2; session++)
        {
            await semaphore.AcquireAsync(TimeSpan.FromSeconds(60));
            CoordHandle leadership = await election.CampaignAsync(TimeSpan.FromSeconds(60));
            Assert.Equal(leadership.FencingToken, (await election.GetLeaderAsync())?.FencingToken);
            await readWrite.AcquireWriteAsync(TimeSpan.FromSeconds(60));
            await both.AcquireAsync(TimeSpan.FromSeconds(60));
            await queue.EnqueueAsync(new byte[] { 1 });
            Assert.NotNull(await queue.TakeAsync(TimeSpan.FromSeconds(60)));
            Assert.Equal(session, await counter.IncrementAsync());
            Assert.True(await sequence.NextAsync() > number);
            number = await sequence.NextAsync();
            await barrier.SetAsync();
            await barrier.RemoveAsync();
            await barrier.WaitAsync();
            await value.SetAsync(Encoding.UTF8.GetBytes($"{session}"));
            // What the last session had taken is free for the next: it is gone with that session.
            await ExpireAsync();
        }
    }

    [Fact]
    public async Task Streams_and_caches_go_on()
    {
        CoordGroup group = _source.CreateGroup("/group");
        await using CoordTreeCache cache = await _source.StartTreeCacheAsync("/tree");
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> members =
            group.WatchMembersAsync().GetAsyncEnumerator();
        Assert.True(await members.MoveNextAsync());
        Assert.Empty(members.Current);
        await ExpireAsync();
        await using CoordClient other = await _server.ConnectAsync();
        await new CoordGroup(other, "/group").JoinAsync("other");
        await other.CreateAsync("/tree");
        while (members.Current is not [{ Id: "other" }])
        {
            Assert.True(await members.MoveNextAsync());
        }

        await Eventually.TrueAsync(() => cache.Znodes.ContainsKey("/tree"), "the cache follows the next session");
        Assert.False(cache.Completion.IsCompleted);
    }

    [Fact]
    public async Task A_write_of_which_the_outcome_is_not_known_is_not_made_twice()
    {
        CoordQueue queue = _source.CreateQueue("/queue");
        await queue.EnqueueAsync(new byte[] { 1 });
        _server.Freeze();
        Task enqueue = queue.EnqueueAsync(new byte[] { 2 });
        await Task.Delay(50);
        CoordClient client = _source.Current;
        // The session ends in the same turn in which the entry is written, before its answer can be read.
        Task<bool> expiry = _server.ExpireSessionAsync(client);
        _server.DropConnections();
        _server.Thaw();
        await expiry;
        SessionLostException? lost = null;
        try
        {
            await enqueue;
        }
        catch (SessionLostException e)
        {
            lost = e;
        }

        int count = await queue.CountAsync();
        Assert.True(lost is null ? count == 2 : lost.OutcomeUnknown && count is 1 or 2, $"{lost} {count}");
    }

    [Fact]
    public async Task A_partitioner_takes_its_share_again()
    {
        CoordPartitioner partitioner = _source.CreatePartitioner("/parts", 2);
        using var stop = new CancellationTokenSource();
        int begun = 0;
        Task run = partitioner.RunAsync(
            "me",
            async (_, _, end) =>
            {
                Interlocked.Increment(ref begun);
                await Task.Delay(Timeout.Infinite, end);
            },
            stop.Token);
        await Eventually.TrueAsync(() => Volatile.Read(ref begun) == 2, "both parts");
        await ExpireAsync();
        await Eventually.TrueAsync(() => Volatile.Read(ref begun) == 4, "both parts in the next session");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => run);
    }

    private static async Task<int> CountAsync(CoordClient client, string path) =>
        (await client.TryGetChildrenAsync(path))?.Names.Count ?? 0;

    private static async Task UntilCancelledAsync(CancellationToken token) =>
        await Eventually.TrueAsync(() => token.IsCancellationRequested, "the loss of the handle");

    private async Task ExpireAsync()
    {
        CoordClient client = await _source.GetAsync();
        Assert.True(await _server.ExpireSessionAsync(client));
        await client.WaitForStateAsync(SessionState.Expired);
    }
}
