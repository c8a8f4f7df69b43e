using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// A job's metrics and spans. Each of the job's hosts reports its state, because the runner may be the one that hangs.
/// No metric has a key as a tag: the gauges of a job by key count its keys.
/// </summary>
internal static class JobTelemetry
{
    private const string NameTag = "coord.job.name";
    private const string OutcomeTag = "coord.outcome";

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    // The jobs of all hosts in this process, with the last status that was read of those without keys.
    private static readonly ConcurrentDictionary<HostedJob, CoordJobStatus?> Jobs = new();

    private static readonly Histogram<double> Duration = Telemetry.Meter.CreateHistogram<double>(
        "coord.job.run.duration", "s", "Duration of the runs of jobs", tags: null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.01, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 14_400],
        });

    private static readonly Instrument[] Gauges =
    [
        Gauge(
            "coord.job.failed", "1 from a job's failure until its next success, and while it cannot run",
            static job => job.HasFailed, countsFaults: true),
        Gauge("coord.job.overdue", "1 while a run is late, or outlasts its time-out", static job => job.IsOverdue),
        Gauge("coord.job.paused", "1 while a job is paused", static job => job.IsPaused),
    ];

    /// <summary>Begins a run's span, as the root of a trace.</summary>
    public static Activity? Begin(CoordJobRun run)
    {
        Activity.Current = null;
        return Telemetry.Source.StartActivity($"job {run.Name}")
            ?.SetTag(NameTag, run.Name).SetTag("coord.job.key", run.Key)
            .SetTag("coord.job.scheduled_for", run.ScheduledFor.ToString("O"))
            .SetTag("coord.job.attempt", run.Attempt).SetTag("coord.job.requested_by", run.RequestedBy);
    }

    /// <summary>Measures a run that has ended.</summary>
    public static void Ended(Activity? span, string job, JobRecord run, TimeSpan duration)
    {
        string outcome = new CoordJobRunStatus(run, isAlive: false).OutcomeText;
        Duration.Record(duration.TotalSeconds, new(NameTag, job), new(OutcomeTag, outcome));
        span?.SetTag(OutcomeTag, outcome);
        if (run.Outcome != JobOutcomes.Succeeded)
        {
            span?.SetStatus(ActivityStatusCode.Error, run.Error);
        }
    }

    /// <summary>Reports a job for as long as this host takes work.</summary>
    public static async Task ReportAsync(HostedJob job, CancellationToken stopping)
    {
        Jobs[job] = null;
        try
        {
            while (true)
            {
                Task changed = job.Runner is JobRunner && Array.Exists(Gauges, static gauge => gauge.Enabled)
                    ? await ReadAsync(job, stopping).ConfigureAwait(false)
                    : Task.CompletedTask;
                await Task.Delay(Period, stopping).ConfigureAwait(false);
                await changed.WaitAsync(stopping).ConfigureAwait(false);
            }
        }
        finally
        {
            Jobs.TryRemove(job, out _);
        }
    }

    private static ObservableGauge<int> Gauge(
        string metric, string description, Func<CoordJobStatus, bool> holds, bool countsFaults = false)
    {
        return Telemetry.Meter.CreateObservableGauge(metric, Observe, unit: null, description);

        IEnumerable<Measurement<int>> Observe()
        {
            foreach ((HostedJob job, CoordJobStatus? last) in Jobs)
            {
                // The job's time passes without a write too.
                List<CoordJobStatus>? all = job.Runner is KeyedJobRunner keyed ? keyed.Statuses()
                    : last is null ? null
                    : [new(job.Name, last.State, last.Hosts, job.Now)];
                bool cannotRun =
                    countsFaults && (job.FaultBeside(last) is not null || job.Host.Clock.Problem is not null);
                if (all is not null || cannotRun)
                {
                    int count = Math.Max(all?.Count(holds) ?? 0, cannotRun ? 1 : 0);
                    yield return new(count, new KeyValuePair<string, object?>(NameTag, job.Name));
                }
            }
        }
    }

    // Returns a task that ends when the job has changed, so an idle job causes no request and no trace.
    private static async Task<Task> ReadAsync(HostedJob job, CancellationToken stopping)
    {
        try
        {
            CoordClient client = job.Source.Current;
            (ZnodeData? node, Task changed) =
                await JobRunner.WatchAsync(client, job.Path, stopping).ConfigureAwait(false);
            int hosts = (await client.ExistsAsync(job.RunnersPath, stopping).ConfigureAwait(false))?.NumChildren ?? 0;
            Jobs[job] = JobState.Parse(node, job.Path) is { } state
                ? new(job.Name, state, hosts, job.Now)
                : null;

            // Only no hosts at all make a difference, and this host is about to be one.
            return hosts == 0 ? Task.CompletedTask : Task.WhenAny(changed);
        }
        catch (Exception e) when (e is CoordException or FormatException or ObjectDisposedException)
        {
            // The runner has the same session, and logs the cause.
            Jobs[job] = ErrorText.RefusalIn(e) is null ? Jobs[job] : null;
            return Task.CompletedTask;
        }
    }
}
