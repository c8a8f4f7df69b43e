using Orleans.Coord.Server;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>
/// What recipes keep in the background outlives refusals. A right that is taken away for a while stands for all of
/// them, as a full disk or a quota would.
/// </summary>
public sealed class RefusalTests : IAsyncLifetime
{
    private static readonly Acl[] ReadOnly = [new Acl(Permissions.Read | Permissions.Admin, "world", "anyone")];
    private static readonly Acl[] Open = [new Acl(Permissions.All, "world", "anyone")];

    private TestLog _log = null!;
    private CoordTestServer _server = null!;
    private CoordDataSource _source = null!;
    private CoordClient _owner = null!;

    public async ValueTask InitializeAsync()
    {
        _log = new TestLog();
        _server = await CoordTestServer.StartAsync();
        _source = _server.CreateDataSource(options => options.LoggerFactory = _log);
        _owner = await _server.ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _owner.DisposeAsync();
        await _source.DisposeAsync();
        await _server.DisposeAsync();
        _log.Dispose();
    }

    [Fact]
    public async Task A_registration_is_there_again()
    {
        await using CoordRegistration here = _source.StartRegistration("/who/ann");
        await here.WaitAsync();
        await RefuseForAWhileAsync("/who");
        await Eventually.TrueAsync(async () => await _owner.ExistsAsync("/who/ann") is not null, "it is there again");
    }

    [Fact]
    public async Task Without_room_for_watches_holders_stay_and_still_notice_changes()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync(
            static options => options.Settings["MaxWatches"] = "1");
        await using CoordDataSource source = server.CreateDataSource();
        (ICoordClient client, CountingClient calls) = CountingClient.Of(await source.GetAsync());
        await client.ExistsAndWatchAsync("/filler");
        await using CoordRegistration here = source.StartRegistration("/who/ann");
        await using CoordLeaderLatch latch = source.StartLeaderLatch("/latch", "me");
        long czxid = await here.WaitAsync().Soon();
        CoordHandle term = await latch.WaitAsync().Soon();
        var mutex = new CoordLock(client, "/lock");
        await using CoordHandle held = await mutex.AcquireAsync();
        CancellationToken lost = held.HandleLostToken;
        await Eventually.TrueAsync(
            () => lost.IsCancellationRequested || calls[nameof(ICoordClient.TryGetAndWatchAsync)] > 1, "two refusals");
        Assert.Equal((true, true, true), (held.IsHeld, term.IsHeld, here.IsRegistered));
        Assert.Equal(czxid, (await client.ExistsAsync(here.Path))?.Czxid);

        await mutex.RequestRevocationAsync();
        await client.DeleteAsync(term.Path);
        await client.CreateTransaction().Delete(here.Path).Create(here.Path).CommitAsync();
        await Eventually.TrueAsync(() => held.RevocationRequested.IsCancellationRequested, "the revocation");
        await Eventually.TrueAsync(() => !term.IsHeld && !here.IsRegistered, "both losses");
    }

    [Fact]
    public async Task A_lock_counts_as_lost_if_its_znode_cannot_be_watched_and_can_still_be_released()
    {
        CoordHandle held = await new CoordLock(_owner, "/lock").AcquireAsync();
        CancellationToken lost = held.HandleLostToken;
        await _owner.SyncAsync();

        // The first write fires the watch. The read that sets the next one comes after the second write.
        _server.Freeze();
        Task both = Task.WhenAll(
            _owner.SetAsync(held.Path, default),
            _owner.SetAclAsync(held.Path, [new Acl(Permissions.Admin, "world", "anyone")]));
        _server.Thaw();
        await both;
        await Eventually.TrueAsync(() => lost.IsCancellationRequested, "the loss to be told");
        await held.DisposeAsync();
        Assert.Empty((await _owner.GetChildrenAsync("/lock")).Names);
    }

    // ZooKeeper before 3.9.2 is such a server too.
    [Fact]
    public async Task A_member_leaves_if_the_server_shows_the_stat_of_a_znode_that_may_not_be_read()
    {
        await using CoordServer server = await CoordServer.StartAsync(
            new CoordServerOptions { InMemory = true, Settings = { ["ExistsNeedsRead"] = "false" } });
        await using CoordClient client = await PatientClient.ConnectAsync(server.ConnectionString);
        CoordHandle member = await new CoordGroup(client, "/who").JoinAsync("ann");
        await client.SetAclAsync(member.Path, [new Acl(Permissions.Admin, "world", "anyone")]);
        await member.DisposeAsync();
        Assert.Null(await client.ExistsAsync(member.Path));
    }

    [Fact]
    public async Task A_double_barrier_closes_after_its_last_participant_was_not_allowed_to_leave()
    {
        var barrier = new CoordDoubleBarrier(_source, "/round", 1);
        await barrier.EnterAsync();
        await _owner.SetAclAsync("/round", ReadOnly);
        await Assert.ThrowsAnyAsync<CoordException>(() => barrier.LeaveAsync());
        await Assert.ThrowsAnyAsync<CoordException>(() => barrier.EnterAsync().Soon());
        // The first attempt in the background takes three round trips.
        for (int trip = 0; trip < 10; trip++)
        {
            await _source.Current.SyncAsync("/");
        }

        await _owner.SetAclAsync("/round", Open);
        await Eventually.TrueAsync(async () => await _owner.ExistsAsync("/round") is { NumChildren: 0 }, "its end");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_double_barrier_closes_after_the_delete_of_ready_was_refused(bool isDiskFull)
    {
        const string Delete = nameof(ICoordClient.TryDeleteAsync);
        (ICoordClient client, CountingClient calls) = CountingClient.Of(_owner);
        var barrier = new CoordDoubleBarrier(client, "/round", 1);
        await barrier.EnterAsync();
        IReadOnlyList<string> names = (await _owner.GetChildrenAsync("/round")).Names;
        await _owner.DeleteAsync("/round/" + names.Single(static name => name != "ready"));
        await _owner.SetAclAsync("/round", ReadOnly);
        calls.Refused = isDiskFull ? Delete : null;
        await Assert.ThrowsAnyAsync<CoordException>(() => barrier.LeaveAsync());
        await Eventually.TrueAsync(() => calls[Delete] > 1, "a refusal in the background");
        await _owner.SetAclAsync("/round", Open);
        calls.Refused = null;
        await Eventually.TrueAsync(async () => await _owner.ExistsAsync("/round/ready") is null, "its end");
    }

    [Fact]
    public async Task A_participant_of_a_double_barrier_comes_back_after_somebody_has_deleted_the_folder()
    {
        Task first = new CoordDoubleBarrier(_source, "/round", 2).EnterAsync();
        await Eventually.TrueAsync(async () => await _owner.ExistsAsync("/round") is { NumChildren: 1 }, "its znode");
        string znode = "/round/" + Assert.Single((await _owner.GetChildrenAsync("/round")).Names);
        await _owner.CreateTransaction().Delete(znode).Delete("/round").CommitAsync();
        await Task.WhenAll(first, new CoordDoubleBarrier(_owner, "/round", 2).EnterAsync()).Soon();
    }

    [Fact]
    public async Task A_latch_stands_again()
    {
        await using CoordLeaderLatch latch = _source.StartLeaderLatch("/latch", "me");
        await latch.WaitAsync();
        await RefuseForAWhileAsync("/latch");
        await Eventually.TrueAsync(() => latch.IsLeader, "it leads again");
    }

    [Fact]
    public async Task A_latch_that_has_not_led_yet_stands_again()
    {
        await using CoordHandle leader = await new CoordElection(_owner, "/latch", "other").CampaignAsync();
        await using CoordLeaderLatch latch = _source.StartLeaderLatch("/latch", "me");
        await Eventually.TrueAsync(
            async () => (await _owner.GetChildrenAsync("/latch")).Names.Count == 2, "a second candidate");
        await RefuseForAWhileAsync("/latch");
        await leader.DisposeAsync();
        await latch.WaitAsync();
    }

    [Fact]
    public async Task A_cache_is_up_to_date_again()
    {
        await _owner.CreateAsync("/tree");
        await using CoordTreeCache cache = await _source.StartTreeCacheAsync("/tree");
        await _owner.CreateAsync("/tree/secret", acl: [new Acl(Permissions.Admin, "world", "anyone")]);
        await ExpireAndAwaitRefusalAsync();
        Assert.Contains("/tree", cache.Znodes);
        await _owner.SetAclAsync("/tree/secret", Open);
        await Eventually.TrueAsync(() => cache.Znodes.ContainsKey("/tree/secret"), "it has the new znode");
    }

    [Fact]
    public async Task A_name_that_was_taken_over_stays_with_the_new_member()
    {
        await using CoordClient client = await _server.ConnectAsync();
        CoordHandle first = await new CoordGroup(client, "/who").JoinAsync("ann");
        await _owner.DeleteAsync("/who/ann");
        await using CoordHandle second = await new CoordGroup(_owner, "/who").JoinAsync("ann");
        CancellationToken lost = first.HandleLostToken;
        await Eventually.TrueAsync(() => lost.IsCancellationRequested, "the first knows");
        await first.DisposeAsync();
        Assert.NotNull(await _owner.ExistsAsync("/who/ann"));
    }

    [Fact]
    public async Task A_lock_whose_release_is_refused_for_a_while_is_released_later()
    {
        (ICoordClient client, CountingClient calls) = CountingClient.Of(_owner);
        CoordHandle held = await new CoordLock(client, "/lock").AcquireAsync();
        calls.Refused = nameof(ICoordClient.TryDeleteAsync);
        await Assert.ThrowsAsync<CoordException>(async () => await held.DisposeAsync());
        Assert.Single((await _owner.GetChildrenAsync("/lock")).Names);
        calls.Refused = null;
        await using CoordHandle next = await new CoordLock(_owner, "/lock").AcquireAsync().Soon();
    }

    [Fact]
    public async Task A_lock_is_released_once_its_folder_allows_that_again()
    {
        CoordHandle held = await new CoordLock(_owner, "/lock").AcquireAsync();
        await _owner.SetAclAsync("/lock", ReadOnly);
        await Assert.ThrowsAsync<CoordException>(async () => await held.DisposeAsync());
        await _owner.SetAclAsync("/lock", Open);
        await using CoordHandle next = await new CoordLock(_owner, "/lock").AcquireAsync().Soon();
    }

    [Fact]
    public async Task A_latch_whose_release_is_refused_stands_again()
    {
        CoordHandle other = await new CoordElection(_owner, "/latch", "other").CampaignAsync();
        await using CoordLeaderLatch latch = _source.StartLeaderLatch("/latch", "me");
        IReadOnlyList<string> names = [];
        await Eventually.TrueAsync(
            async () => (names = (await _owner.GetChildrenAsync("/latch")).Names).Count == 2, "a second candidate");
        string own = names.Select(static name => "/latch/" + name).Single(path => path != other.Path);

        // It cannot watch its znode, so it loses its term at once. And only the admin may delete znodes.
        await _owner.SetAclAsync(own, [new Acl(Permissions.Admin, "world", "anyone")]);
        await using CoordClient admin = await _server.ConnectAsync(
            static options => options.Auth.Add(new("digest", "admin:secret"u8.ToArray())));
        await admin.SetAclAsync("/latch", [.. ReadOnly, new Acl(Permissions.All, "auth", "")]);
        await admin.DeleteAsync(other.Path);
        await Eventually.TrueAsync(() => _log.Has(1, "refused") || latch.Completion.IsCompleted, "a refusal");
        await _owner.SetAclAsync("/latch", Open);
        Assert.NotEqual(own, (await latch.WaitAsync().Soon()).Path);
    }

    [Fact]
    public async Task A_refused_read_after_a_grant_does_not_strand_the_place()
    {
        (ICoordClient client, CountingClient calls) = CountingClient.Of(_owner);
        calls.Refused = nameof(ICoordClient.ExistsAsync);
        Task<CoordHandle> taking = new CoordSemaphore(client, "/places", 1).AcquireAsync();
        await Eventually.TrueAsync(() => calls[nameof(ICoordClient.ExistsAsync)] > 0, "a refusal");
        calls.Refused = null;
        await using CoordHandle place = await taking.Soon();
        Assert.True(place.IsHeld);
    }

    [Fact]
    public async Task A_refused_read_is_not_repeated_once_the_client_has_ended()
    {
        CoordClient ending = await _server.ConnectAsync();
        (ICoordClient client, CountingClient calls) = CountingClient.Of(ending);
        calls.Refused = nameof(ICoordClient.ExistsAsync);
        Task<CoordHandle> taking = new CoordSemaphore(client, "/places", 1).AcquireAsync();
        await Eventually.TrueAsync(() => calls[nameof(ICoordClient.ExistsAsync)] > 0, "a refusal");
        await ending.DisposeAsync();
        await Assert.ThrowsAsync<CoordException>(() => taking.Soon());
    }

    [Fact]
    public async Task A_queue_at_its_quota_can_be_drained_although_delayed_entries_are_due()
    {
        const string Quota = "/zookeeper/quota/q/entries";
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        var queue = new CoordQueue(client, "/q");
        await queue.EnqueueAsync("a"u8.ToArray());
        await client.EnsurePathAsync(Quota);
        await client.CreateAsync(Quota + "/zookeeper_limits", "count=-1,bytes=-1=;byteHardLimit=1"u8.ToArray());
        await client.CreateAsync(Quota + "/zookeeper_stats", "count=0,bytes=0"u8.ToArray());
        await queue.EnqueueAfterAsync("never fits"u8.ToArray(), TimeSpan.Zero);
        await queue.EnqueueAfterAsync("b"u8.ToArray(), TimeSpan.Zero);
        foreach (char expected in "ab")
        {
            await using QueueItem item = await queue.TakeAsync().Soon();
            Assert.Equal(expected, (char)item.Data.Span[0]);
            await item.CompleteAsync();
        }

        CoordException refusal = await Assert.ThrowsAnyAsync<CoordException>(() => queue.TryTakeAsync());
        Assert.Equal(CoordErrorCode.QuotaExceeded, refusal.Code);
    }

    [Fact]
    public async Task A_folder_among_the_entries_does_not_block_a_queue()
    {
        var queue = new CoordQueue(_owner, "/jobs");
        await queue.EnqueueAsync("a"u8.ToArray());
        await _owner.EnsurePathAsync("/jobs/entries/0/junk");
        await using QueueItem item = await queue.TakeAsync();
        await item.CompleteAsync();
        CoordException refusal = await Assert.ThrowsAsync<CoordException>(() => queue.TryTakeAsync());
        Assert.Equal((CoordErrorCode.NotEmpty, "/jobs/entries/0"), (refusal.Code, refusal.Path));
    }

    [Fact]
    public async Task A_holder_that_has_not_noticed_its_loss_leaves_the_next_holder_alone()
    {
        var queue = new CoordQueue(_source, "/jobs");
        await queue.EnqueueAsync("a"u8.ToArray());
        QueueItem item = await queue.TakeAsync();
        CoordHandle member = await new CoordGroup(_owner, "/who").JoinAsync("ann");
        string claim = "/jobs/taken/" + Assert.Single((await _owner.GetChildrenAsync("/jobs/taken")).Names);
        foreach ((IAsyncDisposable holder, string path) in new (IAsyncDisposable, string)[]
            { (item, claim), (member, member.Path) })
        {
            await _owner.CreateTransaction().Delete(path).Create(path, mode: CreateMode.Ephemeral).CommitAsync();
            await holder.DisposeAsync();
            Assert.NotNull(await _owner.ExistsAsync(path));
        }
    }

    [Fact]
    public async Task A_persistent_znode_among_the_workers_gets_no_partitions()
    {
        const int Partitions = 16;
        await _owner.EnsurePathAsync("/work/workers/junk");
        using var stop = new CancellationTokenSource();
        int begun = 0;
        Task worker = new CoordPartitioner(_source, "/work", Partitions).RunAsync(
            "a",
            (_, _, lost) =>
            {
                Interlocked.Increment(ref begun);
                return Task.Delay(Timeout.Infinite, lost);
            },
            stop.Token);
        await Eventually.TrueAsync(() => Volatile.Read(ref begun) >= Partitions, "it works on all");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => worker.Soon());
    }

    [Fact]
    public async Task One_private_member_does_not_hide_a_group()
    {
        var group = new CoordGroup(_owner, "/who");
        await using CoordHandle ann = await group.JoinAsync("ann", "a"u8.ToArray());
        await _owner.CreateAsync("/who/bob", "b"u8.ToArray(), acl: [new Acl(Permissions.Admin, "world", "anyone")]);
        IReadOnlyList<GroupMember> members = await group.WatchMembersAsync().FirstAsync();
        Assert.Equal([("ann", 1), ("bob", 0)], members.Select(member => (member.Id, member.Data.Length)));
    }

    [Theory]
    [InlineData("/work/workers")]
    [InlineData("/work/locks/0")]
    public async Task A_worker_works_again_after_somebody_has_deleted_its_znode(string parent)
    {
        using var stop = new CancellationTokenSource();
        int begun = 0;
        Task worker = new CoordPartitioner(_source, "/work", 1).RunAsync(
            "a",
            async (_, _, lost) =>
            {
                Interlocked.Increment(ref begun);
                await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            },
            stop.Token);
        await Eventually.TrueAsync(() => Volatile.Read(ref begun) == 1, "it works");
        await _owner.DeleteAsync($"{parent}/{Assert.Single((await _owner.GetChildrenAsync(parent)).Names)}");
        await Eventually.TrueAsync(() => Volatile.Read(ref begun) == 2, "it works again");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => worker.Soon());
    }

    [Fact]
    public async Task A_worker_leaves_its_name_to_the_one_that_has_taken_it()
    {
        using var stop = new CancellationTokenSource();
        var began = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task worker = new CoordPartitioner(_source, "/work", 1).RunAsync(
            "a",
            (_, _, lost) =>
            {
                began.TrySetResult(lost);
                return Task.Delay(Timeout.Infinite, lost);
            },
            stop.Token);
        CancellationToken ended = await began.Task.Soon();
        await _owner.CreateTransaction().Delete("/work/workers/a").Create("/work/workers/a").CommitAsync();
        await Eventually.TrueAsync(() => ended.IsCancellationRequested, "its work ends");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => worker.Soon());
        Assert.Equal(0, (await _owner.GetAsync("/work/workers/a")).Stat.EphemeralOwner);
    }

    [Fact]
    public async Task A_registration_writes_its_new_data_although_the_caller_has_stopped_waiting()
    {
        CoordHandle old = await new CoordGroup(_owner, "/who").JoinAsync("ann");
        await using CoordRegistration here = _source.StartRegistration("/who/ann", "1"u8.ToArray());
        // Long enough for it to wait with the first data. A shorter time would only make this test miss a fault.
        await Task.Delay(TimeSpan.FromSeconds(0.3));
        for (int i = 0; i < 100; i++)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(
                () => here.SetAsync("2"u8.ToArray(), new CancellationToken(canceled: true)));
        }

        await old.DisposeAsync();
        await Eventually.TrueAsync(
            async () => (await _owner.TryGetAsync("/who/ann"))?.GetText() == "2", "the new data");

        // The hundred calls have left at most two writes behind, and this is the third.
        await here.SetAsync("3"u8.ToArray());
        Assert.InRange((await _owner.GetAsync("/who/ann")).Stat.Version, 2, 3);
    }

    private async Task RefuseForAWhileAsync(string path)
    {
        await _owner.SetAclAsync(path, ReadOnly);
        await ExpireAndAwaitRefusalAsync();
        await _owner.SetAclAsync(path, Open);
    }

    private async Task ExpireAndAwaitRefusalAsync()
    {
        await _server.ExpireSessionAsync(await _source.GetAsync());
        await Eventually.TrueAsync(() => _log.Has(1, "refused"), "a refusal");
    }
}
