using System.Data;
using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Npgsql;
using Orleans.Coord.Grains;

namespace Orleans.Coord.Postgres;

/// <summary>
/// A silo's connections to PostgreSQL. They have a pool of their own, so the application's queries never hold them up.
/// </summary>
internal sealed partial class Database : IDisposable
{
    // The warning has no code of its own, and its text depends on the server's language.
    private const string WaitForStandby = "SyncRepWaitForLSN";

    // The chosen schema of each connection that has one. A search path would not do: PgBouncer refuses it at the login,
    // and would pass a later SET on to other clients.
    private static readonly ConditionalWeakTable<NpgsqlConnection, string> _schemas = [];

    private readonly NpgsqlDataSource _source;
    private readonly ConnectionPool _pool;
    private readonly string? _schema;

    /// <param name="connectionString">The user's. It may have been written for the application's own queries.</param>
    /// <param name="origin">Where the user gave it, for messages.</param>
    /// <param name="configure">The user's changes, such as a provider of passwords.</param>
    /// <param name="schema">Where the tables are; null for the search path.</param>
    /// <exception cref="StartupException">This is not a connection string, or not a schema.</exception>
    public Database(
        string? connectionString, string origin, Action<NpgsqlDataSourceBuilder>? configure = null,
        string? schema = null)
    {
        // PostgreSQL would cut a longer name short.
        if (schema is not null && (string.IsNullOrWhiteSpace(schema) || schema.Any(char.IsControl)
            || System.Text.Encoding.UTF8.GetByteCount(schema) > 63))
        {
            throw new StartupException(
                $"CoordPostgresOptions.Schema is '{schema}'; it must be the name of a schema, of 1 to 63 bytes.");
        }

        _schema = schema;
        try
        {
            var builder = new NpgsqlDataSourceBuilder(connectionString);
            NpgsqlConnectionStringBuilder parts = builder.ConnectionStringBuilder;
            Hosts = parts.Host?.Split(',') ?? throw new ArgumentException("It names no Host.");
            Name = $"{parts.Host}:{parts.Port}/{parts.Database ?? parts.Username}/{schema ?? parts.SearchPath}"
                .TrimEnd('/');
            Tune(parts);
            configure?.Invoke(builder);
            _source = builder.Build();
            _pool = new ConnectionPool(OpenForPoolAsync, TimeSpan.FromSeconds(parts.Timeout));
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

    [GeneratedRegex(@"(?<![\w'.])coord_(?:cluster|silo|record|message)\b")]
    private static partial Regex TableName { get; }

    /// <summary>The schema that the user has chosen for a connection's database; null for none.</summary>
    public static string? SchemaOf(NpgsqlConnection connection) =>
        _schemas.TryGetValue(connection, out string? schema) ? schema : null;

    /// <summary>A statement in which our tables have their chosen schema. Names in quotes stay as they are.</summary>
    public static string Qualified(NpgsqlConnection connection, string text) => SchemaOf(connection) is { } schema
        ? TableName.Replace(text, table => $"{Schemas.Quoted(schema)}.{table.Value}")
        : text;

    /// <summary>A statement with its values for $1, $2 and so on.</summary>
    public static NpgsqlCommand Command(NpgsqlConnection connection, string text, params object[] values)
    {
        var command = new NpgsqlCommand(Qualified(connection, text), connection);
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

    /// <summary>
    /// Whether a connection has a session of its own. A pooler may give each transaction to another one.
    /// </summary>
    public static async Task<bool> IsDirectAsync(NpgsqlConnection connection) =>
        // A pooler shows itself by announcing a process id of its own.
        await AskAsync(connection, "SELECT pg_backend_pid()") is int id && id == connection.ProcessID;

    /// <summary>Opens a connection outside the pool, for a caller that keeps it.</summary>
    public async Task<NpgsqlConnection> OpenApartAsync(CancellationToken cancelled)
    {
        try
        {
            NpgsqlConnection connection = await _source.OpenConnectionAsync(cancelled);
            if (_schema is not null)
            {
                _schemas.Add(connection, _schema);
            }

            return connection;
        }
        catch (ObjectDisposedException e)
        {
            throw new NpgsqlException("the pool is closed", new IOException(e.Message));
        }
    }

    /// <summary>Runs work on a connection of the pool.</summary>
    /// <exception cref="IOException">It has committed something that a fail-over would lose.</exception>
    public async Task<T> RunAsync<T>(Func<NpgsqlConnection, Task<T>> work)
    {
        CoordCalls.LeaveTrace();
        NpgsqlConnection connection = await _pool.RentAsync();

        // If somebody cancels the wait for the synchronous standby, PostgreSQL reports success and only warns.
        bool lacksStandby = false;
        connection.Notice += Note;
        try
        {
            T result = await work(connection);
            return lacksStandby
                ? throw new IOException("somebody has cancelled the wait for the synchronous standby")
                : result;
        }
        catch (DbException e) when (e.SqlState == PostgresErrorCodes.ReadOnlySqlTransaction
            || connection.State != ConnectionState.Open)
        {
            // After a fail-over or a restart, the other connections have the same fate. New ones reach the primary.
            // That goes for a time-out too: each dark connection would cost its next user another one.
            _pool.Clear();
            (_source as NpgsqlMultiHostDataSource)?.ClearDatabaseStates();
            throw;
        }
        finally
        {
            connection.Notice -= Note;
            _pool.Return(connection);
        }

        void Note(object? sender, NpgsqlNoticeEventArgs said) => lacksStandby |= said.Notice.Routine == WaitForStandby;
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
    public StartupException Unusable(DbException cause) => new(
        cause.SqlState == PostgresErrorCodes.InvalidCatalogName
            ? $"The database {Name} does not exist. Create it first. If Entity Framework does that, call Migrate or "
                + "EnsureCreated before Run and before the first lock, and not in a hosted service."
            : $"The database {Name} cannot be used: {(cause.InnerException ?? cause).Message}",
        cause);

    public void Dispose()
    {
        _pool.Dispose();
        _source.Dispose();
    }

    private static void Tune(NpgsqlConnectionStringBuilder parts)
    {
        parts.ApplicationName = "coord";

        // ConnectionPool keeps the connections.
        (parts.Pooling, parts.Enlist) = (false, false);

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

    private async Task<NpgsqlConnection> OpenForPoolAsync()
    {
        NpgsqlConnection connection = await OpenApartAsync(CancellationToken.None);
        try
        {
            await RecordTable.PrepareAsync(connection);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }
}
