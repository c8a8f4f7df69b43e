using System.Runtime;

namespace Orleans.Coord.Server.Silo;

/// <summary>
/// Makes .NET give back the memory of a burst. .NET collects old garbage only when much more comes, and it frees memory
/// only after six more collections. So a silo that is quiet after a burst would keep all of it.
/// </summary>
/// <param name="heapBytes">Returns the size of all objects, garbage included.</param>
/// <param name="collect">Starts a collection.</param>
/// <param name="allowCompaction">Says whether .NET may compact the heap while memory is not short.</param>
internal sealed class HeapTrimmer(Func<long> heapBytes, Action collect, Action<bool> allowCompaction)
{
    private const long BurstBytes = 128 << 20;
    private const int CollectionsPerBurst = 8;

    // Only a collection shows that objects have become garbage, so a large heap gets one now and then.
    private const long LargeBytes = 2 * BurstBytes;
    private const int QuietSeconds = 30;

    // .NET compacts a heap that has many gaps. That stops the process for about a millisecond for each MiB of objects.
    private const long MostCompactedBytes = 32 << 20;

    private long _bytes;
    private int _collectionsLeft;
    private int _quietSeconds;

    /// <summary>Trims this process's heap in the background. Most collections stop it only briefly.</summary>
    public static HeapTrimmer OfProcess() => new(
        static () => GC.GetTotalMemory(forceFullCollection: false),
        static () => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false),
        static may => GCSettings.LatencyMode = may ? GCLatencyMode.Interactive : GCLatencyMode.SustainedLowLatency);

    /// <summary>
    /// Whether a silo may stop to compact its heap before it takes clients. It may lead other members already, and
    /// with a large heap they would elect another leader. Such a heap is trimmed like a burst instead.
    /// </summary>
    public bool MayCompactAtStart(bool isOnlyVoter) => isOnlyVoter || heapBytes() <= BurstBytes;

    /// <summary>A second has passed.</summary>
    public void PassSecond()
    {
        long bytes = heapBytes();
        allowCompaction(bytes <= MostCompactedBytes);
        if (Math.Abs(bytes - _bytes) > BurstBytes)
        {
            (_bytes, _collectionsLeft) = (bytes, CollectionsPerBurst);
        }

        if (_collectionsLeft > 0 || (bytes > LargeBytes && ++_quietSeconds >= QuietSeconds))
        {
            (_collectionsLeft, _quietSeconds) = (Math.Max(0, _collectionsLeft - 1), 0);
            collect();
        }
    }
}
