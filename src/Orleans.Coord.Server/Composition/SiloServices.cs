using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Grid;

namespace Orleans.Coord.Server.Composition;

/// <summary>What a silo with a replica adds to Orleans, be it its own or an application's.</summary>
internal static partial class SiloServices
{
    /// <summary>Adds the grains, the grid and the membership. They need a <see cref="SiloOrleans"/>.</summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="description">What the silo is; its id need not be settled.</param>
    /// <param name="replicas">Where the grains find the replica.</param>
    /// <param name="loggersOf">Finds the silo's loggers.</param>
    public static void Add(
        ISiloBuilder silo, SiloDescription description, LocalReplicas replicas,
        Func<IServiceProvider, ILoggerFactory> loggersOf)
    {
        silo.AddGrainsOnly(replicas, description.Homes);
        replicas.KeepsSiloName = !description.NamesSilo;
        if (description.NamesSilo)
        {
            silo.NameAfter(replicas);
        }

        if (description.Bootstrap is { } bootstrap)
        {
            AddMembership(silo, bootstrap.Clustering, description.Settings);
        }
        else if (description.NamesSilo)
        {
            WhileActive(silo, (services, stop) =>
                replicas.KeepsSiloName ? MemberIds.LearnAsync(services, withLinks: true, stop) : Task.CompletedTask);
        }

        if (description.HasOwnTable)
        {
            LivenessTable.Use(silo.Services, loggersOf);
        }

        if (description.CarriesNamespaces)
        {
            silo.Services.AddSingleton(description.Security);
            silo.Services.AddSingleton(description.Environment with { IsEmbedded = true, HasGateway = true });
            GridSilo.AddTo(silo.Services, loggersOf);
            WhileActive(silo, static (services, stop) => services.GetRequiredService<GridSilo>().RunAsync(stop));
        }
        else if (description.IsInMemory)
        {
            WhileActive(silo, static (services, stop) =>
                GridRefusals.RunAsync(services.GetRequiredService<SiloOrleans>(), stop));
        }
    }

    /// <summary>What a silo without a replica adds. It judges the other silos as a member does.</summary>
    public static void AddFurther(ISiloBuilder silo, RootGroupClustering clustering, CoordSettings settings)
    {
        AddMembership(silo, clustering, settings);
        LivenessTable.Use(silo.Services, static services => services.GetRequiredService<ILoggerFactory>());
    }

    private static void AddMembership(ISiloBuilder silo, RootGroupClustering clustering, CoordSettings settings)
    {
        clustering.AddMembership(silo, settings);
        WhileActive(silo, static (services, stop) => MemberIds.LearnAsync(services, withLinks: false, stop));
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
