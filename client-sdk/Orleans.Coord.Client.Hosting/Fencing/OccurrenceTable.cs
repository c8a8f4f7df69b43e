using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// The table in the application's database that says which occurrence each job or key has committed last. One row is
/// enough, because a job never returns to an occurrence once it has begun another.
/// </summary>
internal static class OccurrenceTable
{
    private const string Script = """
        CREATE TABLE IF NOT EXISTS coord_job (
            id text PRIMARY KEY,
            job text NOT NULL,
            key text NOT NULL,
            occurrence text NOT NULL,
            committed timestamptz NOT NULL
        )
        """;

    // Occurrences have no order, because an operator can ask for one at any time. The id of such an occurrence ends
    // with a slash and its request. A host of 0.6.0 drops that end when it writes the job's state, which $5 allows for.
    private const string Record = """
        INSERT INTO coord_job (id, job, key, occurrence, committed) VALUES ($1, $2, $3, $4, now())
        ON CONFLICT (id) DO UPDATE SET occurrence = $4, committed = now()
        WHERE coord_job.occurrence <> $4 AND NOT ($5::boolean AND starts_with(coord_job.occurrence, $4 || '/'))
        """;

    private const string UndefinedTable = "42P01";
    private const string NoSchema = "3F000";

    // IF NOT EXISTS fails with one of these if another connection has created the table at the same moment.
    private static readonly string[] CreatedMeanwhile = ["23505", "42P07", "42710"];

    /// <summary>Begins a fenced transaction that records the occurrence. Null if it is recorded already.</summary>
    public static async Task<DbTransaction?> TryRecordAsync(
        CoordJobRun run, HeldZnode held, DbConnection connection, FencedTransactionOptions? options,
        CancellationToken cancellationToken)
    {
        string[] row = await RowOfAsync(run, held, cancellationToken).ConfigureAwait(false);
        try
        {
            try
            {
                return await TryOnceAsync().ConfigureAwait(false);
            }
            catch (DbException e) when (e.SqlState == UndefinedTable)
            {
                await CreateAsync(connection, cancellationToken).ConfigureAwait(false);
                return await TryOnceAsync().ConfigureAwait(false);
            }
        }
        catch (DbException e) when (e.SqlState is PostgresLocks.InsufficientPrivilege or NoSchema)
        {
            using DbCommand ask = connection.CreateCommand();
            ask.CommandText = "SELECT quote_ident(current_user)";
            object? account = await ask.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false);
            throw new InvalidOperationException(
                "This account may not create or write the table coord_job. Have the owner of the database "
                + $"{connection.Database} run this script:\n\n{Script};\n"
                + $"GRANT SELECT, INSERT, UPDATE ON coord_job TO {account};\n", e);
        }

        async Task<DbTransaction?> TryOnceAsync()
        {
            DbTransaction transaction =
                await run.BeginTransactionAsync(connection, options, cancellationToken).ConfigureAwait(false);
            bool isNew = false;
            try
            {
                isNew = await PostgresLocks.RunAsync(connection, Record, row, cancellationToken).ConfigureAwait(false)
                    == 1;
                return isNew ? transaction : null;
            }
            finally
            {
                if (!isNew)
                {
                    await transaction.DisposeAsync().ConfigureAwait(false);
                }
            }
        }
    }

    // Two applications or tenants in one database may have jobs with the same name and schedule. With one row, each
    // would skip what the other has done. So the id also has the creation of the job's znode, which backups keep. It
    // must stay the same in every release.
    private static async Task<string[]> RowOfAsync(CoordJobRun run, HeldZnode held, CancellationToken cancellationToken)
    {
        var client = (CoordClient)held.Client;
        try
        {
            TreeIdentity tree = await TreeIdentity.OfAsync(client, cancellationToken).ConfigureAwait(false);
            Stat created = (await client.ReadAsync(run.JobPath, cancellationToken).ConfigureAwait(false))?.Stat
                ?? throw new NotHeldException(run.JobPath);
            string job = client.Root.ToServer(run.JobPath);
            string key = run.Key is null ? "" : ZnodeName.Escaped(run.Key);
            string id = string.Create(
                CultureInfo.InvariantCulture, $"{tree.Namespace}\n{created.Czxid}\n{created.Ctime}\n{job}\n{key}");
            string hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(id)));
            bool repeatsRequest = run is { Attempt: > 1, RequestedBy: not null };
            return [hash, job, key, run.OccurrenceId, repeatsRequest ? "true" : "false"];
        }
        catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
        {
            throw new NotHeldException(run.JobPath, e);
        }
    }

    private static async Task CreateAsync(DbConnection connection, CancellationToken cancellationToken)
    {
        try
        {
            await PostgresLocks.RunAsync(connection, Script, [], cancellationToken).ConfigureAwait(false);
        }
        catch (DbException e) when (CreatedMeanwhile.Contains(e.SqlState))
        {
            // The table is there now.
        }
    }
}
