using Medallion.Threading;

namespace Orleans.Coord.DistributedLock;

/// <summary>The handle of a lock or semaphore, as the DistributedLock library sees it.</summary>
internal sealed class HandleAdapter(CoordHandle handle) : IDistributedSynchronizationHandle
{
    // That library promises to release a handle that was collected. The session keeps the recipe's own handle alive.
    ~HandleAdapter() => Background.RunAsync(((HeldZnode)handle).AbandonAsync).Forget();

    public CancellationToken HandleLostToken => handle.HandleLostToken;

    public void Dispose()
    {
        GC.SuppressFinalize(this);
        Blocking.Finish(handle.DisposeAsync(), TimeSpan.Zero);
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return handle.DisposeAsync();
    }
}
