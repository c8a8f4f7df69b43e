namespace Orleans.Coord.Recipes.Tests;

public sealed class ReentrantLockTests : IAsyncLifetime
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
    public async Task What_runs_under_the_lock_gets_in_at_once_and_others_wait_for_the_outermost()
    {
        CoordReentrantLock mutex = _source.CreateReentrantLock("/lock");
        Task? other = null;
        await mutex.RunAsync(async (outer, lost) =>
        {
            await mutex.RunAsync(
                async (inner, _) =>
                {
                    await Task.Yield();
                    Assert.Same(outer, inner);
                },
                lost);
            Assert.True(outer.IsHeld);
            Assert.True(mutex.IsHeld);
            using (ExecutionContext.SuppressFlow())
            {
                // As if somebody else had called it.
                other = Task.Run(
                    () => mutex.RunAsync((theirs, _) =>
                    {
                        Assert.True(theirs.FencingToken > outer.FencingToken);
                        return Task.CompletedTask;
                    }),
                    CancellationToken.None);
            }

            await Eventually.TrueAsync(async () => await CountAsync() == 2, "the other stands in line");
            Assert.False(other.IsCompleted);
        });
        Assert.False(mutex.IsHeld);
        await other!;
    }

    [Fact]
    public async Task A_lock_that_is_lost_is_taken_anew_and_the_work_is_told()
    {
        CoordReentrantLock mutex = _source.CreateReentrantLock("/lock");
        await mutex.RunAsync(async (outer, lost) =>
        {
            await _server.ExpireSessionAsync(_source.Current, CancellationToken.None);
            await Eventually.TrueAsync(() => lost.IsCancellationRequested, "the work is told");
            await mutex.RunAsync(
                (inner, _) =>
                {
                    Assert.True(inner.FencingToken > outer.FencingToken);
                    return Task.CompletedTask;
                },
                CancellationToken.None);
        });
    }

    [Fact]
    public async Task Nothing_is_done_when_another_has_the_lock()
    {
        await using CoordHandle held = await _source.CreateLock("/lock").AcquireAsync();
        CoordReentrantLock mutex = _source.CreateReentrantLock("/lock");
        Assert.False(await mutex.TryRunAsync((_, _) => throw new InvalidOperationException("It was granted")));
    }

    private async Task<int> CountAsync() =>
        (await (await _source.GetAsync()).GetChildrenAsync("/lock")).Names.Count;
}
