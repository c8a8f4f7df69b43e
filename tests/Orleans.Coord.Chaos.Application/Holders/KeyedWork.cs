using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace ChaosApplication;

/// <summary>
/// Singletons and jobs by key. Lasting keys should always have a holder. Passing keys are added and removed all the
/// time, by every host. A key is also its name at the witness.
/// </summary>
public static class KeyedWork
{
    public const string Name = "tenants";

    public const int Keys = 3;

    public static Task ChangeSingletonsAsync(IServiceProvider services, CancellationToken stopping)
    {
        var keys = services.GetRequiredService<CoordSingletonKeys>();
        return ChangeAsync(
            "singleton", key => keys.AddAsync(Name, key, stopping),
            key => keys.RemoveAsync(Name, key, keepState: Random.Shared.Next(2) == 0, stopping), stopping);
    }

    public static Task ChangeJobsAsync(IServiceProvider services, CancellationToken stopping)
    {
        var jobs = services.GetRequiredService<CoordJobs>();
        return ChangeAsync(
            "job", key => jobs.ScheduleAsync(Name, key, "*/2 * * * * *", cancellationToken: stopping),
            key => jobs.RemoveAsync(Name, key, stopping), stopping);
    }

    /// <summary>A lasting key is added again and again, because the tree may have lost it with all its data.</summary>
    public static async Task ChangeAsync(
        string kind, Func<string, Task> add, Func<string, Task> remove, CancellationToken stopping)
    {
        for (int turn = 0; !stopping.IsCancellationRequested; turn++, await Task.Delay(1500, CancellationToken.None))
        {
            var lasting = new Role($"lasting-{kind}-{turn % Keys}", IsRival: false);
            try
            {
                lasting.Announce();
                await add(lasting.Name);
                await (Random.Shared.Next(2) == 0 ? add : remove)($"passing-{kind}-{Random.Shared.Next(Keys)}");
            }
            catch (Exception e)
            {
                Console.WriteLine($"a change of keys failed with {e.GetType().Name}: {e.Message}");
            }
        }
    }
}

[GrainType(KeyedWork.Name)]
public sealed class TenantSingleton(IHostApplicationLifetime lifetime) : SingletonGrain
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        Mishaps.RequireStarted(lifetime, this.GetPrimaryKeyString());
        return new Role(this.GetPrimaryKeyString(), IsRival: false).HoldOnThreadAsync(hold.FencingToken, lost);
    }
}

/// <summary>Each run lasts for most of the time until the next one, unless it is cancelled.</summary>
public sealed class TenantJob(IHostApplicationLifetime lifetime) : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Mishaps.RequireStarted(lifetime, run.Key!);
        return new Role(run.Key!, IsRival: false) { MostLooks = 7 }
            .HoldOnThreadAsync(run.FencingToken, cancellationToken);
    }
}
