using System.Data.Common;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;
using Orleans.Configuration;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Server.Owner;
using Orleans.Storage;

namespace Orleans.Coord.Postgres;

/// <summary>
/// PostgreSQL as the store of the log and of the table of silos, for the program and for an application. It outlives
/// the silos of its process, and prepares the start of each.
/// </summary>
internal sealed class PostgresCluster : IClusterDatabase, IDisposable
{
    private readonly Database _database;
    private readonly ReplicaPlan _plan;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly MembershipTable _table;
    private readonly Neighbours _neighbours;
    private volatile SiloLabel _label;
    private volatile RowKeeper? _keeper;
    private volatile StoredKey? _storedKey;

    /// <param name="database">It is disposed with this object.</param>
    /// <param name="plan">This process's silo.</param>
    /// <param name="loggers">Learn what the silo waits for.</param>
    public PostgresCluster(Database database, ReplicaPlan plan, ILoggerFactory loggers)
    {
        (_database, _plan, _loggers, _logger) = (database, plan, loggers, loggers.CreateLogger("Orleans.Coord.Silo"));
        _table = new MembershipTable(database, plan.Name);
        _neighbours = new Neighbours(_table, plan, _logger);
        _label = new SiloLabel(ProcessMark.Own, plan.GivesWay);
    }

    public string Name => _database.Name;

    /// <summary>The program's, for checked settings that name a database.</summary>
    /// <exception cref="StartupException">The setting is not a connection string.</exception>
    public static PostgresCluster Of(CoordSettings settings, ILoggerFactory loggers) =>
        new(Open(settings), ReplicaPlan.Of(settings), loggers);

    /// <summary>The database of the settings.</summary>
    /// <exception cref="StartupException">The setting is not a connection string.</exception>
    public static Database Open(CoordSettings settings) => new(settings.Database, "Setting Coord:Database");

    public async Task PrepareAsync(CancellationToken cancelled)
    {
        _storedKey = await _database.StartAsync(PrepareTablesAsync);
        try
        {
            await _neighbours.MakeRoomAsync(cancelled);
        }
        catch (DbException e)
        {
            throw _database.Unusable(e);
        }
    }

    public Task<bool> IsFreeAsync(SiloAddress silo, CancellationToken cancelled) =>
        _neighbours.IsFreeAsync(silo, cancelled);

    // A build that needs a lock must fail, and not hang.
    public Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled) => GuestServices.IsInspected
        ? work()
        : DatabaseWait.UntilItAnswersAsync(work, _loggers.CreateLogger("Orleans.Coord.Storage"), cancelled);

    public void Configure(ISiloBuilder silo)
    {
        silo.Configure<SiloOptions>(options => options.SiloName = (_label with { Session = 0 }).ToString())
            .Configure<ClusterMembershipOptions>(static membership =>
                membership.TableRefreshTimeout = membership.IAmAliveTablePublishTimeout = SiloRow.Period);
        silo.Services.AddSingleton<IMembershipTable>(_table)
            .AddKeyedSingleton<IGrainStorage>(IClusterDatabase.ProviderName, new RecordTable(_database, _plan.Name))
            .AddSingleton(NewKeeper)
            .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static all => all.GetRequiredService<RowKeeper>())
            .AddSingleton<SparesSilo>(static all => all.GetRequiredService<RowKeeper>().Spares);

        silo.Services.AddSingleton(new StoreRules
        {
            WritesPerPlace = RecordTable.WritesPerRow,
            GoesOnAfterLoss = _plan.GoesOnAfterLoss,
            WayBack = _plan.WayBack,
            AfterWayBack = () => _storedKey?.ChangeIfDueAsync() ?? Task.CompletedTask,
        });

        // Nothing here is placed by load, and each message through the database costs it some transactions.
        silo.Configure<DeploymentLoadPublisherOptions>(
            static load => load.DeploymentLoadPublisherRefreshTime = TimeSpan.FromMinutes(5));

        // Orleans runs these when it opens the port. The key has been read by then.
        OrleansConnections.Add(silo.Services, OrleansLink.FromSilos, port => WithKey(port)?.Accept(port));
        OrleansConnections.Add(silo.Services, OrleansLink.ToSilos, connection => WithKey(connection)?.Dial(connection));
        SiloTunnels.Add(
            silo.Services, _database, _plan.Name,
            (all, connection) => (WithKey(connection) ?? all.GetService<OrleansTls>())?.Dial(connection), _logger);
    }

    public Task<DateTimeOffset> ReadClockAsync() => _database.RunAsync(static async connection => new DateTimeOffset(
        ((DateTime)(await Database.AskAsync(connection, "SELECT clock_timestamp()"))!).ToUniversalTime()));

    public void NoteSession(long sessionId)
    {
        _label = _label with { Session = sessionId };
        if (_keeper is { } keeper)
        {
            // If this fails, the next round writes it.
            Task.Run(keeper.RenewAsync).Ignore();
        }
    }

    public long[] TakeLeftSessions() => [.. _neighbours.TakeLeftSessions()];

    public void Dispose() => _database.Dispose();

    private RowKeeper NewKeeper(IServiceProvider silo) => _keeper = new RowKeeper(
        silo.GetRequiredService<ILocalSiloDetails>().SiloAddress, _table, _neighbours,
        silo.GetRequiredService<OrleansEnd>(), _logger)
    {
        Label = () => _label,
        Renewed = () => _storedKey?.KeepFresh(),
    };

    // Returns null if the port has no key, or if the program's settings protect it.
    private OrleansTls? WithKey(IConnectionBuilder connections) =>
        _plan.Key is { } given ? new(given.Certificates) : _storedKey?.ReadFirst(connections);

    // Returns the key for the port, if that comes from the database.
    private async Task<StoredKey?> PrepareTablesAsync(NpgsqlConnection connection)
    {
        await using NpgsqlTransaction turn = await Tables.TakeTurnAsync(connection);
        if (!_plan.IsProgram)
        {
            await Schemas.RefuseSecondAsync(connection, _plan.Name, _logger);
            await Tables.CreateAsync(connection, _logger);
        }
        else if (!await Tables.ExistAsync(connection))
        {
            // That command also stores the statements with which Orleans clients find the silos.
            throw new StartupException(
                "The database of Coord:Database is not prepared for silos. Run ./coord init-db once with the same "
                + "settings.");
        }

        await Tables.CheckAsync(connection, _plan.Name, _plan.IsTemporary);
        await Tables.EnterAsync(connection, _plan.Name, _plan.IsNameChosen);
        StoredKey? key = _plan is { NeedsKey: true, Key: null }
            ? await StoredKey.OpenAsync(_database, connection, _plan.Name)
            : null;
        await turn.CommitAsync();

        // This connection may be older than the tables.
        await RecordTable.PrepareAsync(connection);
        return key;
    }
}
