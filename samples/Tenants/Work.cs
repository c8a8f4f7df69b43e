using Microsoft.Extensions.Logging;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace Tenants;

/// <summary>Starts and stops the work of a tenant. Any silo may call this, also twice.</summary>
internal sealed class TenantWork(CoordSingletonKeys singletons, CoordJobs jobs)
{
    public async Task StartAsync(string tenant, string reportSchedule)
    {
        await jobs.ScheduleAsync(Report.Name, tenant, reportSchedule);
        await singletons.AddAsync(Poller.Name, tenant);
    }

    public async Task StopAsync(string tenant)
    {
        await jobs.RemoveAsync(Report.Name, tenant);
        await singletons.RemoveAsync(Poller.Name, tenant, keepState: false);
    }
}

/// <summary>Follows one tenant's feed, on one silo at a time. Its state is its position in the feed.</summary>
[GrainType(Name)]
internal sealed class Poller : SingletonGrain<long>, IPoller
{
    public const string Name = "poller";

    public async Task<long> GetPositionAsync()
    {
        await WaitForHoldAsync();
        return State;
    }

    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        while (true)
        {
            // A real one would read the feed of this.GetPrimaryKeyString(), and pass hold.FencingToken to its database.
            State++;
            await WriteStateAsync(lost);
            await Task.Delay(TimeSpan.FromMilliseconds(200), lost);
        }
    }
}

/// <summary>The grain's key is the tenant.</summary>
internal interface IPoller : IGrainWithStringKey
{
    Task<long> GetPositionAsync();
}

/// <summary>Runs on the schedule that each tenant has chosen.</summary>
internal sealed partial class Report(IGrainFactory grains, ILogger<Report> log) : ICoordJob
{
    public const string Name = "Report";

    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        long position = await grains.GetGrain<IPoller>(run.Key!).GetPositionAsync();
        LogReport(run.Key!, position);
    }

    [LoggerMessage(LogLevel.Information, "The feed of {Tenant} is at {Position}")]
    private partial void LogReport(string tenant, long position);
}
