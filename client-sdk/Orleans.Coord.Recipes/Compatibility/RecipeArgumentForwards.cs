using System.ComponentModel;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Keeps calls compiling that name their token <c>cancellation</c>. The compiler considers an extension only when no
/// method of the type fits, so no other call gets here.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RecipeArgumentForwards
{
    private const string Renamed = "Name the argument cancellationToken.";

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task RemoveAsync(this CoordBarrier recipe, CancellationToken cancellation = default) =>
        recipe.RemoveAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task SetAsync(this CoordBarrier recipe, CancellationToken cancellation = default) =>
        recipe.SetAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task WaitAsync(this CoordBarrier recipe, CancellationToken cancellation = default) =>
        recipe.WaitAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<long> AddAsync(this CoordCounter recipe, long delta, CancellationToken cancellation = default) =>
        recipe.AddAsync(delta, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<long> GetAsync(this CoordCounter recipe, CancellationToken cancellation = default) =>
        recipe.GetAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<long> IncrementAsync(this CoordCounter recipe, CancellationToken cancellation = default) =>
        recipe.IncrementAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task SetAsync(this CoordCounter recipe, long value, CancellationToken cancellation = default) =>
        recipe.SetAsync(value, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<bool> TrySetAsync(
        this CoordCounter recipe, long value, long expected, CancellationToken cancellation = default) =>
        recipe.TrySetAsync(value, expected, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task EnterAsync(
        this CoordDoubleBarrier recipe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        recipe.EnterAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task LeaveAsync(this CoordDoubleBarrier recipe, CancellationToken cancellation = default) =>
        recipe.LeaveAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IReadOnlyList<GroupMember>> GetMembersAsync(
        this CoordGroup recipe, CancellationToken cancellation = default) =>
        recipe.GetMembersAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle> JoinAsync(
        this CoordGroup recipe,
        string id,
        ReadOnlyMemory<byte> data = default,
        TimeSpan? timeout = null,
        CancellationToken cancellation = default) =>
        recipe.JoinAsync(id, data, timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle?> TryJoinAsync(
        this CoordGroup recipe,
        string id,
        ReadOnlyMemory<byte> data = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default) =>
        recipe.TryJoinAsync(id, data, timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<IReadOnlyList<GroupMember>> WatchMembersAsync(
        this CoordGroup recipe, CancellationToken cancellation = default) =>
        recipe.WatchMembersAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle> AcquireAsync(
        this CoordLock recipe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        recipe.AcquireAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IReadOnlyList<LockContender>> GetContendersAsync(
        this CoordLock recipe, CancellationToken cancellation = default) =>
        recipe.GetContendersAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle?> TryAcquireAsync(
        this CoordLock recipe, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        recipe.TryAcquireAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordMultiHandle> AcquireAsync(
        this CoordMultiLock recipe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        recipe.AcquireAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordMultiHandle?> TryAcquireAsync(
        this CoordMultiLock recipe, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        recipe.TryAcquireAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task RunAsync(
        this CoordPartitioner recipe,
        string worker,
        Func<int, CoordHandle, CancellationToken, Task> work,
        CancellationToken cancellation) =>
        recipe.RunAsync(worker, work, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<int> CountAsync(this CoordQueue recipe, CancellationToken cancellation = default) =>
        recipe.CountAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task EnqueueAsync(
        this CoordQueue recipe,
        ReadOnlyMemory<byte> data,
        int priority = CoordQueue.DefaultPriority,
        CancellationToken cancellation = default) =>
        recipe.EnqueueAsync(data, priority, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<QueueItem> TakeAsync(
        this CoordQueue recipe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        recipe.TakeAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<QueueItem?> TryTakeAsync(
        this CoordQueue recipe, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        recipe.TryTakeAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle> AcquireReadAsync(
        this CoordReadWriteLock recipe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        recipe.AcquireReadAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle> AcquireWriteAsync(
        this CoordReadWriteLock recipe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        recipe.AcquireWriteAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle?> TryAcquireReadAsync(
        this CoordReadWriteLock recipe, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        recipe.TryAcquireReadAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle?> TryAcquireWriteAsync(
        this CoordReadWriteLock recipe, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        recipe.TryAcquireWriteAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<long> WaitAsync(this CoordRegistration recipe, CancellationToken cancellation = default) =>
        recipe.WaitAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle> AcquireAsync(
        this CoordSemaphore recipe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        recipe.AcquireAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<CoordHandle?> TryAcquireAsync(
        this CoordSemaphore recipe, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        recipe.TryAcquireAsync(timeout, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<long> NextAsync(this CoordSequence recipe, CancellationToken cancellation = default) =>
        recipe.NextAsync(cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IReadOnlyList<ServiceInstance>> GetInstancesAsync(
        this CoordServiceDirectory recipe, string service, CancellationToken cancellation = default) =>
        recipe.GetInstancesAsync(service, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<IReadOnlyList<ServiceInstance>> WatchAsync(
        this CoordServiceDirectory recipe, string service, CancellationToken cancellation = default) =>
        recipe.WatchAsync(service, cancellation);

    [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<IReadOnlyDictionary<string, ZnodeData>> WatchAsync(
        this CoordTreeCache recipe, CancellationToken cancellation = default) =>
        recipe.WatchAsync(cancellation);

    extension(CoordTreeCache)
    {
        [Obsolete(Renamed), EditorBrowsable(EditorBrowsableState.Never)]
        public static Task<CoordTreeCache> StartAsync(
            CoordClient client, string path, int maxZnodes = 100_000, CancellationToken cancellation = default) =>
            CoordTreeCache.StartAsync(client, path, maxZnodes, cancellation);
    }
}
