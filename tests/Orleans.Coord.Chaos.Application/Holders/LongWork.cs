using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace ChaosApplication;

/// <summary>The role of a host's <see cref="LongJob"/>.</summary>
public sealed record JobRole(Role Role);

/// <summary>A job whose run lasts until it is cancelled.</summary>
public sealed class LongJob(JobRole job, IHostApplicationLifetime lifetime) : ICoordJob
{
    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Mishaps.RequireStarted(lifetime, job.Role.Name);
        await job.Role.HoldOnThreadAsync(run.FencingToken, cancellationToken);
        throw new InvalidOperationException("After a failure, the other process gets the next try.");
    }
}

/// <summary>A job that takes three seconds, and never looks at its token.</summary>
public sealed class SteadyJob(IHostApplicationLifetime lifetime) : ICoordJob
{
    public const string Schedule = "*/5 * * * * *";

    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Mishaps.RequireStarted(lifetime, "steady");
        Facts.Print("run-begins", Stopwatch.GetTimestamp(), "steady", run.ScheduledFor.ToUnixTimeSeconds());
        await Task.Delay(TimeSpan.FromSeconds(3), CancellationToken.None);
    }
}

/// <summary>A singleton that only holds. Its key is its name at the witness.</summary>
[GrainType("idle")]
public sealed class IdleSingleton(IHostApplicationLifetime lifetime) : SingletonGrain
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        Mishaps.RequireStarted(lifetime, this.GetPrimaryKeyString());
        return new Role(this.GetPrimaryKeyString(), IsRival: false).HoldOnThreadAsync(hold.FencingToken, lost);
    }
}
