using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Wal;
using Orleans.Storage;

namespace Orleans.Coord.SiloHost.Postgres;

/// <summary>PostgreSQL as the database of a cluster, through Orleans' ADO.NET providers.</summary>
/// <param name="settings">Checked settings that name a database.</param>
/// <param name="loggers">Learn what the silo waits for.</param>
internal sealed class PostgresCluster(CoordSettings settings, ILoggerFactory loggers) : IClusterDatabase
{
    private const string ProviderName = "coord";

    public string Name => Database.NameOf(settings.Database);

    public Task CheckAsync() => Database.CheckAsync(settings.Database, settings.IsInGrainStorage);

    public Task<bool> HasReplicaAsync() => Database.HasReplicaAsync(settings);

    public Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled) =>
        DatabaseWait.UntilItAnswersAsync(work, loggers.CreateLogger("Orleans.Coord.Storage"), cancelled);

    public void Configure(ISiloBuilder silo)
    {
        silo.UseAdoNetClustering(options =>
        {
            options.Invariant = Database.Invariant;
            options.ConnectionString = Database.ForClustering(settings.Database);
        });
        if (settings.IsInGrainStorage)
        {
            AddStorage(silo);
        }
    }

    /// <summary>Adds the grain storage for the replicas' data.</summary>
    public void AddStorage(ISiloBuilder silo) => silo.AddAdoNetGrainStorage(ProviderName, options =>
    {
        options.Invariant = Database.Invariant;
        options.DataSource = new ReplicaConnections(Database.ForReplicas(settings.Database));
        options.GrainStorageSerializer = new RecordSerializer();
        options.DeleteStateOnClear = true;
    });

    public IRecordStore RecordsOf(IServiceProvider silo, ReplicaId replica) =>
        new GrainRecordStore(silo.GetRequiredKeyedService<IGrainStorage>(ProviderName), replica);
}
