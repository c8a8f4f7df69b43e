using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Grid;
using Orleans.Coord.Server.Owner;
using Orleans.Coord.Server.Sessions;

namespace Orleans.Coord.Server.Composition;

/// <summary>What a silo adds to Orleans, be it its own or an application's.</summary>
internal static partial class SiloServices
{
    /// <summary>Adds the grains, and the grid or the store. They need a <see cref="SiloOrleans"/>.</summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="description">What the silo is; its id need not be settled.</param>
    /// <param name="replicas">Where the grains find the replica.</param>
    /// <param name="loggersOf">Finds the silo's loggers.</param>
    public static void Add(
        ISiloBuilder silo, SiloDescription description, LocalReplicas replicas,
        Func<IServiceProvider, ILoggerFactory> loggersOf)
    {
        silo.AddCoordGrains(replicas);
        silo.Services.AddSingleton<IOwnSilo, OwnSilo>();
        StartStep.Add(silo, ServiceLifecycleStage.First, static (all, _) => GrainConnection.Introduce(all));
        if (description.GrainStorage is { } store)
        {
            StoreServices.Add(silo, store, description.Settings, loggersOf);
            return;
        }

        description.Bootstrap!.Clustering.Prefer(replicas);
        AddCluster(silo, description.Bootstrap.Clustering, description.HasTableInTree, loggersOf);
        silo.Services.AddSingleton(description.Environment with { IsEmbedded = true, HasGateway = true });
        GridSilo.AddTo(silo.Services, loggersOf);
        WhileActive(silo, static (services, stop) => services.GetRequiredService<GridSilo>().RunAsync(stop));
    }

    /// <summary>What each silo of a cluster with disks needs, also a further one without a replica.</summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="clustering">Reaches the members.</param>
    /// <param name="hasTableInTree">Whether the members keep Orleans' table of silos.</param>
    /// <param name="loggersOf">Finds the silo's loggers.</param>
    public static void AddCluster(
        ISiloBuilder silo, RootGroupClustering clustering, bool hasTableInTree,
        Func<IServiceProvider, ILoggerFactory> loggersOf)
    {
        clustering.ProtectPorts(silo);
        if (hasTableInTree)
        {
            clustering.AddMembership(silo);
            LivenessTable.Use(silo.Services, loggersOf);
        }

        WhileActive(silo, MemberIds.LearnAsync);
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            static services => new SessionsEnd(services.GetService<CarriedSessions>()));
    }

    private static void WhileActive(ISiloBuilder silo, Func<IServiceProvider, CancellationToken, Task> run) =>
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            services => new ActiveTask(async stop =>
            {
                try
                {
                    await run(services, stop);
                }
                catch (Exception e) when (!stop.IsCancellationRequested)
                {
                    Failed(services.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Coord.Silo"), e);
                }
            }));

    [LoggerMessage(
        464, LogLevel.Error,
        "A background task of this silo has ended, so it may miss changes of members or namespaces. Restart the silo, "
        + "and please report it with the exception")]
    private static partial void Failed(ILogger logger, Exception e);

    // The program has no sessions of an application.
    private sealed class SessionsEnd(CarriedSessions? sessions) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle observer) => sessions?.EndWith(observer);
    }

    // Its stage stops first, while grain calls still work, so that leaders can hand over.
    private sealed class ActiveTask(Func<CancellationToken, Task> run)
        : ILifecycleParticipant<ISiloLifecycle>, IDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private Task _running = Task.CompletedTask;

        public void Participate(ISiloLifecycle observer) => observer.Subscribe(
            "Orleans.Coord.Silo", ServiceLifecycleStage.Active,
            _ =>
            {
                _running = Task.Run(() => run(_stop.Token), CancellationToken.None);
                return Task.CompletedTask;
            },
            async _ =>
            {
                await _stop.CancelAsync();
                await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            });

        // Orleans skips its stages if it gives up on a stop. Data and ports must be released all the same.
        public void Dispose() => _stop.Cancel();
    }
}
