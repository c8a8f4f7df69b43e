namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// Wakes those who wait for the end of a session. One look at the replica serves all of them. Looking also finds the
/// ends that no log entry shows: those of local sessions, and those that a snapshot brings.
/// </summary>
internal sealed class SessionEnds(LocalReplicas replicas)
{
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly Dictionary<TaskCompletionSource, long> _waiting = [];
    private bool _isLooking;

    /// <summary>
    /// Returns when this silo's replica no longer has a session, or does not serve, or after a time. The caller finds
    /// out which.
    /// </summary>
    public async Task WaitAsync(long id, TimeSpan most)
    {
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            _waiting.Add(waiter, id);
            if (!_isLooking)
            {
                _isLooking = true;
                // The loop outlives this grain call, and must not keep its credentials.
                ThreadPool.UnsafeQueueUserWorkItem(_ => _ = KeepLookingAsync(), null);
            }
        }

        await waiter.Task.WaitAsync(most).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            _waiting.Remove(waiter);
        }
    }

    private async Task KeepLookingAsync()
    {
        while (true)
        {
            await Task.Delay(_period);
            KeyValuePair<TaskCompletionSource, long>[] due;
            lock (_lock)
            {
                due = [.. _waiting];
                if (!(_isLooking = due.Length > 0))
                {
                    return;
                }
            }

            try
            {
                due = await replicas.Own.LookAsync(replica =>
                    Array.FindAll(due, one => !replica.CanServe || !SessionSighting.Exists(replica, one.Value)));
            }
            catch (ReplicaRefusedException)
            {
                // All wake up, and their callers try another silo.
            }

            Array.ForEach(due, static one => one.Key.TrySetResult());
        }
    }
}
