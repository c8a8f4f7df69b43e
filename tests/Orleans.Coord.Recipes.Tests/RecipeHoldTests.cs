using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Where work under a recipe runs, what its handle says, and what stays behind.</summary>
public sealed class RecipeHoldTests : WithOneServer
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Delegates_run_where_their_caller_runs(bool hasContext)
    {
        TaskScheduler scheduler = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        var context = new PoolContext();
        var places = new List<(string Recipe, bool IsRight)>();
        await Task.Factory.StartNew(
            () => hasContext ? context.RunAsync(CallAsync) : CallAsync(), default, default, scheduler).Unwrap().Soon();
        Assert.Equal(7, places.Count);
        Assert.DoesNotContain(places, static place => !place.IsRight);

        async Task CallAsync()
        {
            await Source.CreateReentrantLock("/l").RunAsync((_, _) => NoteAsync("lock"));
            await Source.CreateElection("/e", "me").RunAsync((_, _) => NoteAsync("election"));
            int rounds = 0;
            await Source.CreateValue("/v").UpdateAsync(_ =>
            {
                Note("value");
                // The first round loses against this write.
                Task rival = rounds++ == 0 ? Source.Current.CreateAsync("/v") : Task.CompletedTask;
                return Bytes($"{rival.Id}");
            });
            using var stop = new CancellationTokenSource();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Source.CreatePartitioner("/p", 1).RunAsync(
                "me", (_, _, _) => Task.WhenAll(NoteAsync("partitioner"), stop.CancelAsync()), stop.Token));
            await using CoordLeaderLatch latch =
                Source.StartLeaderLatch("/e", "me", (_, _) => Note("elected"), (_, _) => Note("lost"));
            await latch.WaitAsync();
        }

        void Note(string recipe) => places.Add(
            (recipe, hasContext ? SynchronizationContext.Current == context : TaskScheduler.Current == scheduler));

        Task NoteAsync(string recipe)
        {
            Note(recipe);
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task A_reentrant_lock_is_held_until_its_last_call_ends()
    {
        CoordReentrantLock mutex = Source.CreateReentrantLock("/l");
        var end = new TaskCompletionSource();
        Task inner = Task.CompletedTask;
        await mutex.RunAsync((_, _) =>
        {
            inner = mutex.RunAsync((_, _) => end.Task, CancellationToken.None);
            return Task.CompletedTask;
        });
        Assert.Null(await new CoordLock(Other, "/l").TryAcquireAsync());
        end.SetResult();
        await inner.Soon();
        Assert.NotNull(await new CoordLock(Other, "/l").TryAcquireAsync());
    }

    [Fact]
    public async Task A_handle_whose_znode_is_deleted_is_not_held_even_if_nobody_has_asked_before()
    {
        await Source.CreateQueue("/q").EnqueueAsync(default);
        QueueItem item = await Source.CreateQueue("/q").TakeAsync();
        CoordMultiHandle both = await Source.CreateMultiLock(["/m/a", "/m/b"]).AcquireAsync();
        CoordHandle[] handles =
        [
            await Source.CreateLock("/l").AcquireAsync(), await Source.CreateSemaphore("/s", 2).AcquireAsync(),
            await Source.CreateGroup("/g").JoinAsync("me"), both.Handles[0],
        ];
        await Other.DeleteRecursiveAsync("/q/taken");
        await Task.WhenAll(handles.Select(handle => Other.DeleteAsync(handle.Path)));
        await Eventually.TrueAsync(
            () => !item.IsHeld && !both.IsHeld && !handles.Any(static handle => handle.IsHeld), "none is held");
    }

    [Fact]
    public async Task Names_that_were_used_once_leave_nothing_behind_and_tokens_still_rise()
    {
        long token = (await Task.WhenAll(Enumerable.Range(0, 1000).Select(i => VisitAsync(
            Source.CreateLock($"/n/{i}").AcquireAsync()))).Soon()).Max();
        await VisitAsync(Source.CreateReadWriteLock("/n/read").AcquireReadAsync());
        await VisitAsync(Source.CreateSemaphore("/n/semaphore", 2).AcquireAsync());
        await VisitAsync(Source.CreateElection("/n/election", "me").CampaignAsync());
        await VisitAsync(Source.CreateGroup("/n/group").JoinAsync("me"));
        await (await Source.CreateMultiLock(["/n/a", "/n/b"]).AcquireAsync()).DisposeAsync();
        CoordDoubleBarrier barrier = Source.CreateDoubleBarrier("/n/barrier", 1);
        await barrier.EnterAsync();
        await barrier.LeaveAsync();
        await ChildrenAsync("/n", 0);
        Assert.True(await VisitAsync(Source.CreateLock("/n/7").AcquireAsync()) > token);
    }

    [Fact]
    public async Task A_path_stays_if_it_is_shared_with_kazoo_or_is_the_applications_own()
    {
        await Other.EnsurePathAsync("/n/own");
        await VisitAsync(Source.CreateLock("/n/own").AcquireAsync());
        await VisitAsync(Source.CreateLock("/n/kazoo", new() { Layout = LockLayout.Kazoo }).AcquireAsync());
        await VisitAsync(Source.CreateLock("/n/parent/lock").AcquireAsync());
        await ChildrenAsync("/n/parent", 0);
        await VisitAsync(Source.CreateLock("/n/last").AcquireAsync());
        await Eventually.TrueAsync(async () => await Other.ExistsAsync("/n/last") is null, "the server has looked");
        Assert.Equal(["kazoo", "own", "parent"], (await Other.GetChildrenAsync("/n")).Names.Order());
    }

    [Fact]
    public async Task A_lost_handle_says_so_after_the_source_has_its_next_session()
    {
        CoordHandle handle = await Source.CreateLock("/l").AcquireAsync();
        CoordClient lost = Source.Current;
        await Server.ExpireSessionAsync(lost);
        await lost.WaitForStateAsync(SessionState.Expired).Soon();
        await Source.GetAsync();
        // The source does this in the background.
        await lost.DisposeAsync();
        await Assert.ThrowsAsync<SessionLostException>(() => handle.CreateGuardedTransaction().CommitAsync());
        await Assert.ThrowsAsync<SessionLostException>(() => lost.GetAsync("/"));
    }

    [Fact]
    public async Task A_leader_service_ends_with_the_applications_own_exception()
    {
        Exception[] errors = [new ObjectDisposedException("the application's"), new SessionLostException("/other")];
        foreach (Exception error in errors)
        {
            using var service = new FailingLeader(Source, error);
            await service.StartAsync(CancellationToken.None);
            Assert.Same(error, await Record.ExceptionAsync(() => service.ExecuteTask!.Soon()));
        }
    }

    private static async Task<long> VisitAsync(Task<CoordHandle> acquiring)
    {
        await using CoordHandle handle = await acquiring;
        return handle.FencingToken;
    }

    private sealed class FailingLeader(CoordDataSource source, Exception error) : LeaderBackgroundService(source, "/e")
    {
        protected override Task LeadAsync(CoordHandle leadership, CancellationToken lost) => throw error;

        protected override bool StandsAgainAfter(Exception error) => false;
    }

    private sealed class PoolContext : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => Task.Run(() => RunAsync(() =>
        {
            d(state);
            return Task.CompletedTask;
        }));

        public Task RunAsync(Func<Task> work)
        {
            SetSynchronizationContext(this);
            try
            {
                return work();
            }
            finally
            {
                SetSynchronizationContext(null);
            }
        }
    }
}
