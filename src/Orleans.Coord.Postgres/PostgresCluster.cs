using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Server.Owner;
using Orleans.Storage;

namespace Orleans.Coord.Postgres;

/// <summary>PostgreSQL as the program's store of the log and of the table of silos.</summary>
/// <param name="settings">Checked settings that name a database.</param>
/// <param name="loggers">Learn what the silo waits for.</param>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "It lasts as the process does.")]
internal sealed class PostgresCluster(CoordSettings settings, ILoggerFactory loggers) : IClusterDatabase
{
    private readonly Database _database = Open(settings);

    public string Name => _database.Name;

    /// <summary>The database of the settings.</summary>
    /// <exception cref="StartupException">The setting is not a connection string.</exception>
    public static Database Open(CoordSettings settings) => new(settings.Database, "Setting Coord:Database");

    public Task CheckAsync() => _database.StartAsync(async connection =>
    {
        if (!await Tables.ExistAsync(connection))
        {
            throw new StartupException(
                "The database of Coord:Database is not prepared for silos. Run ./coord init-db once with the same "
                + "settings.");
        }

        await Tables.CheckAsync(connection, settings.ClusterId, settings.TemporaryData);
        return true;
    });

    public Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled) =>
        DatabaseWait.UntilItAnswersAsync(work, loggers.CreateLogger("Orleans.Coord.Storage"), cancelled);

    public void Configure(ISiloBuilder silo) => silo.Services
        .AddSingleton<IMembershipTable>(new MembershipTable(_database, settings.ClusterId))
        .AddKeyedSingleton<IGrainStorage>(
            IClusterDatabase.ProviderName, new RecordTable(_database, settings.ClusterId));
}
