using System.Data.Common;

namespace Orleans.Coord.Client.Hosting;

/// <content>A run's transactions in the application's PostgreSQL.</content>
public abstract partial class CoordJobRun
{
    // Whether a call of CommitOnceAsync is under way or has returned.
    private bool _isCommitTaken;

    /// <summary>
    /// Begins a fenced transaction in PostgreSQL. It never commits after that of a later run of this job or key has
    /// begun on another host. A repeat of the occurrence does its work again, which <c>CommitOnceAsync</c> prevents.
    /// </summary>
    /// <param name="connection">An <c>NpgsqlConnection</c>. If it is closed, it is opened, and stays open.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call, which may wait for an earlier run's transaction.</param>
    /// <returns>The connection's own transaction. You commit and dispose it.</returns>
    /// <exception cref="NotHeldException">The run has ended, or has lost the job.</exception>
    /// <exception cref="NotSupportedException">The connection cannot be fenced. The message says why.</exception>
    public virtual Task<DbTransaction> BeginTransactionAsync(
        DbConnection connection, FencedTransactionOptions? options = null,
        CancellationToken cancellationToken = default) =>
        RequireHeld().BeginGuardedAsync(connection, options, CreateGuardedTransaction, cancellationToken);

    /// <inheritdoc cref="BeginTransactionAsync(DbConnection, FencedTransactionOptions, CancellationToken)"/>
    public Task<DbTransaction> BeginTransactionAsync(DbConnection connection, CancellationToken cancellationToken) =>
        BeginTransactionAsync(connection, null, cancellationToken);

    /// <summary>
    /// Does work in a fenced transaction, and commits it together with a record of this occurrence. A repeat of the
    /// occurrence finds the record, and skips the work. Whatever the work does outside the transaction, such as sending
    /// mail, can still happen twice. The records are in the table <c>coord_job</c>, which the first call creates.
    /// </summary>
    /// <param name="connection">An <c>NpgsqlConnection</c>. If it is closed, it is opened, and stays open.</param>
    /// <param name="work">Writes in the transaction, and does not end it. If it throws, nothing is committed.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call, and is passed to the work.</param>
    /// <returns>False if the occurrence was committed before, so that the work was skipped.</returns>
    /// <exception cref="NotHeldException">The run has ended, or has lost the job.</exception>
    /// <exception cref="NotSupportedException">The connection cannot be fenced. The message says why.</exception>
    /// <exception cref="InvalidOperationException">This run has made this call before, and it did not throw. Or the
    /// account may not create or write the table, and the message has the script.</exception>
    public virtual async Task<bool> CommitOnceAsync(
        DbConnection connection, Func<DbTransaction, CancellationToken, Task> work,
        FencedTransactionOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connection);
        ArgumentNullException.ThrowIfNull(work);
        HeldZnode held = RequireHeld();
        if (Interlocked.Exchange(ref _isCommitTaken, true))
        {
            throw new InvalidOperationException(
                $"A run of {Name} has called CommitOnceAsync twice. An occurrence has one record, so the second work "
                + "would be skipped. Do all of it in one call.");
        }

        try
        {
            // The work belongs on the caller's context.
            DbTransaction? transaction = await OccurrenceTable.TryRecordAsync(
                this, held, connection, options, cancellationToken).ConfigureAwait(true);
            if (transaction is null)
            {
                return false;
            }

            ReopenGuard.MarkCaller();
            await using (transaction.ConfigureAwait(false))
            {
                await work(transaction, cancellationToken).ConfigureAwait(false);

                // If the work has swallowed an error, PostgreSQL would answer the commit with a silent rollback.
                await PostgresLocks.RunAsync(connection, "SELECT", [], cancellationToken).ConfigureAwait(false);
                await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
                return true;
            }
        }
        catch
        {
            // The caller may try again. If only the commit's answer was lost, that call finds the record.
            Volatile.Write(ref _isCommitTaken, false);
            throw;
        }
        finally
        {
            ReopenGuard.Disarm(connection);
        }
    }

    /// <inheritdoc cref="CommitOnceAsync(DbConnection, Func{DbTransaction, CancellationToken, Task},
    ///     FencedTransactionOptions, CancellationToken)"/>
    public Task<bool> CommitOnceAsync(
        DbConnection connection, Func<DbTransaction, CancellationToken, Task> work,
        CancellationToken cancellationToken) => CommitOnceAsync(connection, work, null, cancellationToken);

    private HeldZnode RequireHeld() => Held ?? throw new NotSupportedException(
        $"{GetType().Name} has no lock. A test's own run overrides BeginTransactionAsync and CommitOnceAsync.");
}
