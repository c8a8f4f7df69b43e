using System.Data.Common;
using Npgsql;

namespace Orleans.Coord.SiloHost.Postgres;

/// <summary>
/// The PostgreSQL database that keeps the log, and where the silos find each other.
/// </summary>
internal static class Database
{
    /// <summary>The name under which Orleans knows PostgreSQL's driver.</summary>
    public const string Invariant = "Npgsql";

    // Each pod of a deployment may run init-db at the same moment, and IF NOT EXISTS does not survive that.
    private const string TakeTurn = "SELECT pg_advisory_xact_lock(hashtext('coord init-db'))";

    // The tables that Orleans' stock script makes. Ours have other names.
    private const string ForeignTables =
        "SELECT count(*) FROM information_schema.tables "
        + "WHERE table_schema = current_schema() AND table_name IN ('orleansmembershiptable', 'orleansstorage')";

    // Our own statements: with the stock ones, two writers may both create the same record.
    private const string Prepared =
        "SELECT count(*) FROM OrleansQuery WHERE QueryKey = 'MembershipReadAllKey' "
        + "OR (QueryKey = 'WriteToStorageKey' AND QueryText LIKE '%coord_record%')";

    // An older init-db wrote a statement that trusts synchronous_commit to stay on.
    private const string CommitsDurably =
        "SELECT QueryText LIKE '%synchronous_commit%' FROM OrleansQuery WHERE QueryKey = 'WriteToStorageKey'";

    private const string EmptyWrite = "UPDATE coord_silo SET cluster_id = cluster_id WHERE false";

    // Without this right, old blocks would fill the database, and nobody would notice.
    private const string EmptyDelete = "DELETE FROM coord_record WHERE false";

    private const string Forgetful =
        "SELECT min(name) FROM pg_settings WHERE name IN ('fsync', 'synchronous_commit') AND setting = 'off'";

    /// <summary>
    /// The connection string for the replicas' data. They run the same few statements all the time, and the database
    /// takes longer to plan them than to run them. What the operator has set stays.
    /// </summary>
    /// <remarks>
    /// After a time-out, the driver must not read the answer. If a commit waits for a standby and is cancelled,
    /// PostgreSQL reports success.
    /// </remarks>
    public static string ForReplicas(string connectionString) =>
        WithDefaults(connectionString, new() { MaxAutoPrepare = 16, NoResetOnClose = true, CancellationTimeout = -1 });

    /// <summary>
    /// The connection string for the table of silos. Its connections are renewed often, because after a failover they
    /// may lead to a standby.
    /// </summary>
    public static string ForClustering(string connectionString) =>
        WithDefaults(connectionString, new() { ConnectionLifetime = 30 });

    /// <summary>Drops all pooled connections if one has reached a standby. New ones may reach the primary.</summary>
    public static void LeaveStandby(Exception failure)
    {
        if (failure.GetBaseException() is DbException { SqlState: PostgresErrorCodes.ReadOnlySqlTransaction })
        {
            NpgsqlConnection.ClearAllPools();
        }
    }

    /// <summary>Identifies a database. It contains no password.</summary>
    /// <exception cref="StartupException">This is not a connection string.</exception>
    public static string NameOf(string connectionString)
    {
        try
        {
            var parts = new NpgsqlConnectionStringBuilder(connectionString);
            return $"{parts.Host}:{parts.Port}/{parts.Database ?? parts.Username}/{parts.SearchPath}";
        }
        catch (ArgumentException e)
        {
            throw Malformed(e);
        }
    }

    /// <summary>Creates what Orleans' clustering and grain storage need, or updates it. May be repeated.</summary>
    /// <param name="connectionString">The database.</param>
    /// <param name="clusterId">The cluster whose replicas move to an owner's log; null for none.</param>
    /// <returns>What has moved; null for nothing.</returns>
    /// <exception cref="StartupException">The database cannot be reached or used. The message says why.</exception>
    public static async Task<string?> InitializeAsync(string connectionString, string? clusterId = null)
    {
        try
        {
            await using NpgsqlDataSource source = NpgsqlDataSource.Create(connectionString);
            await using NpgsqlConnection connection = await source.OpenConnectionAsync();
            await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync();
            await using var turn = new NpgsqlCommand(TakeTurn, connection);
            await turn.ExecuteNonQueryAsync();
            await using var foreign = new NpgsqlCommand(ForeignTables, connection);
            if (await foreign.ExecuteScalarAsync() is > 0L)
            {
                throw new StartupException(
                    "The database contains the tables of another Orleans application. Use a separate database for the "
                    + "silos, or a separate schema (Search Path=...).");
            }

            foreach (string script in new[] { "clustering.sql", "storage.sql" })
            {
                await using NpgsqlCommand create = connection.CreateCommand();
                // The scripts are part of this program.
                create.CommandText = await ReadScriptAsync(script);
                await create.ExecuteNonQueryAsync();
            }

            string? moved = clusterId is null ? null : await ReplicaRows.MoveAsync(connection, clusterId);
            await transaction.CommitAsync();
            return moved;
        }
        catch (ArgumentException e)
        {
            throw Malformed(e);
        }
        catch (DbException e)
        {
            throw Cannot(e);
        }
    }

    /// <summary>Throws unless the database exists, has been initialized, and keeps what it confirms.</summary>
    /// <exception cref="StartupException">The message says what is missing, and what to do.</exception>
    public static async Task CheckAsync(string connectionString, string clusterId)
    {
        try
        {
            await using NpgsqlDataSource source = NpgsqlDataSource.Create(connectionString);
            await using NpgsqlCommand command = source.CreateCommand(Prepared);
            if (await command.ExecuteScalarAsync() is not 2L)
            {
                throw NotInitialized(null);
            }

            await using NpgsqlCommand write = source.CreateCommand(EmptyWrite);
            await write.ExecuteNonQueryAsync();
            await CheckForReplicasAsync(source);
            await ReplicaRows.RefuseAsync(source, clusterId);
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.UndefinedTable)
        {
            throw NotInitialized(e);
        }
        catch (ArgumentException e)
        {
            throw Malformed(e);
        }
        catch (DbException e)
        {
            throw Cannot(e);
        }
    }

    private static string WithDefaults(string connectionString, NpgsqlConnectionStringBuilder tuned)
    {
        var chosen = new NpgsqlConnectionStringBuilder(connectionString);
        foreach (string key in chosen.Keys)
        {
            tuned[key] = chosen[key];
        }

        return tuned.ConnectionString;
    }

    private static async Task CheckForReplicasAsync(NpgsqlDataSource source)
    {
        await using NpgsqlCommand durable = source.CreateCommand(CommitsDurably);
        if (await durable.ExecuteScalarAsync() is not true)
        {
            throw NotInitialized(null);
        }

        await using NpgsqlCommand delete = source.CreateCommand(EmptyDelete);
        await delete.ExecuteNonQueryAsync();
        await using NpgsqlCommand forgetful = source.CreateCommand(Forgetful);
        if (await forgetful.ExecuteScalarAsync() is string setting)
        {
            throw new StartupException(
                $"The database of Coord:Database has {setting} = off. If it crashes, the log loses acknowledged "
                + $"writes. Set {setting} = on, or use members with disks.");
        }
    }

    // Npgsql's message repeats what it takes for a keyword. In a URL, that includes the password.
    private static StartupException Malformed(ArgumentException cause) =>
        new("Setting Coord:Database is not a PostgreSQL connection string such as "
            + "Host=db;Database=coord;Username=coord;Password=WORD. "
            + (cause.Message.AsSpan().ContainsAny("@/") ? "A URL does not work." : cause.Message));

    private static StartupException NotInitialized(Exception? cause) =>
        new("The database of Coord:Database is not prepared for silos, or only for another version. Run ./coord "
            + "init-db once with the same settings.", cause!);

    private static StartupException Cannot(Exception cause) =>
        new($"The database of Coord:Database cannot be used: {cause.InnerException?.Message ?? cause.Message}", cause);

    private static async Task<string> ReadScriptAsync(string name)
    {
        await using Stream stream = typeof(Database).Assembly.GetManifestResourceStream(name)!;
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync();
    }
}
