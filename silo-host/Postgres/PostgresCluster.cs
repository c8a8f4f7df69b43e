using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Wal;
using Orleans.Storage;

namespace Orleans.Coord.SiloHost.Postgres;

/// <summary>PostgreSQL as the database of a cluster, through Orleans' ADO.NET providers.</summary>
/// <param name="settings">Checked settings that name a database.</param>
/// <param name="loggers">Learn what the silo waits for.</param>
internal sealed class PostgresCluster(CoordSettings settings, ILoggerFactory loggers) : IClusterDatabase
{
    private const string ProviderName = "coord";

    // Only for a driver whose own time-outs are turned off.
    private static readonly TimeSpan _timeLimit = TimeSpan.FromMinutes(1);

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

    public IRecordStore RecordsOf(IServiceProvider silo, ReplicaId replica) => new GrainRecordStore(
        silo.GetRequiredKeyedService<IGrainStorage>(ProviderName), "coord-replica-record", $"{replica}", _timeLimit)
    {
        Run = RunAsync,
    };

    private static async Task RunAsync(Func<Task> call)
    {
        try
        {
            await ReplicaConnections.RunAsync(call);
        }
        catch (Exception e)
        {
            Database.LeaveStandby(e);
            throw;
        }
    }

    /// <summary>Stores records as they are.</summary>
    private sealed class RecordSerializer : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => new(((RecordState)(object)input!).Bytes);

        public T? Deserialize<T>(BinaryData input) => (T)(object)new RecordState { Bytes = input.ToArray() };
    }
}
