namespace Orleans.Coord.Client;

/// <summary>
/// Blocks a thread until a task ends. Our tasks and their time-outs need the thread pool. If the callers have blocked
/// all of its threads, a plain wait would never end.
/// </summary>
internal static class Blocking
{
    private static readonly TimeSpan Slice = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Returns false if the limit has passed, and the pool has left work waiting for a second. While the pool runs, the
    /// task's own time-outs apply. So a slow server is not mistaken for a starved pool.
    /// </summary>
    public static bool TryWait(Task task, TimeSpan limit, CancellationToken cancellationToken = default)
    {
        Task probe = Task.CompletedTask;
        for (long slices = 1; Task.WaitAny([task], (int)Slice.TotalMilliseconds, cancellationToken) < 0; slices++)
        {
            if (probe.IsCompleted)
            {
                probe = Task.Factory.StartNew(
                    static () => { }, CancellationToken.None, TaskCreationOptions.PreferFairness,
                    TaskScheduler.Default);
            }
            else if (limit != Timeout.InfiniteTimeSpan && slices * Slice >= limit)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Waits for a disposal. If the pool is starved, the disposal ends later, by itself.</summary>
    public static void Finish(ValueTask disposal, TimeSpan limit)
    {
        Task task = disposal.AsTask();
        if (TryWait(task, limit))
        {
            task.GetAwaiter().GetResult();
        }
    }
}
