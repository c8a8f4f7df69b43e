using Npgsql;
using Orleans.Coord.Postgres;

namespace Orleans.Coord.SiloHost.InitDb;

/// <summary>
/// The table <c>OrleansQuery</c>, in which an Orleans client with <c>UseAdoNetClustering</c> looks up how to find the
/// silos. The silos themselves do not need it.
/// </summary>
internal static class OrleansQueries
{
    private const string Create = "CREATE TABLE IF NOT EXISTS OrleansQuery "
        + "(QueryKey varchar(64) PRIMARY KEY, QueryText varchar(8000) NOT NULL)";

    // Statements that are there stay. Those of an earlier release do the same.
    private const string Insert =
        "INSERT INTO OrleansQuery (QueryKey, QueryText) VALUES ($1, $2) ON CONFLICT DO NOTHING";

    // Orleans refuses a table that lacks one of these, although a client uses only the first.
    private static readonly (string Key, string Text)[] _statements =
    [
        ("GatewaysQueryKey", "SELECT address AS Address, gateway_port AS ProxyPort, generation AS Generation "
            + "FROM coord_silo WHERE cluster_id = @DeploymentId AND status = @Status AND gateway_port > 0"),
        ("InsertMembershipVersionKey", MembershipStatements.InsertCluster),
        ("InsertMembershipKey", MembershipStatements.Insert),
        ("UpdateMembershipKey", MembershipStatements.Update),
        ("UpdateIAmAlivetimeKey", MembershipStatements.UpdateAlive),
        ("MembershipReadRowKey", MembershipStatements.ReadRow),
        ("MembershipReadAllKey", MembershipStatements.ReadAll),
        ("DeleteMembershipTableEntriesKey", MembershipStatements.DeleteCluster),
        ("CleanupDefunctSiloEntriesKey", MembershipStatements.DeleteDefunct),
    ];

    /// <summary>Stores the statements, in the caller's turn.</summary>
    /// <exception cref="StartupException">Orleans clients would find another application's silos.</exception>
    public static async Task StoreAsync(NpgsqlConnection connection)
    {
        const string Foreign = "SELECT count(*) FROM information_schema.tables "
            + "WHERE table_schema = current_schema() AND table_name IN ('orleansmembershiptable', 'orleansstorage')";
        if (await Database.AskAsync(connection, Foreign) is > 0L)
        {
            throw new StartupException(
                "The database contains the tables of another Orleans application. Use a separate database for the "
                + "silos, or a separate schema (Search Path=...).");
        }

        await Database.AskAsync(connection, Create);
        foreach ((string key, string text) in _statements)
        {
            await Database.AskAsync(connection, Insert, key, text);
        }
    }
}
