using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Runs all jobs of a host.</summary>
internal sealed class JobService : WorkService
{
    /// <exception cref="OptionsValidationException">A job is not valid.</exception>
    public JobService(IServiceProvider services)
        : base(services.GetRequiredService<IHostApplicationLifetime>())
    {
        // Even making the data source may fail in a tool, which has none of the deployment's settings.
        if (HostTool.IsRunning)
        {
            return;
        }

        var lastTries = new LastTries(TimeProvider.System);
        foreach (IGrouping<string?, AddedJob> added in
            services.GetServices<AddedJob>().GroupBy(static job => job.Options.ClientKey))
        {
            CoordDataSource source = added.First().SourceIn(services);
            Add([.. added], source, new(services, source, added.Key, lastTries, Stopping, Stopped));
        }
    }

    public List<HostedJob> Jobs { get; } = [];

    private void Add(AddedJob[] added, CoordDataSource source, JobHost host)
    {
        Dictionary<string, HostedJob> jobs = [];
        WorkKind[] kinds = Array.ConvertAll(added, job => new WorkKind(
            job.Name, job.IsKeyed ? JobState.KeysOf(job.Name) : null, plan => jobs[job.Name].Runner.Follow(plan)));
        var planner = new WorkPlanner(
            source.UsingReserve(ReserveLevel.Cluster, JobState.HostsPath), JobState.HostsPath, host.Work.Id, kinds,
            host.Work.LogOf(typeof(JobService)));
        foreach (AddedJob one in added)
        {
            var job = new HostedJob(one, source, planner, host);
            if (!jobs.TryAdd(job.Name, job))
            {
                throw one.Invalid("Another job of this application has the same name");
            }

            Jobs.Add(job);
            Parts.Add(new(job.Runner.RunAsync, job.ClaimNameAsync));
            Parts.Add(new(() => host.Work.Gate.RunWhileOpenAsync(end => JobTelemetry.ReportAsync(job, end), Stopping)));
        }

        Parts.Add(new(() => host.Clock.RunAsync(Stopping)));
        Parts.Add(new(() => host.Gate.RunWhileOpenAsync(planner.RunAsync, Stopping)));
    }
}
