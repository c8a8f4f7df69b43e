using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Server.Clustered;

/// <summary>Something that runs once in a stage of an application's silo, while that starts.</summary>
/// <remarks>
/// A step that may refuse the start, or wait for long, belongs before the stage <c>RuntimeServices</c>. Orleans never
/// stops a silo that has failed between that stage and <c>Active</c>. Once the host is disposed, the grain directory of
/// such a silo keeps two processors busy for the rest of the process's life.
/// </remarks>
internal sealed class StartStep(int stage, Func<CancellationToken, Task> run) : ILifecycleParticipant<ISiloLifecycle>
{
    public static void Add(ISiloBuilder silo, int stage, Func<IServiceProvider, ILogger, Task> run) =>
        Add(silo, stage, (services, logger, _) => run(services, logger));

    public static void Add(
        ISiloBuilder silo, int stage, Func<IServiceProvider, ILogger, CancellationToken, Task> run) =>
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services => new StartStep(
            stage,
            cancelled => run(
                services, services.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Coord.Silo"),
                cancelled)));

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe("Orleans.Coord.Silo", stage, cancelled => Task.Run(() => run(cancelled), cancelled));
}
