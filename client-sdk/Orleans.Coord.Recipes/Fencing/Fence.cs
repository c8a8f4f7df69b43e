using System.Data;
using System.Data.Common;
using System.Diagnostics;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Begins the fenced transactions of one grant. <c>tests/models/fence.pml</c> is the model of these steps:
/// <list type="number">
/// <item>Once for each database, see that no transaction of an earlier holder is open.</item>
/// <item>Begin the transaction, and take the name's advisory lock in it, shared.</item>
/// <item>Only then let the tree confirm the grant with a write. A plain read may be old.</item>
/// </list>
/// A holder that passes step 3 had its advisory lock before the next grant. So its successor's step 1 finds that
/// transaction, and waits for it or ends it.
/// </summary>
internal sealed class Fence
{
    private static readonly FencedTransactionOptions Defaults = new();
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(200);

    private readonly string _path;
    private readonly FenceKeys _keys;
    private readonly TimeSpan _sessionTimeout;
    private readonly HeldZnode[] _handles;

    // The connections that may have an open transaction of this grant.
    private readonly HashSet<DbConnection> _connections = [];

    // The database that has passed step 1. Repeating that step is harmless, so only the last one is remembered.
    private volatile string? _cleared;

    private Fence(string path, FenceKeys keys, TimeSpan sessionTimeout, HeldZnode[] handles)
    {
        (_path, _keys, _sessionTimeout, _handles) = (path, keys, sessionTimeout, handles);
        foreach (HeldZnode handle in handles)
        {
            handle.Lost.UnsafeRegister(static fence => Task.Run(((Fence)fence!).AbortAsync).Forget(), this);
        }
    }

    private bool IsHeld => Array.TrueForAll(_handles, static handle => handle.IsHeld);

    /// <summary>The fence of locks that one session holds.</summary>
    /// <exception cref="NotSupportedException">One of them does not exclude all other holders.</exception>
    public static async Task<Fence> OfAsync(HeldZnode[] handles, CancellationToken cancellationToken)
    {
        (string Path, long Token)[] grants = Array.ConvertAll(handles, static handle => (
            handle.ExclusivePath ?? throw new NotSupportedException(
                $"{handle.Path} does not exclude other holders, so it cannot fence a transaction. Readers, a "
                + "semaphore's holders and a group's members work side by side. Take a lock or a write lock."),
            handle.FencingToken));
        try
        {
            return await OfAsync(handles[0].Client, grants, handles, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
        {
            throw new NotHeldException(grants[0].Path, e);
        }
    }

    /// <summary>The fence of a lease's grant. It has no handle, so only step 3 tells that it is over.</summary>
    public static Task<Fence> OfLeaseAsync(
        ICoordClient client, string path, long token, CancellationToken cancellationToken) =>
        OfAsync(client, [(path, token)], [], cancellationToken);

    /// <summary>Commits a transaction that only checks. Returns false if what it checks is gone.</summary>
    public static Task<bool> PassesAsync(
        ICoordClient client, Func<CoordTransaction> guard, CancellationToken cancellationToken) =>
        client.InsistAsync(async () =>
        {
            try
            {
                await guard().CommitAsync(cancellationToken).ConfigureAwait(false);
                return true;
            }
            catch (TransactionFailedException e) when (e.Code is CoordErrorCode.NoNode or CoordErrorCode.BadVersion)
            {
                return false;
            }
        });

    /// <summary>Begins a transaction of the handles, which a guarded transaction in their session confirms.</summary>
    public Task<DbTransaction> BeginAsync(
        DbConnection connection, FencedTransactionOptions? options, Func<CoordTransaction> guard,
        CancellationToken cancellationToken) => BeginAsync(
            connection, options, () => PassesAsync(_handles[0].Client, guard, cancellationToken), cancellationToken);

    /// <summary>Begins a transaction.</summary>
    /// <param name="connection">The application's connection.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="confirm">Step 3: asks the tree with a write whether the grant still stands.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<DbTransaction> BeginAsync(
        DbConnection connection, FencedTransactionOptions? options, Func<Task<bool>> confirm,
        CancellationToken cancellationToken)
    {
        PostgresLocks.CheckConnection(connection);
        ThrowUnless(IsHeld);
        options ??= Defaults;
        try
        {
            ReopenGuard.Disarm(connection);
            if (connection.State != ConnectionState.Open)
            {
                await connection.OpenAsync(cancellationToken).ConfigureAwait(false);
            }

            Remember(connection);
            string database = DatabaseOf(connection);
            bool isCleared = _cleared == database;
            while (true)
            {
                if (await TryBeginAsync(connection, options, isCleared, confirm, cancellationToken)
                    .ConfigureAwait(false) is { } transaction)
                {
                    _cleared = database;
                    ReopenGuard.Arm(connection);
                    return transaction;
                }

                await WaitForOthersAsync(connection, confirm, cancellationToken).ConfigureAwait(false);
                isCleared = true;
            }
        }
        catch (Exception e) when (e is DbException or SessionLostException or ObjectDisposedException && !IsHeld)
        {
            throw new NotHeldException(_path, e);
        }
    }

    private static async Task<Fence> OfAsync(
        ICoordClient client, (string Path, long Token)[] grants, HeldZnode[] handles,
        CancellationToken cancellationToken)
    {
        if (client is not CoordClient session)
        {
            // With a guessed root, holders of one lock could have different names, and nobody would notice.
            throw new NotSupportedException(
                $"A fenced transaction needs the path that {grants[0].Path} has on the server, which a "
                + $"{client.GetType().Name} does not tell. Make the recipe from a CoordClient or a CoordDataSource.");
        }

        TreeIdentity tree = await TreeIdentity.OfAsync(session, cancellationToken).ConfigureAwait(false);
        var keys = new FenceKeys(tree, [.. grants.Select(grant => (session.Root.ToServer(grant.Path), grant.Token))]);
        return new(grants[0].Path, keys, session.SessionTimeout, handles);
    }

    // Some proxies choose the database by the user's name, so the host and the database's name would not do.
    private static string DatabaseOf(DbConnection connection) =>
        $"{connection.DataSource} {connection.ConnectionString}";

    // Returns null if another transaction is in the way.
    private async Task<DbTransaction?> TryBeginAsync(
        DbConnection connection, FencedTransactionOptions options, bool isCleared, Func<Task<bool>> confirm,
        CancellationToken cancellationToken)
    {
        DbTransaction transaction =
            await connection.BeginTransactionAsync(options.IsolationLevel, cancellationToken).ConfigureAwait(false);
        bool isFenced = false;
        try
        {
            if (!await PostgresLocks.TryEnterAsync(
                    transaction, _keys, isCleared, options.IdleTimeout, _sessionTimeout, cancellationToken)
                .ConfigureAwait(false))
            {
                return null;
            }

            // The process may have been paused since the tree has answered.
            ThrowUnless(await confirm().ConfigureAwait(false) && IsHeld);
            isFenced = true;
            return transaction;
        }
        finally
        {
            if (!isFenced)
            {
                await transaction.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    // Step 1, if the name is in use. It polls, because a waiting request for the lock would make later ones wait behind
    // it. A former holder could then hold up the present one.
    private async Task WaitForOthersAsync(
        DbConnection connection, Func<Task<bool>> confirm, CancellationToken cancellationToken)
    {
        List<OpenTransaction> others = (await PostgresLocks.ListAsync(connection, _keys, cancellationToken)
            .ConfigureAwait(false)).FindAll(static open => !open.IsOfSameGrant);
        if (others.Count == 0)
        {
            return;
        }

        // The grant stands after the list was made, so nobody on the list is a later holder.
        long listed = Stopwatch.GetTimestamp();
        ThrowUnless(await confirm().ConfigureAwait(false));

        // The idle time-out misses a holder that froze within a statement, so we end its transaction. Its own age
        // counts, or successors that give up early would never get that far. Another tree's holder may be alive.
        List<OpenTransaction> former = others.FindAll(static other => other.IsOfSameTree);
        for (TimeSpan pause = FirstPause; others.Count > 0; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            ThrowUnless(IsHeld);
            TimeSpan waited = Stopwatch.GetElapsedTime(listed);
            List<OpenTransaction> overdue = former.FindAll(other => other.Age + waited >= _sessionTimeout);
            await PostgresLocks.TerminateAsync(connection, overdue, cancellationToken).ConfigureAwait(false);
            former.RemoveAll(overdue.Contains);

            await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
            List<OpenTransaction> open =
                await PostgresLocks.ListAsync(connection, _keys, cancellationToken).ConfigureAwait(false);
            others.RemoveAll(other => !open.Exists(still => (still.Id, still.Pid) == (other.Id, other.Pid)));
        }
    }

    private void Remember(DbConnection connection)
    {
        lock (_connections)
        {
            _connections.RemoveWhere(static known => known.State == ConnectionState.Closed);
            _connections.Add(connection);
        }
    }

    // Ends the grant's transactions after a loss. The application may be using their connections, and after a rollback
    // its next statement would commit by itself. So the server ends them, at the request of another connection. If that
    // fails, the successor's step 1 still waits for them.
    private Task AbortAsync()
    {
        DbConnection[] open;
        lock (_connections)
        {
            open = [.. _connections.Where(static known => known.State != ConnectionState.Closed)];
            _connections.Clear();
        }

        return Task.WhenAll(open.GroupBy(static connection => connection.ConnectionString).Select(AbortInAsync));
    }

    private async Task AbortInAsync(IEnumerable<DbConnection> ofOneDatabase)
    {
        if (ofOneDatabase.Select(PostgresLocks.TryClone).FirstOrDefault(static clone => clone is not null)
            is not { } second)
        {
            return;
        }

        await using (second.ConfigureAwait(false))
        {
            await second.OpenAsync().ConfigureAwait(false);
            List<OpenTransaction> open =
                await PostgresLocks.ListAsync(second, _keys, CancellationToken.None).ConfigureAwait(false);
            await PostgresLocks.TerminateAsync(second, open.Where(static one => one.HasAllGrants), default)
                .ConfigureAwait(false);
        }
    }

    private void ThrowUnless(bool isHeld)
    {
        if (!isHeld)
        {
            throw new NotHeldException(_path);
        }
    }
}
