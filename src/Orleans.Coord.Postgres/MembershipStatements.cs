namespace Orleans.Coord.Postgres;

/// <summary>
/// The statements on the table of silos. Each is one command, so it happens as a whole or not at all. Their parameters
/// and columns have the names that Orleans' ADO.NET clustering expects, because <c>coord init-db</c> stores them for
/// Orleans clients. The column <c>alive</c> has the database's time, so that no two clocks are compared.
/// </summary>
internal static class MembershipStatements
{
    public const string InsertCluster = """
        WITH made AS (INSERT INTO coord_cluster (cluster_id) VALUES (@DeploymentId) ON CONFLICT DO NOTHING RETURNING 1)
        SELECT count(*)::int FROM made
        """;

    // The version's row is locked by its update: of two writers who read the same version, the second finds it changed.
    public const string Insert = $"""
        WITH bumped AS ({Bump} AND NOT EXISTS (SELECT 1 FROM coord_silo s WHERE {OfSilo}) RETURNING 1),
        made AS (
            INSERT INTO coord_silo (
                cluster_id, address, port, generation, name, host, status, gateway_port, started, alive)
            SELECT @DeploymentId, @Address, @Port, @Generation, @SiloName, @HostName, @Status, @ProxyPort, @StartTime,
                now()
            FROM bumped
            RETURNING 1)
        SELECT count(*)::int FROM made
        """;

    public const string Update = $"""
        WITH bumped AS ({Bump} AND EXISTS (SELECT 1 FROM coord_silo s WHERE {OfSilo}) RETURNING 1),
        changed AS (
            UPDATE coord_silo s SET status = @Status, suspects = @SuspectTimes
            FROM bumped WHERE {OfSilo}
            RETURNING 1)
        SELECT count(*)::int FROM changed
        """;

    public const string UpdateAlive = $"UPDATE coord_silo s SET alive = now() WHERE {OfSilo}";

    // Status 6 is dead.
    public const string Renew =
        $"UPDATE coord_silo s SET alive = now(), name = @SiloName WHERE {OfSilo} AND status <> 6 RETURNING 1";

    // A cluster without such a silo still yields its version.
    public const string ReadRow = $"{Rows} ON {OfSilo} WHERE c.cluster_id = @DeploymentId";

    public const string ReadAll = $"{Rows} ON s.cluster_id = c.cluster_id WHERE c.cluster_id = @DeploymentId";

    public const string DeleteCluster = """
        WITH silos AS (DELETE FROM coord_silo WHERE cluster_id = @DeploymentId)
        DELETE FROM coord_cluster WHERE cluster_id = @DeploymentId
        """;

    public const string Delete = $"""
        WITH gone AS (DELETE FROM coord_silo s WHERE {OfSilo})
        UPDATE coord_cluster SET version = version + 1 WHERE cluster_id = @DeploymentId
        """;

    // Status 3 is active.
    public const string DeleteDefunct =
        "DELETE FROM coord_silo WHERE cluster_id = @DeploymentId AND alive < @IAmAliveTime AND status <> 3";

    private const string OfSilo =
        "s.cluster_id = @DeploymentId AND s.address = @Address AND s.port = @Port AND s.generation = @Generation";

    private const string Bump =
        "UPDATE coord_cluster SET version = version + 1 WHERE cluster_id = @DeploymentId AND version = @Version";

    private const string Rows = """
        SELECT c.cluster_id AS DeploymentId, s.address AS Address, s.port AS Port, s.generation AS Generation,
            s.name AS SiloName, s.host AS HostName, s.status AS Status, s.gateway_port AS ProxyPort,
            s.suspects AS SuspectTimes, s.started AS StartTime, s.alive AS IAmAliveTime, c.version AS Version,
            now() AS Now
        FROM coord_cluster c LEFT JOIN coord_silo s
        """;
}
