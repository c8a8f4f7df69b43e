using System.Data.Common;

namespace Orleans.Coord.Recipes;

/// <summary>Several locks held together. Disposing the handle releases them.</summary>
public abstract class CoordMultiHandle : IAsyncDisposable
{
    /// <summary>For tests that replace it. A <see cref="CoordMultiLock"/> creates its own.</summary>
    protected CoordMultiHandle()
    {
    }

    /// <summary>The locks, in the order of their paths.</summary>
    public abstract IReadOnlyList<CoordHandle> Handles { get; }

    /// <summary>Cancelled when any of the locks is lost.</summary>
    public abstract CancellationToken HandleLostToken { get; }

    /// <summary>False once the locks are released, or one is known to be lost.</summary>
    public abstract bool IsHeld { get; }

    /// <summary>
    /// The fencing token of one of the locks. Pass it with writes to what that lock protects. Tokens of different paths
    /// cannot be compared, so the locks have no common token.
    /// </summary>
    /// <param name="path">The lock's path, as it was given to the multi-lock.</param>
    /// <exception cref="ArgumentException">None of the locks has this path.</exception>
    public long FencingTokenOf(string path) =>
        Handles.FirstOrDefault(handle => Paths.ParentOf(handle.Path) == path)?.FencingToken
        ?? throw new ArgumentException($"'{path}' is not one of the multi-lock's paths", nameof(path));

    /// <summary>
    /// Starts a transaction that happens only if all locks are still held. One check for each lock comes before your
    /// own operations.
    /// </summary>
    public abstract CoordTransaction CreateGuardedTransaction();

    /// <summary>Begins a transaction in PostgreSQL that each of the locks fences.</summary>
    /// <inheritdoc
    ///     cref="CoordHandle.BeginTransactionAsync(DbConnection, FencedTransactionOptions, CancellationToken)"/>
    public virtual Task<DbTransaction> BeginTransactionAsync(
        DbConnection connection, FencedTransactionOptions? options = null,
        CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not override {nameof(BeginTransactionAsync)}");

    /// <inheritdoc cref="BeginTransactionAsync(DbConnection, FencedTransactionOptions, CancellationToken)"/>
    public Task<DbTransaction> BeginTransactionAsync(DbConnection connection, CancellationToken cancellationToken) =>
        BeginTransactionAsync(connection, null, cancellationToken);

    /// <summary>Releases all locks.</summary>
    public abstract ValueTask DisposeAsync();
}
