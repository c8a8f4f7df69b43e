using System.Text;
using Npgsql;
using Orleans.Coord.Tcp;
using static Orleans.Coord.Postgres.Database;

namespace Orleans.Coord.Postgres;

/// <summary>What a start does in the database: it makes the tables, checks them, and finds its cluster there.</summary>
internal static class Tables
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
        + "WHERE n.nspname = ANY (current_schemas(false)) "
        + "AND c.relname IN ('coord_cluster', 'coord_silo', 'coord_record')";

    // These change no row, but fail at a standby and without the rights.
    private const string EmptyWrites =
        "UPDATE coord_silo SET cluster_id = cluster_id WHERE false; DELETE FROM coord_record WHERE false";

    private const string KeyRow = "service_id = $1 AND state_name = 'coord.key'";

    /// <summary>The statements that make the tables.</summary>
    public static string Script
    {
        get
        {
            using var reader = new StreamReader(typeof(Tables).Assembly.GetManifestResourceStream("tables.sql")!);
            return reader.ReadToEnd();
        }
    }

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
        await AskAsync(connection, Count) is >= 3L;

    /// <summary>Makes the tables in the caller's turn, unless they exist. It touches no other table.</summary>
    /// <exception cref="StartupException">The account may not. The message has the script.</exception>
    public static async Task CreateAsync(NpgsqlConnection connection)
    {
        try
        {
            // Even IF NOT EXISTS needs the right to create, and ALTER would wait for a running backup.
            await (await ExistAsync(connection) ? Task.CompletedTask : AskAsync(connection, Script));
        }
        catch (PostgresException e)
            when (e.SqlState is PostgresErrorCodes.InsufficientPrivilege or PostgresErrorCodes.InvalidSchemaName)
        {
            string account = connection.UserName?.Replace("\"", "\"\"", StringComparison.Ordinal) ?? "ACCOUNT";
            throw new StartupException(
                $"The tables of Orleans.Coord are missing, and this account cannot create them: {e.MessageText}. Have "
                + $"the owner of the database {connection.Database} run this script:\n\n{Script}\nGRANT SELECT, "
                + $"INSERT, UPDATE, DELETE ON coord_cluster, coord_silo, coord_record TO \"{account}\";\n", e);
        }
    }

    /// <summary>Throws unless the tables take writes, and the database keeps what it confirms.</summary>
    /// <param name="connection">To a database that has the tables.</param>
    /// <param name="cluster">The cluster that starts.</param>
    /// <param name="isTemporary">Whether the data may be lost.</param>
    /// <exception cref="StartupException">The message says what is wrong, and what to do.</exception>
    public static async Task CheckAsync(NpgsqlConnection connection, string cluster, bool isTemporary)
    {
        await AskAsync(connection, EmptyWrites);
        if (!isTemporary && await AskAsync(connection, "SHOW fsync") is "off")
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

    /// <summary>Enters an application in the caller's turn.</summary>
    /// <param name="connection">To a database that has the tables.</param>
    /// <param name="cluster">The application's name.</param>
    /// <param name="isChosen">Whether the user has given that name.</param>
    /// <exception cref="StartupException">It may have been meant to have another application's tree.</exception>
    public static async Task EnterAsync(NpgsqlConnection connection, string cluster, bool isChosen)
    {
        // A project that is renamed, or a worker beside a web application, would hold the same locks a second time.
        const string Others = "SELECT array_agg(cluster_id::text ORDER BY cluster_id) FROM coord_cluster";
        if (!isChosen && await AskAsync(connection, Others) is string[] others && !others.Contains(cluster))
        {
            throw new StartupException(
                $"The database has the locks and jobs of '{string.Join("', '", others)}', and none of '{cluster}'. "
                + "Say which ones this application has. To share them, also after a project was renamed, call "
                + $"AddCoordPostgres(connectionString, coord => coord.Name = \"{others[0]}\"). To keep apart from "
                + $"them, set coord.Name = \"{cluster}\".");
        }

        await AskAsync(connection, "INSERT INTO coord_cluster VALUES ($1) ON CONFLICT DO NOTHING", cluster);
    }

    /// <summary>The key of a cluster's silos. The first call makes it. Whoever can read it has the tree too.</summary>
    public static async Task<string> KeyAsync(NpgsqlConnection connection, string cluster)
    {
        await AskAsync(
            connection,
            "INSERT INTO coord_record (service_id, state_name, n0, n1, key, payload, version) "
            + "VALUES ($1, 'coord.key', 0, 0, '', $2, 1) ON CONFLICT DO NOTHING",
            cluster, Encoding.ASCII.GetBytes(EnsembleKey.NewText()));
        return Encoding.ASCII.GetString(
            (byte[])(await AskAsync(connection, $"SELECT payload FROM coord_record WHERE {KeyRow}", cluster))!);
    }
}
