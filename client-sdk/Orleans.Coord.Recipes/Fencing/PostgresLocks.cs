using System.Data.Common;
using System.Globalization;

namespace Orleans.Coord.Recipes;

/// <summary>
/// The statements of a <see cref="Fence"/>. None waits for a lock, and none leaves anything in the database's session,
/// so they work behind a pooler in transaction mode. They use only ADO.NET, so this package needs no Npgsql.
/// </summary>
internal static class PostgresLocks
{
    public const string InsufficientPrivilege = "42501";

    private const string AreFree = "SELECT bool_and(pg_try_advisory_xact_lock(key)) FROM unnest($1::bigint[]) key";

    // The transaction begins again with the same isolation level. So its snapshot is taken after the names were free,
    // and has all that earlier holders have committed. This also frees the exclusive locks.
    private const string BeginAgain = "COMMIT AND CHAIN";

    // One program may run twice in a database, each time with a schema and a tree of its own under the same name.
    private const string TreeKey = "($2::bigint # hashtext(concat(current_schema())))";

    private const string Share = $"""
        SELECT bool_and(pg_try_advisory_xact_lock_shared(key)), version(), pg_is_in_recovery()
        FROM unnest({TreeKey} || $1::bigint[]) key
        """;

    private const string LimitIdling = "SELECT set_config('idle_in_transaction_session_timeout', $1, true)";

    private const string UnlessShorter = """
         WHERE current_setting('idle_in_transaction_session_timeout')::interval NOT BETWEEN '1ms' AND $1::interval
        """;

    private const string List = $"""
        SELECT virtualtransaction, coalesce(pid, 0), key, key = {TreeKey},
          coalesce((SELECT date_part('epoch', now() - xact_start) FROM pg_stat_activity a WHERE a.pid = l.pid), 0)
        FROM (SELECT *, classid::bigint << 32 | objid::bigint AS key FROM pg_locks) l
        WHERE locktype = 'advisory' AND objsubid = 1 AND granted AND key = ANY ({TreeKey} || $1::bigint[])
          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
        """;

    // The server process may have gone on to somebody else's transaction since the list was made.
    private const string Terminate = """
        SELECT pg_terminate_backend(pid) FROM pg_locks
        WHERE locktype = 'virtualxid' AND granted AND virtualxid = $1 AND pid = $2::integer
        """;

    /// <summary>Refuses a connection that cannot be fenced.</summary>
    public static void CheckConnection(DbConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        if (connection.GetType().FullName != "Npgsql.NpgsqlConnection")
        {
            throw new NotSupportedException(
                $"A fenced transaction needs PostgreSQL and an NpgsqlConnection, not a {connection.GetType().Name}. If "
                + "this one wraps an NpgsqlConnection, pass that. Let other stores check the FencingToken.");
        }

        // Parsing is slow, and few connection strings have the word.
        if (connection.ConnectionString.Contains("keepalive", StringComparison.OrdinalIgnoreCase)
            && new DbConnectionStringBuilder { ConnectionString = connection.ConnectionString }
                .TryGetValue("Keepalive", out object? seconds)
            && seconds is not "0")
        {
            throw new NotSupportedException(
                "A connection with the setting Keepalive cannot be fenced. If the database ends its transaction, "
                + "Npgsql closes it in the background. EF Core and Dapper then open it again, and write outside the "
                + "fence. Replace Keepalive with 'Tcp Keepalive=true' in the connection string.");
        }
    }

    /// <summary>
    /// Steps 1 and 2 in one round trip, which also carries the <c>BEGIN</c>. Returns false if another transaction is in
    /// the way. The caller must then roll back.
    /// </summary>
    /// <param name="transaction">A transaction that has had no statement.</param>
    /// <param name="keys">The grant's keys.</param>
    /// <param name="isCleared">Whether step 1 is done.</param>
    /// <param name="idleTimeout">See <see cref="FencedTransactionOptions.IdleTimeout"/>.</param>
    /// <param name="sessionTimeout">Its default.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public static async Task<bool> TryEnterAsync(
        DbTransaction transaction, FenceKeys keys, bool isCleared, TimeSpan? idleTimeout, TimeSpan sessionTimeout,
        CancellationToken cancellationToken)
    {
        using DbBatch batch = transaction.Connection!.CreateBatch();
        if (!isCleared)
        {
            Add(batch, AreFree, keys.Names);
            Add(batch, BeginAgain);
        }

        Add(batch, Share, keys.All, keys.Tree);
        long idleMs = Math.Max(0, (long)(idleTimeout ?? sessionTimeout).TotalMilliseconds);
        Add(batch, idleTimeout is null ? LimitIdling + UnlessShorter : LimitIdling,
            string.Create(CultureInfo.InvariantCulture, $"{idleMs}ms"));

        DbDataReader answers = await batch.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        await using (answers.ConfigureAwait(false))
        {
            await answers.ReadAsync(cancellationToken).ConfigureAwait(false);
            bool areFree = isCleared || answers.GetBoolean(0);
            if (!isCleared)
            {
                await answers.NextResultAsync(cancellationToken).ConfigureAwait(false);
                await answers.ReadAsync(cancellationToken).ConfigureAwait(false);
            }

            bool areShared = answers.GetBoolean(0);
            CheckServer(version: answers.GetString(1), isStandby: answers.GetBoolean(2));
            await answers.NextResultAsync(cancellationToken).ConfigureAwait(false);
            return areFree && areShared;
        }
    }

    /// <summary>The transactions that hold one of the names.</summary>
    public static async Task<List<OpenTransaction>> ListAsync(
        DbConnection connection, FenceKeys keys, CancellationToken cancellationToken)
    {
        var locks = new List<(string Id, int Pid, long Key, bool IsTree, double Seconds)>();
        using DbBatch batch = connection.CreateBatch();
        Add(batch, List, keys.All, keys.Tree);
        DbDataReader rows = await batch.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        await using (rows.ConfigureAwait(false))
        {
            while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                locks.Add((rows.GetString(0), rows.GetInt32(1), rows.GetInt64(2), rows.GetBoolean(3),
                    rows.GetDouble(4)));
            }
        }

        return
        [
            .. from row in locks
               group row by (row.Id, row.Pid) into one
               let held = one.Select(static row => row.Key).ToHashSet()
               where keys.HasName(held)
               select new OpenTransaction(
                   one.Key.Id, one.Key.Pid, TimeSpan.FromSeconds(one.First().Seconds),
                   one.Any(static row => row.IsTree), keys.IsOfSameGrant(held), keys.HasAllGrants(held)),
        ];
    }

    /// <summary>Ends those of the transactions that this account may end, together with their connections.</summary>
    public static async Task TerminateAsync(
        DbConnection connection, IEnumerable<OpenTransaction> transactions, CancellationToken cancellationToken)
    {
        foreach (OpenTransaction open in transactions)
        {
            try
            {
                await RunAsync(
                    connection, Terminate, [open.Id, open.Pid.ToString(CultureInfo.InvariantCulture)],
                    cancellationToken).ConfigureAwait(false);
            }
            catch (DbException e) when (e.SqlState == InsufficientPrivilege)
            {
                // It is another account's. Its own idle time-out ends it.
            }
        }
    }

    /// <summary>Runs one statement with text parameters, and returns how many rows it has written.</summary>
    public static async Task<int> RunAsync(
        DbConnection connection, string statement, string[] parameters, CancellationToken cancellationToken)
    {
        using DbBatch batch = connection.CreateBatch();
        Add(batch, statement, parameters);
        return await batch.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>A closed connection with the same pool and password; null if that one was disposed.</summary>
    public static DbConnection? TryClone(DbConnection connection)
    {
        try
        {
            return (DbConnection)((ICloneable)connection).Clone();
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    private static void CheckServer(string version, bool isStandby)
    {
        // Some databases speak PostgreSQL's protocol, and grant every advisory lock.
        if (!version.StartsWith("PostgreSQL ", StringComparison.Ordinal))
        {
            throw new NotSupportedException(
                $"A fenced transaction needs PostgreSQL, not {version}. Let other stores check the FencingToken.");
        }

        if (isStandby)
        {
            throw new NotSupportedException(
                "A fenced transaction needs the primary server. A standby does not see the primary's advisory locks.");
        }
    }

    private static void Add(DbBatch batch, string statement, params ReadOnlySpan<string> parameters)
    {
        DbBatchCommand command = batch.CreateBatchCommand();
        command.CommandText = statement;
        foreach (string value in parameters)
        {
            DbParameter parameter = command.CreateParameter();
            parameter.Value = value;
            command.Parameters.Add(parameter);
        }

        batch.BatchCommands.Add(command);
    }
}
