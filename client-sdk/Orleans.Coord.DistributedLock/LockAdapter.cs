using Medallion.Threading;

namespace Orleans.Coord.DistributedLock;

/// <summary>A recipe's <c>TryAcquireAsync</c>.</summary>
internal delegate Task<CoordHandle?> Take(TimeSpan timeout, CancellationToken cancellationToken);

/// <summary>A lock, or one side of a reader-writer lock, as the DistributedLock library sees it.</summary>
internal class LockAdapter(string name, Take take) : IDistributedLock
{
    public string Name => name;

    public IDistributedSynchronizationHandle Acquire(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Block(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken)
        ?? throw new TimeoutException($"Not granted in time: {name}");

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        new(Steps.OrThrowAsync(TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).AsTask(), name));

    public IDistributedSynchronizationHandle? TryAcquire(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Block(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        AdaptAsync(take(WaitLimit.Checked(timeout), cancellationToken));

    private static async ValueTask<IDistributedSynchronizationHandle?> AdaptAsync(Task<CoordHandle?> attempt) =>
        await attempt.ConfigureAwait(false) is { } handle ? new HandleAdapter(handle) : null;

    private static async Task UndoAsync(Task<CoordHandle?> attempt)
    {
        if (await attempt.ConfigureAwait(false) is { } late)
        {
            await late.DisposeAsync().ConfigureAwait(false);
        }
    }

    private HandleAdapter? Block(TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var giveUp = new CancellationTokenSource();
        Task<CoordHandle?> attempt = take(WaitLimit.Checked(timeout), giveUp.Token);
        bool hasEnded = false;
        try
        {
            hasEnded = Blocking.TryWait(attempt, timeout, cancellationToken);
        }
        finally
        {
            if (!hasEnded)
            {
                giveUp.Cancel();
                UndoAsync(attempt).Forget();
            }
        }

        if (!hasEnded)
        {
            // Null would tell the caller that somebody else has the lock, and nobody knows that.
            throw new TimeoutException(
                $"The thread pool has no free thread to ask for {name}. Use AcquireAsync or TryAcquireAsync");
        }

        return attempt.GetAwaiter().GetResult() is { } handle ? new HandleAdapter(handle) : null;
    }
}
