using System.Data.Common;
using Npgsql;
using Orleans.Coord.Grains;

namespace Orleans.Coord.Postgres;

/// <summary>
/// A silo's connections to PostgreSQL. They have a pool of their own, so the application's queries never hold them up.
/// </summary>
internal sealed class Database : IDisposable
{
    // The warning has no code of its own, and its text depends on the server's language.
    private const string WaitForStandby = "SyncRepWaitForLSN";

    private readonly NpgsqlDataSourceBuilder _builder;
    private NpgsqlDataSource _pool;

    /// <param name="connectionString">The user's. It may have been written for the application's own queries.</param>
    /// <param name="origin">Where the user gave it, for messages.</param>
    /// <param name="configure">The user's changes, such as a provider of passwords.</param>
    /// <exception cref="StartupException">This is not a connection string.</exception>
    public Database(string? connectionString, string origin, Action<NpgsqlDataSourceBuilder>? configure = null)
    {
        try
        {
            _builder = new NpgsqlDataSourceBuilder(connectionString);
            NpgsqlConnectionStringBuilder parts = _builder.ConnectionStringBuilder;
            Hosts = parts.Host?.Split(',') ?? throw new ArgumentException("It names no Host.");
            Name = $"{parts.Host}:{parts.Port}/{parts.Database ?? parts.Username}/{parts.SearchPath}".TrimEnd('/');
            Tune(parts);
            _builder.UsePhysicalConnectionInitializer(static _ => { }, RecordTable.PrepareAsync);
            configure?.Invoke(_builder);
            _pool = _builder.Build();
        }
        catch (ArgumentException e)
        {
            // Npgsql's message repeats what it takes for a keyword. In a URL, that includes the password.
            throw new StartupException(
                $"{origin} is not a PostgreSQL connection string such as "
                + "Host=db;Database=coord;Username=coord;Password=WORD. "
                + (e.Message.AsSpan().ContainsAny("@/") ? "A URL does not work." : e.Message));
        }
    }

    /// <summary>Identifies the database. It contains no password.</summary>
    public string Name { get; }

    /// <summary>The hosts of the connection string. Each may have a port.</summary>
    public string[] Hosts { get; }

    /// <summary>A statement with its values for $1, $2 and so on.</summary>
    public static NpgsqlCommand Command(NpgsqlConnection connection, string text, params object[] values)
    {
        var command = new NpgsqlCommand(text, connection);
        Array.ForEach(values, value => command.Parameters.Add(new NpgsqlParameter { Value = value }));
        return command;
    }

    /// <summary>Runs a statement. Returns the first value of its first row; null if it has no row.</summary>
    public static async Task<object?> AskAsync(NpgsqlConnection connection, string text, params object[] values)
    {
        await using NpgsqlCommand command = Command(connection, text, values);
        return await command.ExecuteScalarAsync();
    }

    /// <summary>What a standby answers to a write. A read gives it too, because its answer may be old.</summary>
    public static PostgresException AtStandby() => new(
        "the connection leads to a standby", "ERROR", "ERROR", PostgresErrorCodes.ReadOnlySqlTransaction);

    /// <summary>Runs work on a connection of the pool.</summary>
    /// <exception cref="IOException">It has committed something that a fail-over would lose.</exception>
    public async Task<T> RunAsync<T>(Func<NpgsqlConnection, Task<T>> work)
    {
        CoordCalls.LeaveTrace();
        NpgsqlDataSource pool = Volatile.Read(ref _pool);
        try
        {
            await using NpgsqlConnection connection = await pool.OpenConnectionAsync();
            // If somebody cancels the wait for the synchronous standby, PostgreSQL reports success and only warns.
            bool lacksStandby = false;
            connection.Notice += (_, said) => lacksStandby |= said.Notice.Routine == WaitForStandby;
            T result = await work(connection);
            return lacksStandby
                ? throw new IOException("somebody has cancelled the wait for the synchronous standby")
                : result;
        }
        catch (DbException e) when (e.SqlState == PostgresErrorCodes.ReadOnlySqlTransaction)
        {
            // After a fail-over, the pool's other connections lead to that standby too. New ones reach the primary.
            NpgsqlDataSource next = _builder.Build();
            (Interlocked.CompareExchange(ref _pool, next, pool) == pool ? pool : next).Dispose();
            throw;
        }
        catch (ObjectDisposedException e)
        {
            throw new NpgsqlException("the pool has just been replaced", new IOException(e.Message));
        }
    }

    /// <summary>Runs work of a silo's start.</summary>
    /// <exception cref="StartupException">The database cannot be reached or used. The message says why.</exception>
    public async Task<T> StartAsync<T>(Func<NpgsqlConnection, Task<T>> work)
    {
        try
        {
            return await RunAsync(work);
        }
        catch (DbException e)
        {
            throw Unusable(e);
        }
    }

    /// <summary>The end of a start, unless <see cref="DatabaseWait"/> finds that the cause will pass.</summary>
    public StartupException Unusable(DbException cause) =>
        new($"The database {Name} cannot be used: {(cause.InnerException ?? cause).Message}", cause);

    public void Dispose() => _pool.Dispose();

    private static void Tune(NpgsqlConnectionStringBuilder parts)
    {
        parts.ApplicationName = "coord";

        // The owner's pulse and the table of silos often need a connection at the same moment. If the pool shrank to
        // one, an idle replica would connect anew three times a minute.
        (parts.Pooling, parts.MinPoolSize, parts.MaxPoolSize) = (true, 2, 16);
        (parts.ConnectionIdleLifetime, parts.ConnectionPruningInterval) = (20, 10);
        parts.Enlist = false;

        // By its keyword, because Npgsql 11 has no such property any more.
        if (parts.ContainsKey("Multiplexing"))
        {
            parts["Multiplexing"] = false;
        }

        // A connection that has gone dark gives up its place in the pool before a holder gives up its lock.
        parts.CommandTimeout = 10;

        // After a time-out, the driver must not read the answer. If a commit waits for a standby and is cancelled,
        // PostgreSQL reports success.
        parts.CancellationTimeout = -1;

        // PgBouncer in transaction mode would pass the reset on to another client's session.
        parts.NoResetOnClose = true;

        // With these two, Npgsql uses what RecordTable has prepared, and prepares nothing by itself.
        (parts.MaxAutoPrepare, parts.AutoPrepareMinUsages) = (1, int.MaxValue);
        parts.TargetSessionAttributes = parts.Host!.Contains(',') ? "primary" : null;
    }
}
