namespace Orleans.Coord.Diagnostics;

/// <summary>A holder of a lock, or a waiter.</summary>
/// <param name="Path">Its znode.</param>
/// <param name="Who">The name that it stored in its znode, or else the znode's name.</param>
/// <param name="Session">Its session.</param>
/// <param name="SinceMs">When it joined the line, or got the lock; the server's milliseconds since 1970.</param>
/// <param name="FencingToken">Its fencing token: the zxid that created its znode.</param>
internal sealed record LockPerson(string Path, string Who, long Session, long SinceMs, long FencingToken)
{
    /// <summary>When its znode was last written.</summary>
    public long ChangedMs { get; init; }

    /// <summary>Whether its znode shows that this SDK has made it.</summary>
    public bool IsOurs { get; init; }

    /// <summary>Whether it is a reader of a read-write lock.</summary>
    public bool IsReader { get; init; }

    /// <summary>The znode that it waits for; null for a holder.</summary>
    public string? Behind { get; init; }
}

/// <summary>A lock, a semaphore, a queue or a group: who holds it and who waits, in order.</summary>
/// <param name="Path">The recipe's path.</param>
/// <param name="Kind">The kind of recipe, as its znodes' names show.</param>
/// <param name="Holders">Who holds it.</param>
/// <param name="Waiters">Who waits, in the order in which they will be served.</param>
internal sealed record LockReport(
    string Path, string Kind, IReadOnlyList<LockPerson> Holders, IReadOnlyList<LockPerson> Waiters)
{
    /// <summary>How many can hold it at once; null if that is one, or unknown.</summary>
    public int? Places { get; init; }

    /// <summary>The holders, followed by the waiters.</summary>
    public IReadOnlyList<LockPerson> All() => [.. Holders, .. Waiters];
}
