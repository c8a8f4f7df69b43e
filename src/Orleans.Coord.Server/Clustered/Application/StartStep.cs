using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Server.Clustered;

/// <summary>Something that runs once in a stage of an application's silo, while that starts.</summary>
internal sealed class StartStep(int stage, Func<Task> run) : ILifecycleParticipant<ISiloLifecycle>
{
    public static void Add(ISiloBuilder silo, int stage, Func<IServiceProvider, ILogger, Task> run) =>
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services => new StartStep(
            stage,
            () => run(services, services.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Coord.Silo"))));

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe("Orleans.Coord.Silo", stage, cancelled => Task.Run(run, cancelled));
}
