using Microsoft.Extensions.Logging;
using Npgsql;
using static Orleans.Coord.Postgres.Database;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Finds our tables among the schemas of a database. Two accounts with a schema each would make the tables twice, and
/// their processes would hold the same locks.
/// </summary>
internal static partial class Schemas
{
    // Every account may read the catalog. to_regclass would answer from a cache, which may be older than the wait for
    // the start's turn.
    private const string WithTables =
        "FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relname = 'coord_cluster' "
        + "AND c.relkind = 'r' AND c.relpersistence <> 't'";

    /// <summary>The schemas in which a statement looks, if $1 is <see cref="SchemaOf"/> or empty.</summary>
    public const string Searched = "CASE $1 WHEN '' THEN current_schemas(false) ELSE ARRAY[$1::name] END";

    /// <summary>A name as SQL.</summary>
    public static string Quoted(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>The schema in which this connection finds the tables; null if it finds none.</summary>
    public static async Task<string?> FindOwnAsync(NpgsqlConnection connection) => (string?)await AskAsync(
        connection,
        $"SELECT n.nspname::text {WithTables} AND n.nspname = ANY ({Searched}) "
        + $"ORDER BY array_position({Searched}, n.nspname)",
        SchemaOf(connection) ?? "");

    /// <summary>
    /// Looks for the tables in other schemas, unless the user has chosen one. It runs before they are made.
    /// </summary>
    /// <param name="connection">In the start's turn.</param>
    /// <param name="cluster">The application's name.</param>
    /// <param name="logger">Learns of a second set of tables that an earlier release has let come about.</param>
    /// <exception cref="StartupException">This start would make a second set.</exception>
    public static async Task RefuseSecondAsync(NpgsqlConnection connection, string cluster, ILogger logger)
    {
        if (SchemaOf(connection) is not null)
        {
            return;
        }

        string? own = await FindOwnAsync(connection);
        string[] others = await AskAsync(
            connection, $"SELECT array_agg(n.nspname::text ORDER BY n.nspname) {WithTables} AND n.nspname <> $1",
            own ?? "") as string[] ?? [];
        if (own is null && others is [var first, ..])
        {
            string here = await AskAsync(connection, "SELECT current_schema()::text") as string ?? "public";
            throw new StartupException(
                $"The database has the tables of Orleans.Coord in the schema '{string.Join("', '", others)}', and this "
                + $"account would make them again in '{here}'. Processes that use different tables can hold the same "
                + $"lock at once. {Cure(here, first)}");
        }

        foreach (string other in others)
        {
            if (await MayHaveAsync(connection, other, cluster))
            {
                TwoSets(logger, own!, other, cluster, Cure(own!, other));
            }
        }
    }

    private static string Cure(string own, string other) =>
        $"To share the locks, set CoordPostgresOptions.Schema = \"{other}\", and give this account the rights to that "
        + $"schema and its tables coord_*. To keep apart, set Schema = \"{own}\".";

    private static async Task<bool> MayHaveAsync(NpgsqlConnection connection, string schema, string cluster)
    {
        const string MayRead = "SELECT has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT') "
            + $"AND NOT row_security_active(c.oid) {WithTables} AND n.nspname = $1";
        return await AskAsync(connection, MayRead, schema) is not true || await AskAsync(
            connection, $"SELECT 1 FROM {Quoted(schema)}.coord_cluster WHERE cluster_id = $1", cluster) is not null;
    }

    [LoggerMessage(
        1310, LogLevel.Error,
        "This process uses the tables of Orleans.Coord in the schema '{Own}', and the schema '{Other}' has them too. "
        + "If processes of {Name} use those, each lock can have two holders, and each job runs twice. {Cure}")]
    private static partial void TwoSets(ILogger logger, string own, string other, string name, string cure);
}
