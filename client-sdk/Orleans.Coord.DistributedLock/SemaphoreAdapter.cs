using Medallion.Threading;

namespace Orleans.Coord.DistributedLock;

/// <summary>A semaphore, as the DistributedLock library sees it.</summary>
internal sealed class SemaphoreAdapter(string name, int maxCount, Take take)
    : LockAdapter(name, take), IDistributedSemaphore
{
    public int MaxCount => maxCount;
}
