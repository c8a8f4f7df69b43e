using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Server.Owner;
using Orleans.Storage;

namespace Orleans.Coord.SiloHost.Postgres;

/// <summary>PostgreSQL as the store of the log and of the table of silos, through Orleans' providers.</summary>
/// <param name="settings">Checked settings that name a database.</param>
/// <param name="loggers">Learn what the silo waits for.</param>
internal sealed class PostgresCluster(CoordSettings settings, ILoggerFactory loggers) : IClusterDatabase
{
    private const string AdoNetName = "coord.adonet";

    public string Name => Database.NameOf(settings.Database);

    public Task CheckAsync() => Database.CheckAsync(settings.Database, settings.ClusterId);

    public Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled) =>
        DatabaseWait.UntilItAnswersAsync(work, loggers.CreateLogger("Orleans.Coord.Storage"), cancelled);

    public void Configure(ISiloBuilder silo)
    {
        silo.UseAdoNetClustering(options =>
        {
            options.Invariant = Database.Invariant;
            options.ConnectionString = Database.ForClustering(settings.Database);
        });
        AddStorage(silo);
    }

    /// <summary>Adds the grain storage for the log.</summary>
    public void AddStorage(ISiloBuilder silo)
    {
        silo.AddAdoNetGrainStorage(AdoNetName, options =>
        {
            options.Invariant = Database.Invariant;
            options.DataSource = new ReplicaConnections(Database.ForReplicas(settings.Database));
            options.GrainStorageSerializer = new RecordSerializer();
            options.DeleteStateOnClear = true;
        });
        silo.Services.AddKeyedSingleton<IGrainStorage>(
            IClusterDatabase.ProviderName,
            static (services, _) => new WatchedStorage(services.GetRequiredKeyedService<IGrainStorage>(AdoNetName)));
    }

    /// <summary>Orleans' provider, with an eye on PostgreSQL's standbys.</summary>
    private sealed class WatchedStorage(IGrainStorage adoNet) : IGrainStorage
    {
        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            RunAsync(() => adoNet.ReadStateAsync(stateName, grainId, grainState));

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            RunAsync(() => adoNet.WriteStateAsync(stateName, grainId, grainState));

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            RunAsync(() => adoNet.ClearStateAsync(stateName, grainId, grainState));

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
    }

    /// <summary>Stores records as they are.</summary>
    private sealed class RecordSerializer : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => new(((RecordState)(object)input!).Bytes);

        public T? Deserialize<T>(BinaryData input) => (T)(object)new RecordState { Bytes = input.ToArray() };
    }
}
