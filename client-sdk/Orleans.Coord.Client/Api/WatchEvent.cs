namespace Orleans.Coord.Client;

/// <summary>What a watch reports.</summary>
public enum WatchEventKind
{
    /// <summary>
    /// The watch is active from now on, but earlier changes may have been missed: read the znodes now. This is the
    /// first event of every stream. It comes again after each reconnect, and whenever the client had to drop events
    /// because the consumer was too slow. A one-shot watch ends with this event if it was removed, or if a server
    /// refuses the session's watches after a reconnect: read and watch again.
    /// </summary>
    Resync = 0,

    /// <summary>The znode was created.</summary>
    Created = 1,

    /// <summary>The znode was deleted.</summary>
    Deleted = 2,

    /// <summary>The znode's data was written.</summary>
    DataChanged = 3,

    /// <summary>A child of the znode was created or deleted.</summary>
    ChildrenChanged = 4,
}

/// <summary>One event of a watch.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Path">The znode that it happened to; for a resync, the watched path.</param>
/// <param name="Zxid">The zxid of the write that caused it; −1 if the server does not report it (ZooKeeper before
/// 3.9).</param>
public readonly record struct WatchEvent(WatchEventKind Kind, string Path, long Zxid)
{
    /// <summary>
    /// When the write happened, in milliseconds since 1970, by the leader's clock. 0 if the server does not tell: only
    /// the history of changes has times.
    /// </summary>
    public long Time { get; init; }
}

/// <summary>How far a persistent watch reaches. The values are ZooKeeper's.</summary>
public enum WatchScope
{
    /// <summary>The znode and the list of its children.</summary>
    Znode = 0,

    /// <summary>The znode and everything below it. Gives no <see cref="WatchEventKind.ChildrenChanged"/>.</summary>
    Subtree = 1,
}

/// <summary>The result of a read, and a task that completes when the result is out of date.</summary>
/// <typeparam name="T">What was read.</typeparam>
/// <param name="Value">The value.</param>
/// <param name="Changed">Completes with the first change after the read, even across reconnects, or with
/// <see cref="WatchEventKind.Resync"/> if the server no longer keeps the watch. Fails with
/// <see cref="SessionLostException"/> if the session is lost, and with <see cref="ObjectDisposedException"/> if the
/// client is disposed.</param>
public readonly record struct Watched<T>(T Value, Task<WatchEvent> Changed);
