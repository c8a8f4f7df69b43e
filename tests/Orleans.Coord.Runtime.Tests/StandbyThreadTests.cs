using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Runtime.Tests;

public sealed class StandbyThreadTests
{
    [Fact]
    public async Task Work_runs_outside_the_pool_on_one_thread_that_ends_when_it_is_stopped()
    {
        var standby = new StandbyThread("test");
        standby.Start();
        HashSet<Thread> threads = [];
        for (int i = 0; i < 300; i++)
        {
            var work = new Work();
            standby.Post(work);
            threads.Add(await work.Task.WaitAsync(Eventually.Patience));
        }

        Thread only = Assert.Single(threads);
        Assert.False(only.IsThreadPoolThread);
        standby.Stop();
        Assert.True(only.Join(Eventually.Patience));
    }

    private sealed class Work()
        : TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously), IThreadPoolWorkItem
    {
        public void Execute() => SetResult(Thread.CurrentThread);
    }
}
