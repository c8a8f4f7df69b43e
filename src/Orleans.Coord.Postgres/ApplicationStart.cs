using System.Data.Common;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Npgsql;
using Orleans.Configuration;
using Orleans.Coord.Server;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Prepares the database before any of the host's services starts. So a refusal leaves nothing of Orleans running.
/// </summary>
internal sealed partial class ApplicationStart(
    Database database, ReplicaPlan plan, Reachability reachability, IServiceProvider services, ILoggerFactory loggers)
    : IHostedLifecycleService
{
    private readonly ILogger _logger = loggers.CreateLogger("Orleans.Coord.Storage");

    // .NET takes long to compile Npgsql's first query. The host makes its silo right after this object, which takes as
    // long, so the two run side by side. The query changes nothing, and PrepareAsync meets and reports the same errors.
    private readonly Task _firstQuery = Task.Run(async () =>
        await ((Task)database.RunAsync(Tables.ExistAsync)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing));
    private EnsembleKey? _key = plan.Key;

    /// <summary>Protects the port for the other replicas; null if it needs no key.</summary>
    public OrleansTls? Tls => !plan.NeedsKey ? null
        : new((_key ?? throw new InvalidOperationException("The key has not been read yet.")).Certificates);

    public static StartupException OwnClustering() => new(
        "AddCoordPostgres brings its own Orleans cluster, but this application has one already, or sets its ids. Call "
        + "AddCoordPostgres only once. With your own Orleans, call AddCoord instead: see docs/GRAIN-STORAGE.md.");

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        try
        {
            ClusterOptions ids = services.GetRequiredService<IOptions<ClusterOptions>>().Value;
            if (services.GetRequiredService<IMembershipTable>() is not LivenessTable table
                || (ids.ClusterId, ids.ServiceId) != (plan.Name, plan.Name))
            {
                throw OwnClustering();
            }

            // The first query's connection is then the pool's only one, and PrepareAsync plans the commit on it.
            await _firstQuery.WaitAsync(cancellationToken);
            await DatabaseWait.UntilItAnswersAsync(
                () => PrepareAsync(table, cancellationToken).WaitAsync(cancellationToken), _logger, cancellationToken);
        }
        catch (StartupException e)
        {
            throw new CoordServerException(e.Message, e.InnerException ?? e);
        }

        Starts(_logger, plan.Name, database.Name, plan.Endpoint.ToString());
        reachability.Start();
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task PrepareAsync(LivenessTable table, CancellationToken cancelled)
    {
        _key = await database.StartAsync(async connection =>
        {
            await using NpgsqlTransaction turn = await Tables.TakeTurnAsync(connection);
            await Tables.CreateAsync(connection);
            await Tables.CheckAsync(connection, plan.Name, plan.IsTemporary);
            await Tables.EnterAsync(connection, plan.Name, plan.IsNameChosen);
            EnsembleKey? key = plan is { NeedsKey: true, Key: null }
                ? EnsembleKey.Parse(await Tables.KeyAsync(connection, plan.Name))
                : plan.Key;
            await turn.CommitAsync();

            // This connection may be older than the tables.
            await RecordTable.PrepareAsync(connection);
            return key;
        });
        try
        {
            // A debugger kills its program, and the next start has another port.
            await table.DeclareEndedAsync(cancelled);
            await reachability.RefuseOtherLoopbacksAsync(cancelled);
        }
        catch (DbException e)
        {
            throw database.Unusable(e);
        }
    }

    [LoggerMessage(
        1300, LogLevel.Information,
        "The replicas of {Name} keep their data in the database {Database}. The others reach this one at {Endpoint}")]
    private static partial void Starts(ILogger logger, string name, string database, string endpoint);
}
