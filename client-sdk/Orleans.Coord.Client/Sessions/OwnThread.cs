namespace Orleans.Coord.Client;

/// <summary>
/// Runs blocking work on a thread of its own, which ends with the work. A session connects in this way, so that it can
/// return to a server while the application has starved the thread pool.
/// </summary>
internal static class OwnThread
{
    /// <summary>
    /// Starts the work once the task has ended, without the caller's async locals (<see cref="Background"/>). The
    /// thread that ends the task starts the new one.
    /// </summary>
    public static void RunAfter(Task task, Action work)
    {
        using (ExecutionContext.SuppressFlow())
        {
            _ = task.ContinueWith(
                _ => work(), CancellationToken.None, TaskContinuationOptions.LongRunning, TaskScheduler.Default);
        }
    }

    /// <summary>Starts the work now.</summary>
    public static Task<T> RunAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Blocks this thread for a time, or until the token is cancelled.</summary>
    public static void Sleep(TimeSpan time, TimeProvider clock, CancellationToken cancellationToken)
    {
        // The machine's timers fire on the thread pool, and a test's clock may stand still. So the wait itself has the
        // time limit too.
        Task.WaitAny([Task.Delay(time, clock, cancellationToken)], time);
    }
}
