using Azure.Data.Tables;
using Azure.Storage.Blobs;
using Npgsql;
using Orleans.Configuration;
using StackExchange.Redis;

namespace ChaosApplication;

/// <summary>Orleans' own providers of grain storage, with their defaults. 0.4.0 needed <c>deletes</c>.</summary>
internal static class Stores
{
    public const string Name = "coord";

    public static ISiloBuilder AddStore(this ISiloBuilder silo, string kind, string connection, bool deletes) =>
        kind switch
        {
            "postgres" or "pgbouncer" => silo.AddAdoNetGrainStorage(Name, (AdoNetGrainStorageOptions store) =>
                (store.Invariant, store.ConnectionString, store.DeleteStateOnClear) = ("Npgsql", connection, deletes)),
            // Orleans reads this one from the section Orleans:GrainStorage.
            "configured" => silo,
            "mariadb" => silo.AddAdoNetGrainStorage(Name, (AdoNetGrainStorageOptions store) =>
                (store.Invariant, store.ConnectionString) = ("MySql.Data.MySqlConnector", connection)),
            "redis" => silo.AddRedisGrainStorage(Name, store =>
            {
                store.ConfigurationOptions = ConfigurationOptions.Parse(connection);
                store.DeleteStateOnClear = deletes;
            }),
            "tables" => silo.AddAzureTableGrainStorage(Name, (AzureTableStorageOptions store) =>
                (store.TableServiceClient, store.DeleteStateOnClear) = (new TableServiceClient(connection), deletes)),
            "blobs" => silo.AddAzureBlobGrainStorage(Name, (AzureBlobStorageOptions store) =>
                (store.BlobServiceClient, store.DeleteStateOnClear) = (new BlobServiceClient(connection), deletes)),
            _ => throw new ArgumentException($"There is no store '{kind}'.", nameof(kind)),
        };

    /// <summary>Slow queries of the application take all connections of the pool that it shares with the log.</summary>
    public static Task FillPoolAsync(string connection, int seconds) => Task.WhenAll(
        Enumerable.Range(0, new NpgsqlConnectionStringBuilder(connection).MaxPoolSize).Select(async _ =>
        {
            await using var pooled = new NpgsqlConnection(connection);
            await pooled.OpenAsync();
            await using var query = new NpgsqlCommand("SELECT pg_sleep($1)", pooled);
            query.Parameters.AddWithValue(seconds);
            await query.ExecuteNonQueryAsync();
        }));
}
