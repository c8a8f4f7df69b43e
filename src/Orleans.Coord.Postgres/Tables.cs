using System.Data;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using static Orleans.Coord.Postgres.Database;

namespace Orleans.Coord.Postgres;

/// <summary>What a start does in the database: it makes the tables, checks them, and finds its cluster there.</summary>
internal static partial class Tables
{
    /// <summary>
    /// The heads of the replicas that 0.4.0 kept for the cluster $1. Each names its writer as "silo 2 (process ...)",
    /// after 25 bytes. An owner's head has an address there.
    /// </summary>
    public const string ReplicaHeads =
        "SELECT key FROM coord_record WHERE service_id = $1 AND state_name = 'coord.record' "
        + "AND key ~ '^[0-9]+/head$' AND substring(payload FROM 26 FOR 5) = 'silo '";

    // All replicas may start at the same moment, and IF NOT EXISTS does not survive that. After the wait, each
    // statement must see what the others have committed meanwhile, whichever isolation the database has by default.
    // The server ends the turn of a process that is frozen or cut off, which would otherwise hold up every later start.
    private const string TakeTurn =
        "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = '15s'; "
        + "SELECT pg_advisory_xact_lock(hashtext('coord init-db'))";

    // to_regclass would answer from a cache, which may be older than the wait for the turn.
    private const string Count =
        "SELECT count(*) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "
        + $"WHERE n.nspname = ANY ({Schemas.Searched}) AND has_schema_privilege(n.oid, 'USAGE') "
        + "AND c.relname IN ('coord_cluster', 'coord_silo', 'coord_record')";

    private const string MayAddMessages =
        "SELECT has_schema_privilege(n.oid, 'CREATE') AND NOT EXISTS (SELECT FROM pg_class "
        + "WHERE relnamespace = n.oid AND relname = 'coord_message') FROM pg_namespace n WHERE n.nspname = $1";

    // The same condition as in privacy.sql.
    private const string IsExposed =
        "SELECT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace, pg_roles r "
        + "WHERE n.nspname = $1 AND c.relname IN ('coord_cluster', 'coord_silo', 'coord_record', 'coord_message') "
        + "AND NOT c.relrowsecurity AND r.rolname IN ('anon', 'anonymous', 'authenticated') "
        + "AND has_table_privilege(r.oid, c.oid, 'SELECT, INSERT, UPDATE, DELETE'))";

    // Neon turns fsync off, because a commit returns only when its storage service has the write.
    private const string LosesCommits =
        "SELECT current_setting('fsync') = 'off' AND (coalesce(current_setting('neon.tenant_id', true), '') = '' "
        + "OR coalesce(current_setting('neon.timeline_id', true), '') = '')";

    private const string Grant = "GRANT SELECT, INSERT, UPDATE, DELETE ON";

    // These change no row, but fail at a standby and without the rights.
    private const string EmptyWrites =
        "UPDATE coord_silo SET cluster_id = cluster_id WHERE false; DELETE FROM coord_record WHERE false";

    /// <summary>The statements that make the tables.</summary>
    public static string Script => $"{Resource("tables.sql")}\n{Resource("messages.sql")}\n{Resource("privacy.sql")}";

    /// <summary>Begins a transaction that no other start runs beside.</summary>
    public static async Task<NpgsqlTransaction> TakeTurnAsync(NpgsqlConnection connection)
    {
        NpgsqlTransaction turn = await connection.BeginTransactionAsync();
        // The turn before this one may move a large tree.
        await using var wait = new NpgsqlCommand(TakeTurn, connection) { CommandTimeout = 30 };
        await wait.ExecuteNonQueryAsync();
        return turn;
    }

    public static async Task<bool> ExistAsync(NpgsqlConnection connection) =>
        await AskAsync(connection, Count, SchemaOf(connection) ?? "") is >= 3L;

    /// <summary>
    /// Makes the tables in the caller's turn, or adds what those of an earlier release lack. It touches no other table.
    /// </summary>
    /// <param name="connection">In the turn.</param>
    /// <param name="logger">Learns of tables that stay open to the web.</param>
    /// <exception cref="StartupException">The account may not make them. The message has the script.</exception>
    public static async Task CreateAsync(NpgsqlConnection connection, ILogger? logger = null)
    {
        // Even IF NOT EXISTS needs the right to create, and ALTER would wait for a running backup.
        if (await ExistAsync(connection))
        {
            await UpgradeAsync(connection, logger ?? NullLogger.Instance);
            return;
        }

        string? schema = SchemaOf(connection);
        string account = Schemas.Quoted(connection.UserName ?? "ACCOUNT");
        bool lacksSchema = schema is not null
            && await AskAsync(connection, "SELECT 1 FROM pg_namespace WHERE nspname = $1", schema) is null;
        string create = lacksSchema ? $"CREATE SCHEMA IF NOT EXISTS {Schemas.Quoted(schema!)};\n" : "";
        try
        {
            await RunAsync(connection, create + Within(schema, "SET LOCAL") + Script);
        }
        catch (PostgresException e)
            when (e.SqlState is PostgresErrorCodes.InsufficientPrivilege or PostgresErrorCodes.InvalidSchemaName)
        {
            string usage = schema is null ? "" : $"GRANT USAGE ON SCHEMA {Schemas.Quoted(schema)} TO {account};\n";
            throw new StartupException(
                $"The tables of Orleans.Coord are missing, and this account cannot create them: {e.MessageText}. Have "
                + $"the owner of the database {connection.Database} run this script:\n\n{create}{Within(schema, "SET")}"
                + $"{Script}\n{usage}{Grant} coord_cluster, coord_silo, coord_record, coord_message TO {account};\n",
                e);
        }
    }

    /// <summary>What gives this connection's account the table of messages.</summary>
    public static async Task<string> ScriptForMessagesAsync(NpgsqlConnection connection) =>
        $"{Within(await Schemas.FindOwnAsync(connection), "SET")}{Resource("messages.sql")}\n"
        + $"{Resource("privacy.sql")}\n{Grant} coord_message TO {Schemas.Quoted(connection.UserName ?? "ACCOUNT")};\n";

    /// <summary>Throws unless the tables take writes, and the database keeps what it confirms.</summary>
    /// <param name="connection">To a database that has the tables.</param>
    /// <param name="cluster">The cluster that starts.</param>
    /// <param name="isTemporary">Whether the data may be lost.</param>
    /// <exception cref="StartupException">The message says what is wrong, and what to do.</exception>
    public static async Task CheckAsync(NpgsqlConnection connection, string cluster, bool isTemporary)
    {
        await AskAsync(connection, EmptyWrites);
        if (!isTemporary && await AskAsync(connection, LosesCommits) is true)
        {
            throw new StartupException(
                $"The database {connection.Database} has fsync = off. If it crashes, the log loses acknowledged "
                + "writes. Set fsync = on. For a test, accept that loss with the setting TemporaryData.");
        }

        if (await AskAsync(connection, ReplicaHeads, cluster) is not null)
        {
            throw new StartupException(
                "The database has the tree in replicas, as 0.4.0 kept it, so this silo would serve an empty one. Stop "
                + "all silos, and run coord init-db once with the same settings. It moves the tree.");
        }
    }

    /// <summary>The names of the applications that have been entered.</summary>
    public static async Task<string[]> NamesAsync(NpgsqlConnection connection) => await AskAsync(
        connection, "SELECT array_agg(cluster_id::text ORDER BY cluster_id) FROM coord_cluster") as string[] ?? [];

    /// <summary>Enters an application in the caller's turn.</summary>
    /// <param name="connection">To a database that has the tables.</param>
    /// <param name="cluster">The application's name.</param>
    /// <param name="isChosen">Whether the user has given that name.</param>
    /// <exception cref="StartupException">It may have been meant to have another application's tree.</exception>
    public static async Task EnterAsync(NpgsqlConnection connection, string cluster, bool isChosen)
    {
        // A project that is renamed, or a worker beside a web application, would hold the same locks a second time.
        if (!isChosen && await NamesAsync(connection) is [_, ..] others && !others.Contains(cluster))
        {
            throw new StartupException(
                $"The database has the locks and jobs of '{string.Join("', '", others)}', and none of '{cluster}'. "
                + "Say which ones this application has. To share them, also after a project was renamed, call "
                + $"AddCoordPostgres(connectionString, coord => coord.Name = \"{others[0]}\"). To keep apart from "
                + $"them, set coord.Name = \"{cluster}\".");
        }

        await AskAsync(connection, "INSERT INTO coord_cluster VALUES ($1) ON CONFLICT DO NOTHING", cluster);
    }

    // The replicas run without either, so an account that may not add them starts all the same.
    private static async Task UpgradeAsync(NpgsqlConnection connection, ILogger logger)
    {
        string own = (await Schemas.FindOwnAsync(connection))!;
        if (await AskAsync(connection, MayAddMessages, own) is true)
        {
            await TryAsync(connection, Within(own, "SET LOCAL") + Resource("messages.sql"));
        }

        if (await AskAsync(connection, IsExposed, own) is true
            && !await TryAsync(connection, Within(own, "SET LOCAL") + Resource("privacy.sql")))
        {
            Exposed(logger, Within(own, "SET") + Resource("privacy.sql"));
        }
    }

    // A change that waits for a long transaction would hold up the running replicas behind it.
    private static async Task<bool> TryAsync(NpgsqlConnection connection, string script)
    {
        try
        {
            await RunAsync(connection, $"SAVEPOINT upgrade; SET LOCAL lock_timeout = '500ms'; {script}");
            return true;
        }
        catch (PostgresException) when (connection.State == ConnectionState.Open)
        {
            await RunAsync(connection, "ROLLBACK TO upgrade");
            return false;
        }
    }

    private static async Task RunAsync(NpgsqlConnection connection, string script)
    {
        await using var command = new NpgsqlCommand(script, connection);
        await command.ExecuteNonQueryAsync();
    }

    private static string Within(string? schema, string set) =>
        schema is null ? "" : $"{set} search_path = {Schemas.Quoted(schema)};\n";

    private static string Resource(string name)
    {
        using var reader = new StreamReader(typeof(Tables).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }

    [LoggerMessage(
        1312, LogLevel.Error,
        "The database offers the tables of Orleans.Coord to the web, and with them the processes' key. This account "
        + "could not close them. Have their owner run this script:\n\n{Script}")]
    private static partial void Exposed(ILogger logger, string script);
}
