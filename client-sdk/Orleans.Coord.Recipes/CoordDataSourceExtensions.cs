namespace Orleans.Coord.Recipes;

/// <summary>
/// Creates recipes from a data source. They follow its sessions. If a session is lost, all its handles report the loss,
/// and the same recipe continues with the next session. They send nothing before the first call. They are safe for
/// concurrent use, except for <see cref="CoordDoubleBarrier"/>: each participant needs its own.
/// </summary>
public static class CoordDataSourceExtensions
{
    /// <inheritdoc cref="CoordLock(CoordDataSource, string, CoordLockOptions)"/>
    public static CoordLock CreateLock(
        this CoordDataSource source, string path, CoordLockOptions? options = null) => new(source, path, options);

    /// <inheritdoc cref="CoordReentrantLock(CoordDataSource, string, CoordLockOptions)"/>
    public static CoordReentrantLock CreateReentrantLock(
        this CoordDataSource source, string path, CoordLockOptions? options = null) => new(source, path, options);

    /// <inheritdoc cref="CoordReadWriteLock(CoordDataSource, string, CoordLockOptions)"/>
    public static CoordReadWriteLock CreateReadWriteLock(
        this CoordDataSource source, string path, CoordLockOptions? options = null) => new(source, path, options);

    /// <inheritdoc cref="CoordMultiLock(CoordDataSource, IEnumerable{string}, CoordLockOptions)"/>
    public static CoordMultiLock CreateMultiLock(
        this CoordDataSource source, IEnumerable<string> paths, CoordLockOptions? options = null) =>
        new(source, paths, options);

    /// <inheritdoc cref="CoordSemaphore(CoordDataSource, string, int, string)"/>
    public static CoordSemaphore CreateSemaphore(
        this CoordDataSource source, string path, int places, string identifier = "") =>
        new(source, path, places, identifier);

    /// <inheritdoc cref="CoordLease(CoordDataSource, string)"/>
    public static CoordLease CreateLease(this CoordDataSource source, string path) => new(source, path);

    /// <inheritdoc cref="CoordElection(CoordDataSource, string, string, LockLayout)"/>
    public static CoordElection CreateElection(
        this CoordDataSource source, string path, string candidate, LockLayout layout = LockLayout.Kazoo) =>
        new(source, path, candidate, layout);

    /// <inheritdoc cref="CoordGroup(CoordDataSource, string)"/>
    public static CoordGroup CreateGroup(this CoordDataSource source, string path) => new(source, path);

    /// <inheritdoc cref="CoordQueue(CoordDataSource, string)"/>
    public static CoordQueue CreateQueue(this CoordDataSource source, string path) => new(source, path);

    /// <inheritdoc cref="CoordQueue(CoordDataSource, string, CoordQueueOptions)"/>
    public static CoordQueue CreateQueue(this CoordDataSource source, string path, CoordQueueOptions? options) =>
        new(source, path, options);

    /// <inheritdoc cref="CoordCounter(CoordDataSource, string)"/>
    public static CoordCounter CreateCounter(this CoordDataSource source, string path) => new(source, path);

    /// <inheritdoc cref="CoordSequence(CoordDataSource, string)"/>
    public static CoordSequence CreateSequence(this CoordDataSource source, string path) => new(source, path);

    /// <inheritdoc cref="CoordValue(CoordDataSource, string)"/>
    public static CoordValue CreateValue(this CoordDataSource source, string path) => new(source, path);

    /// <inheritdoc cref="CoordBarrier(CoordDataSource, string)"/>
    public static CoordBarrier CreateBarrier(this CoordDataSource source, string path) => new(source, path);

    /// <inheritdoc cref="CoordDoubleBarrier(CoordDataSource, string, int)"/>
    public static CoordDoubleBarrier CreateDoubleBarrier(
        this CoordDataSource source, string path, int participants) => new(source, path, participants);

    /// <inheritdoc cref="CoordPartitioner(CoordDataSource, string, int)"/>
    public static CoordPartitioner CreatePartitioner(this CoordDataSource source, string path, int partitions) =>
        new(source, path, partitions);

    /// <inheritdoc cref="CoordServiceDirectory(CoordDataSource, string)"/>
    public static CoordServiceDirectory CreateServiceDirectory(
        this CoordDataSource source, string path = "/services") => new(source, path);

    /// <inheritdoc cref="CoordRegistration.Start(CoordDataSource, string, ReadOnlyMemory{byte})"/>
    public static CoordRegistration StartRegistration(
        this CoordDataSource source, string path, ReadOnlyMemory<byte> data = default) =>
        CoordRegistration.Start(source, path, data);

    /// <inheritdoc cref="CoordTtlNode.Start(CoordDataSource, string, TimeSpan, ReadOnlyMemory{byte})"/>
    public static CoordTtlNode StartTtlNode(
        this CoordDataSource source, string path, TimeSpan timeToLive, ReadOnlyMemory<byte> data = default) =>
        CoordTtlNode.Start(source, path, timeToLive, data);

    /// <inheritdoc cref="CoordLeaderLatch.Start(CoordDataSource, string, string, EventHandler, EventHandler)"/>
    public static CoordLeaderLatch StartLeaderLatch(
        this CoordDataSource source, string path, string candidate, EventHandler? elected = null,
        EventHandler? lost = null) => CoordLeaderLatch.Start(source, path, candidate, elected, lost);

    /// <inheritdoc cref="CoordTreeCache.StartAsync(CoordDataSource, string, int, CancellationToken)"/>
    public static Task<CoordTreeCache> StartTreeCacheAsync(
        this CoordDataSource source, string path, int maxZnodes = CoordTreeCache.DefaultMaxZnodes,
        CancellationToken cancellationToken = default) =>
        CoordTreeCache.StartAsync(source, path, maxZnodes, cancellationToken);

    /// <inheritdoc cref="CoordTreeCache.StartAsync(CoordDataSource, string, int, CancellationToken)"/>
    public static Task<CoordTreeCache> StartTreeCacheAsync(
        this CoordDataSource source, string path, CancellationToken cancellationToken) =>
        CoordTreeCache.StartAsync(source, path, cancellationToken);
}
