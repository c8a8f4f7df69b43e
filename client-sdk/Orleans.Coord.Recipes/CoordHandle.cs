using System.Data.Common;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Something that the client holds: a lock, a place in a semaphore, the leadership, a membership. It is an ephemeral
/// znode of the client's session. Disposing the handle releases it.
/// </summary>
/// <remarks>
/// <para>
/// It can be lost earlier: with the session, or if somebody else deletes the znode. Treat <see cref="HandleLostToken"/>
/// as an order to stop. A process that is paused between checking the token and writing cannot know that it has lost
/// it. So let the write itself be refused: use <see cref="CreateGuardedTransaction"/> for data in the same tree,
/// <see cref="BeginTransactionAsync(DbConnection, CancellationToken)"/> for PostgreSQL, and <see cref="FencingToken"/>
/// for any other store.
/// </para>
/// <para>
/// Not re-entrant: a second acquire by the same client waits until the first is released.
/// </para>
/// </remarks>
public abstract class CoordHandle : IAsyncDisposable
{
    /// <summary>For tests that replace it. Recipes create their own.</summary>
    protected CoordHandle()
    {
    }

    /// <summary>The znode that represents the held lock, lease or leadership.</summary>
    public abstract string Path { get; }

    /// <summary>
    /// The zxid that created the znode. Of two holders of one path that exclude each other, the later one has the
    /// higher token. Pass it with writes to other stores, and let them refuse a token lower than the highest that they
    /// have seen for that path. Readers and a semaphore's holders do not exclude each other, so theirs fence nobody.
    /// </summary>
    public abstract long FencingToken { get; }

    /// <summary>
    /// Cancelled when the lock or place is lost. If the session is lost, this happens before the server can grant it to
    /// anybody else. Releasing it does not cancel the token. The client watches the znode for a delete by somebody
    /// else, from the first use of this token or 20 ms after the grant. While the server has no room for that watch,
    /// the client reads the znode once a second.
    /// </summary>
    public abstract CancellationToken HandleLostToken { get; }

    /// <summary>
    /// Cancelled when somebody asks the holder to release the lock (<see cref="CoordLock.RequestRevocationAsync"/>,
    /// Curator's <c>Revoker</c>). The holder decides. Only locks use this token.
    /// </summary>
    public virtual CancellationToken RevocationRequested => CancellationToken.None;

    /// <summary>
    /// False once it is released or known to be lost. It checks the clock, so it is right even in a process that was
    /// paused, where <see cref="HandleLostToken"/> may come a moment late.
    /// </summary>
    public abstract bool IsHeld { get; }

    /// <summary>
    /// Starts a transaction that happens only if this is still held. Its first operation is that check, so your own
    /// operations have results from position 1 on. A refusal at position 0 means that it is no longer held.
    /// </summary>
    public abstract CoordTransaction CreateGuardedTransaction();

    /// <summary>
    /// Begins a fenced transaction in PostgreSQL. It never commits after a later holder's fenced transaction has begun,
    /// and it sees all that earlier holders have committed in theirs. It is aborted soon after the handle is
    /// lost, but may commit before that. Only what is read and written inside fenced transactions is protected.
    /// </summary>
    /// <param name="connection">An <c>NpgsqlConnection</c>. If it is closed, it is opened, and stays open.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call, which may wait for an earlier holder's transaction.</param>
    /// <returns>The connection's own transaction. You commit and dispose it.</returns>
    /// <exception cref="NotHeldException">The handle was lost or released.</exception>
    /// <exception cref="NotSupportedException">The handle does not exclude other holders, or the connection cannot be
    /// fenced. The message says why.</exception>
    public virtual Task<DbTransaction> BeginTransactionAsync(
        DbConnection connection, FencedTransactionOptions? options = null,
        CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not override {nameof(BeginTransactionAsync)}");

    /// <inheritdoc cref="BeginTransactionAsync(DbConnection, FencedTransactionOptions, CancellationToken)"/>
    public Task<DbTransaction> BeginTransactionAsync(DbConnection connection, CancellationToken cancellationToken) =>
        BeginTransactionAsync(connection, null, cancellationToken);

    /// <summary>
    /// Releases it. Afterwards the znode is gone, or the session is lost and the server deletes it. With
    /// <see cref="CoordLockOptions.ReleaseInBackground"/> the delete has only been sent.
    /// </summary>
    /// <exception cref="CoordException">The server refused the release, or did not answer in time. The release goes on
    /// in the background.</exception>
    public abstract ValueTask DisposeAsync();
}
