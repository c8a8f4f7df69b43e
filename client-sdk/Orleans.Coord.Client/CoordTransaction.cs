namespace Orleans.Coord.Client;

/// <summary>What one operation of a committed transaction did.</summary>
/// <param name="Path">The znode.</param>
public closed record TransactionResult(string Path);

/// <summary>A create. The path includes the number that the server has appended in a sequential mode.</summary>
/// <param name="Path">The znode.</param>
public sealed record CreateResult(string Path) : TransactionResult(Path);

/// <summary>A write of data.</summary>
/// <param name="Path">The znode.</param>
/// <param name="Stat">Its new metadata.</param>
public sealed record SetResult(string Path, Stat Stat) : TransactionResult(Path);

/// <summary>A delete.</summary>
/// <param name="Path">The znode.</param>
public sealed record DeleteResult(string Path) : TransactionResult(Path);

/// <summary>A version check that succeeded.</summary>
/// <param name="Path">The znode.</param>
public sealed record CheckResult(string Path) : TransactionResult(Path);

/// <summary>How a transaction ended.</summary>
/// <param name="Code"><see cref="CoordErrorCode.Ok"/> when it was committed, else why it was refused.</param>
/// <param name="FailedIndex">The position of the refused operation, from 0; −1 if there is none, or if it is not
/// known.</param>
/// <param name="Results">What each operation did; empty when the transaction was refused.</param>
public sealed record TransactionOutcome(
    CoordErrorCode Code, int FailedIndex, IReadOnlyList<TransactionResult> Results)
{
    /// <summary>True when all operations happened.</summary>
    public bool Committed => Code == CoordErrorCode.Ok;
}

/// <summary>
/// Several writes, in order, that either all happen or not at all. It can be committed only once. Not safe for
/// concurrent use.
/// </summary>
public abstract class CoordTransaction
{
    /// <summary>For tests that replace it. Clients create their own.</summary>
    protected CoordTransaction()
    {
    }

    /// <summary>Adds a create.</summary>
    /// <param name="path">The znode. In the sequential modes the server appends a number to this path.</param>
    /// <param name="data">Its data. Do not change it before the commit completes.</param>
    /// <param name="mode">The kind of znode.</param>
    /// <param name="acl">Its access control list; null for <see cref="CoordClientOptions.DefaultAcl"/>.</param>
    /// <param name="ttl">The time to live: required in the two modes that have one, not allowed in the others.</param>
    /// <exception cref="ArgumentException">The path or the time to live is not valid.</exception>
    public abstract CoordTransaction Create(
        string path,
        ReadOnlyMemory<byte> data = default,
        CreateMode mode = CreateMode.Persistent,
        IReadOnlyList<Acl>? acl = null,
        TimeSpan? ttl = null);

    /// <summary>Adds a write of data.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="data">The new data. Do not change it before the commit completes.</param>
    /// <param name="version">The version that the znode must have. By default any.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public abstract CoordTransaction Set(string path, ReadOnlyMemory<byte> data, int version = CoordClient.AnyVersion);

    /// <summary>Adds a delete.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="version">The version that the znode must have. By default any.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public abstract CoordTransaction Delete(string path, int version = CoordClient.AnyVersion);

    /// <summary>Adds a condition: the znode exists and has the version.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="version">The version that the znode must have. By default any.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public abstract CoordTransaction Check(string path, int version = CoordClient.AnyVersion);

    /// <summary>
    /// Adds a condition: the znode is the one that was read, and its data has not been written since. A version alone
    /// also matches a znode that was deleted and created again. ZooKeeper can compare only the version.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="read">Its stat when it was read.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public CoordTransaction CheckUnchanged(string path, Stat read) =>
        IfCreatedAt(path, read.Czxid).Check(path, read.Version);

    /// <summary>
    /// Makes the next operation fail unless the znode has this czxid. The condition has no position and no result of
    /// its own. ZooKeeper checks only that the znode exists.
    /// </summary>
    internal virtual CoordTransaction IfCreatedAt(string path, long czxid) => this;

    /// <summary>Commits and returns what each operation did, in order.</summary>
    /// <param name="cancellationToken">Stops waiting. The transaction may still happen.</param>
    /// <exception cref="TransactionFailedException">An operation was refused; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public abstract Task<IReadOnlyList<TransactionResult>> CommitAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Commits. If it is refused, the result says which operation was refused and why, and nothing has happened.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting. The transaction may still happen.</param>
    /// <exception cref="OutcomeUnknownException">The write was sent and may have happened.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    /// <exception cref="InvalidOperationException">It was already committed.</exception>
    public abstract Task<TransactionOutcome> TryCommitAsync(CancellationToken cancellationToken = default);
}
