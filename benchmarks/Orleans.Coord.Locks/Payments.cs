using System.Data.Common;
using Medallion.Threading.Postgres;
using Npgsql;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Locks;

/// <summary>
/// Locks under which the caller pays: it reads a balance, writes it, and commits. Taking such a lock includes the
/// payment. The lock's name is the account's.
/// </summary>
internal sealed class Payments(NpgsqlDataSource database)
{
    private const string Tables = """
        CREATE TABLE IF NOT EXISTS account (name text PRIMARY KEY, balance bigint NOT NULL DEFAULT 0);
        INSERT INTO account SELECT 'own' || n FROM generate_series(0, 63) AS n UNION SELECT 'race'
        ON CONFLICT DO NOTHING
        """;

    public static async Task<Contender> OpenAsync(string kind, string address)
    {
        // The rest of the server's 100 connections is for the locks.
        var database = NpgsqlDataSource.Create($"{address};Maximum Pool Size=24");
        await using NpgsqlCommand create = database.CreateCommand(Tables);
        await create.ExecuteNonQueryAsync().ConfigureAwait(false);
        var payments = new Payments(database);
        if (kind is "pay-fenced" or "pay-unfenced")
        {
            CoordDataSource coord = await Locks.StartReplicaAsync(address).ConfigureAwait(false);
            return name => payments.UnderOurs(coord.CreateLock("/" + name), name, isFenced: kind == "pay-fenced");
        }

        return kind switch
        {
            "pay-advisory" => name => payments.UnderAdvisory(address, name),
            "pay-transaction" => payments.UnderTransactionsOwn,
            _ => throw new ArgumentException($"There is no payment '{kind}'", nameof(kind)),
        };
    }

    private static PostgresAdvisoryLockKey KeyOf(string name) => new(name, allowHashing: true);

    private Acquire UnderOurs(CoordLock mutex, string name, bool isFenced) => async () =>
    {
        CoordHandle held = await mutex.AcquireAsync().ConfigureAwait(false);
        await PayAsync(name, isFenced ? connection => held.BeginTransactionAsync(connection) : BeginAsync)
            .ConfigureAwait(false);
        return held;
    };

    private Acquire UnderAdvisory(string address, string name)
    {
        var mutex = new PostgresDistributedLock(KeyOf(name), address);
        return async () =>
        {
            IAsyncDisposable held = await mutex.AcquireAsync().ConfigureAwait(false);
            await PayAsync(name, BeginAsync).ConfigureAwait(false);
            return held;
        };
    }

    // This lock ends with the commit, so there is nothing left to release.
    private Acquire UnderTransactionsOwn(string name) => async () =>
    {
        await PayAsync(name, async connection =>
        {
            DbTransaction transaction = await BeginAsync(connection).ConfigureAwait(false);
            await PostgresDistributedLock.AcquireWithTransactionAsync(KeyOf(name), transaction).ConfigureAwait(false);
            return transaction;
        }).ConfigureAwait(false);
        return Stream.Null;
    };

    private static Task<DbTransaction> BeginAsync(DbConnection connection) =>
        connection.BeginTransactionAsync().AsTask();

    private async Task PayAsync(string name, Func<DbConnection, Task<DbTransaction>> begin)
    {
        await using NpgsqlConnection connection = await database.OpenConnectionAsync().ConfigureAwait(false);
        await using DbTransaction transaction = await begin(connection).ConfigureAwait(false);
        await using var read = new NpgsqlCommand("SELECT balance FROM account WHERE name = $1", connection);
        read.Parameters.AddWithValue(name);
        long balance = (long)(await read.ExecuteScalarAsync().ConfigureAwait(false))!;

        await using var write =
            new NpgsqlCommand("UPDATE account SET balance = $2 + 1 WHERE name = $1 AND balance = $2", connection);
        write.Parameters.AddWithValue(name);
        write.Parameters.AddWithValue(balance);
        if (await write.ExecuteNonQueryAsync().ConfigureAwait(false) != 1)
        {
            throw new InvalidOperationException($"Two have paid from {name} at a time");
        }

        await transaction.CommitAsync().ConfigureAwait(false);
    }
}
