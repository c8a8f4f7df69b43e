using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server.Tests;

public sealed class StandbyThreadTests
{
    [Fact]
    public async Task Work_runs_outside_the_pool_even_if_the_thread_is_just_ending()
    {
        var standby = new StandbyThread("test", TimeSpan.Zero);
        for (int i = 0; i < 300; i++)
        {
            var work = new Work();
            standby.Post(work);
            Assert.False(await work.Task.WaitAsync(Eventually.Patience));
        }
    }

    private sealed class Work()
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously), IThreadPoolWorkItem
    {
        public void Execute() => SetResult(Thread.CurrentThread.IsThreadPoolThread);
    }
}
