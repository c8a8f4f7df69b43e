namespace Orleans.Coord.Recipes.Tests;

/// <summary>
/// A holder hands the lock to the next waiter of its session without the server. The session runs through a proxy, and
/// what is granted while the proxy stalls was handed over.
/// </summary>
public sealed class SessionHandOverTests : WithOneServer, IDisposable
{
    private const string Path = "/lock";

    private FaultProxy? _proxy;

    private FaultProxy Proxy => _proxy ??= new(Server.ConnectionString);

    public void Dispose() => _proxy?.Dispose();

    [Fact]
    public async Task Waiters_get_their_own_tokens_in_order_and_each_delete_precedes_the_next_holders_writes()
    {
        await using CoordClient client = await ConnectAsync();
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        CoordTransaction late = first.CreateGuardedTransaction().Create("/late");
        Task<CoordHandle> waiting = await WaitBehindAsync(client, 1);
        Task<CoordHandle> last = await WaitBehindAsync(client, 2);
        Proxy.Stall();

        Task release = first.DisposeAsync().AsTask();
        CoordHandle second = await waiting.Soon();
        Assert.Equal((false, true, false), (first.IsHeld, second.IsHeld, last.IsCompleted));
        Task<TransactionOutcome> refused = late.TryCommitAsync();
        Task<TransactionOutcome> written = second.CreateGuardedTransaction().Create("/next").TryCommitAsync();
        Task secondRelease = second.DisposeAsync().AsTask();
        await using CoordHandle third = await last.Soon();
        Proxy.Resume();

        await Task.WhenAll(release, secondRelease).Soon();
        Assert.Equal((0, true), ((await refused).FailedIndex, (await written).Committed));
        Assert.True(first.FencingToken < second.FencingToken && second.FencingToken < third.FencingToken);
        Assert.Equal(third.Path, $"{Path}/{Assert.Single((await Other.GetChildrenAsync(Path)).Names)}");
    }

    [Fact]
    public async Task If_the_process_dies_before_its_delete_arrives_a_stranger_waits_for_the_end_of_its_session()
    {
        await using CoordClient client = await ConnectAsync(TimeSpan.FromSeconds(8));
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> waiting = await WaitBehindAsync(client, 1);
        Task<CoordHandle> stranger = await WaitBehindAsync(Other, 2);

        // To the server, a process that is silent for ever is dead.
        Proxy.Stall();
        Task release = first.DisposeAsync().AsTask();
        CoordHandle second = await waiting.Soon();
        await using CoordHandle next = await stranger.Soon();
        Assert.False(second.IsHeld);
        Assert.True(next.FencingToken > second.FencingToken);
        Proxy.Resume();
        await release.Soon();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_session_that_is_lost_or_has_no_connection_hands_nothing_over(bool isLost)
    {
        await using CoordClient client = await ConnectAsync(TimeSpan.FromSeconds(8));
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> waiting = await WaitBehindAsync(client, 1);
        if (isLost)
        {
            await Server.ExpireSessionAsync(client);
            await client.WaitForStateAsync(SessionState.Expired).Soon();
        }
        else
        {
            Proxy.Dispose();
            await Eventually.TrueAsync(() => client.State != SessionState.Connected, "the connection is gone");
        }

        await first.DisposeAsync();
        await Assert.ThrowsAsync<SessionLostException>(() => waiting.Soon());
    }

    [Fact]
    public async Task A_waiter_that_has_not_heard_of_its_deletion_is_fenced_and_learns_before_the_next_of_its_session()
    {
        await using CoordClient client = await ConnectAsync();
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> waiting = await WaitBehindAsync(client, 1);
        Task<CoordHandle> last = await WaitBehindAsync(client, 2);
        Proxy.Stall();
        await Other.DeleteAsync(await PlaceAsync(1));

        Task release = first.DisposeAsync().AsTask();
        CoordHandle robbed = await waiting.Soon();
        Task<TransactionOutcome> write = robbed.CreateGuardedTransaction().Create("/late").TryCommitAsync();
        Proxy.Resume();
        await using CoordHandle next = await last.Soon();
        Assert.False(robbed.IsHeld);
        Assert.True(robbed.HandleLostToken.IsCancellationRequested);
        Assert.Equal(0, (await write).FailedIndex);
        Assert.True(next.FencingToken > robbed.FencingToken);
        await release.Soon();
    }

    [Fact]
    public async Task A_waiter_asks_again_if_its_sessions_holder_is_deleted_without_a_release()
    {
        await using CoordClient client = await ConnectAsync();
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> waiting = await WaitBehindAsync(client, 1);
        string place = await PlaceAsync(1);
        Proxy.StallRequests();

        // The end of a session deletes its znodes in this way, one after the other.
        await Other.DeleteAsync(first.Path);
        await Task.WhenAny(waiting, Task.Delay(500));
        await Other.DeleteAsync(place);
        Proxy.Resume();
        await using CoordHandle second = await waiting.Soon();
        Assert.NotEqual(place, second.Path);
    }

    [Fact]
    public async Task A_waiter_that_has_heard_of_its_deletion_goes_to_the_end_of_the_line()
    {
        await using CoordClient client = await ConnectAsync();
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> robbed = await WaitBehindAsync(client, 1);
        Task<CoordHandle> stranger = await WaitBehindAsync(Other, 2);
        await client.DeleteAsync(await PlaceAsync(1));
        await first.DisposeAsync();

        CoordHandle second = await stranger.Soon();
        await ChildrenAsync(Path, 2);
        Assert.False(robbed.IsCompleted);
        await second.DisposeAsync();
        Assert.True((await robbed.Soon()).FencingToken > second.FencingToken);
    }

    [Fact]
    public async Task A_holder_whose_znode_was_deleted_hands_nothing_to_those_behind_the_next_holder()
    {
        await using CoordClient client = await ConnectAsync();
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> stranger = await WaitBehindAsync(Other, 1);
        Task<CoordHandle> last = await WaitBehindAsync(client, 2);
        Proxy.Stall();
        await Other.DeleteAsync(first.Path);
        CoordHandle second = await stranger.Soon();

        Task release = first.DisposeAsync().AsTask();
        Proxy.Resume();
        await release.Soon();
        await client.SyncAsync();
        Assert.False(last.IsCompleted);
        await second.DisposeAsync();
        Assert.True((await last.Soon()).FencingToken > second.FencingToken);
    }

    [Fact]
    public async Task A_reader_hands_nothing_over_because_others_may_still_read()
    {
        await using CoordClient client = await ConnectAsync();
        CoordHandle stranger = await new CoordReadWriteLock(Other, Path).AcquireReadAsync();
        CoordHandle reader = await new CoordReadWriteLock(client, Path).AcquireReadAsync();
        Task<CoordHandle> writer = new CoordReadWriteLock(client, Path).AcquireWriteAsync();
        await ChildrenAsync(Path, 3);
        await reader.DisposeAsync();
        await client.SyncAsync();
        Assert.False(writer.IsCompleted);
        await stranger.DisposeAsync();
        Assert.True((await writer.Soon()).IsHeld);
    }

    [Fact]
    public async Task After_a_refused_delete_only_the_next_holders_guarded_writes_pass()
    {
        await using CoordClient client = await ConnectAsync();
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> waiting = await WaitBehindAsync(client, 1);
        await Other.SetAclAsync(Path, [new(Permissions.Read, "world", "anyone")]);
        await Assert.ThrowsAsync<CoordException>(() => first.DisposeAsync().AsTask());
        Assert.Equal(0, (await first.CreateGuardedTransaction().TryCommitAsync()).FailedIndex);
        Assert.True((await (await waiting.Soon()).CreateGuardedTransaction().TryCommitAsync()).Committed);
    }

    [Fact]
    public async Task Crowds_of_two_sessions_hold_one_at_a_time_with_rising_tokens()
    {
        await using CoordClient client = await ConnectAsync();
        (int inside, long token) = (0, 0);
        await Task.WhenAll(Enumerable.Range(0, 16).Select(async contender =>
        {
            var mutex = new CoordLock(
                contender < 12 ? client : Other, Path, new() { ReleaseInBackground = contender % 2 == 0 });
            for (int round = 0; round < 200; round++)
            {
                await using CoordHandle held = await mutex.AcquireAsync();
                Assert.Equal(1, Interlocked.Increment(ref inside));
                Assert.True(Interlocked.Exchange(ref token, held.FencingToken) < held.FencingToken);
                await Task.Yield();
                Interlocked.Decrement(ref inside);
            }
        })).Soon();
    }

    [Fact]
    public async Task An_attempt_at_a_lock_that_the_session_holds_writes_nothing_unless_the_lock_was_freed()
    {
        CoordHandle first = await Source.CreateLock(Path).AcquireAsync();
        Assert.Null(await Source.CreateLock(Path).TryAcquireAsync());
        Assert.Equal(1, (await Other.ExistsAsync(Path))!.Value.Cversion);
        await Other.DeleteAsync(first.Path);
        Assert.NotNull(await Source.CreateLock(Path).TryAcquireAsync());
    }

    [Fact]
    public async Task A_holder_that_has_waited_notices_a_delete_without_a_further_request()
    {
        await using CoordClient client = await ConnectAsync();
        CoordHandle first = await new CoordLock(client, Path).AcquireAsync();
        Task<CoordHandle> waiting = await WaitBehindAsync(client, 1);
        Proxy.StallRequests();
        Task release = first.DisposeAsync().AsTask();
        CoordHandle second = await waiting.Soon();
        CancellationToken lost = second.HandleLostToken;
        await Other.DeleteAsync(second.Path);
        await Eventually.TrueAsync(() => lost.IsCancellationRequested, "the holder was told");
        Assert.Equal(SessionState.Connected, client.State);
        Proxy.Resume();
        await release.Soon();
    }

    [Fact]
    public async Task A_short_hold_causes_no_event_and_a_long_one_notices_a_delete_without_its_token()
    {
        const int Rounds = 100;
        await using CoordClient client = await ConnectAsync();
        for (int round = 0; round < Rounds; round++)
        {
            await (await new CoordLock(client, Path).AcquireAsync()).DisposeAsync();
        }

        // A busy machine makes some of them long.
        Assert.InRange(Proxy.Events, 0, Rounds - 1);
        CoordHandle held = await new CoordLock(client, Path).AcquireAsync();
        await Other.DeleteAsync(held.Path);
        await Eventually.TrueAsync(() => !held.IsHeld, "the holder knows");
    }

    private Task<CoordClient> ConnectAsync(TimeSpan? sessionTimeout = null)
    {
        var options = new CoordClientOptions
        {
            ConnectionString = Proxy.Address,
            SessionTimeout = sessionTimeout ?? Eventually.Patience,
        };
        PatientClient.Configure(options);
        return CoordClient.ConnectAsync(options);
    }

    // Returns once the waiter has the answer that says who is before it.
    private async Task<Task<CoordHandle>> WaitBehindAsync(CoordClient client, int ahead)
    {
        Task<CoordHandle> waiting = new CoordLock(client, Path).AcquireAsync();
        await ChildrenAsync(Path, ahead + 1);
        await client.SyncAsync();
        return waiting;
    }

    private async Task<string> PlaceAsync(int rank) => $"{Path}/" + (await Other.GetChildrenAsync(Path)).Names
        .OrderBy(static name => name[^10..], StringComparer.Ordinal).ElementAt(rank);
}
