using Azure.Data.Tables;
using Azure.Storage.Blobs;
using Orleans.Configuration;
using StackExchange.Redis;

namespace ChaosApplication;

/// <summary>Orleans' own providers of grain storage, with no setting but the two that the manual asks for.</summary>
internal static class Stores
{
    public const string Name = "coord";

    public static ISiloBuilder AddStore(this ISiloBuilder silo, string kind, string connection, bool deletes) =>
        kind switch
        {
            "postgres" => silo.AddAdoNetGrainStorage(Name, (AdoNetGrainStorageOptions store) =>
                (store.Invariant, store.ConnectionString, store.DeleteStateOnClear) = ("Npgsql", connection, deletes)),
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
}
