using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// A job's metrics and spans. Each of the job's hosts reports its state, because the runner may be the one that hangs.
/// </summary>
internal sealed class JobTelemetry(CoordJobs jobs, string name) : BackgroundService
{
    private const string NameTag = "coord.job.name";
    private const string OutcomeTag = "coord.outcome";

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);
    private static readonly ConcurrentDictionary<JobTelemetry, CoordJobStatus> Newest = new();
    private static readonly ActivitySource Source = new(CoordClient.TelemetryName);
    private static readonly Meter Meter = new(CoordClient.TelemetryName);

    private static readonly Histogram<double> Duration = Meter.CreateHistogram<double>(
        "coord.job.run.duration", "s", "Duration of the runs of jobs", tags: null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.01, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 14_400],
        });

    private static readonly Instrument[] Gauges =
    [
        Gauge("coord.job.failed", "1 from a job's failure until its next success", static job => job.HasFailed),
        Gauge("coord.job.overdue", "1 while a run is late, or outlasts its time-out", static job => job.IsOverdue),
        Gauge("coord.job.paused", "1 while a job is paused", static job => job.IsPaused),
    ];

    /// <summary>Begins a run's span, as the root of a trace.</summary>
    public static Activity? Begin(string job, JobRecord run)
    {
        Activity.Current = null;
        return Source.StartActivity($"job {job}")
            ?.SetTag(NameTag, job).SetTag("coord.job.scheduled_for", run.ScheduledFor.ToString("O"))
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

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            if (Array.Exists(Gauges, static gauge => gauge.Enabled))
            {
                await ReadAsync(stoppingToken).ConfigureAwait(false);
            }

            await Task.Delay(Period, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Newest.TryRemove(this, out _);
    }

    private static ObservableGauge<int> Gauge(string metric, string description, Func<CoordJobStatus, bool> holds) =>
        Meter.CreateObservableGauge(
            metric,
            () => Newest.Values.Select(
                job => new Measurement<int>(holds(job) ? 1 : 0, new KeyValuePair<string, object?>(NameTag, job.Name))),
            unit: null, description);

    private async Task ReadAsync(CancellationToken stoppingToken)
    {
        try
        {
            if (await jobs.GetAsync(name, stoppingToken).ConfigureAwait(false) is { } status)
            {
                Newest[this] = status;
            }
        }
        catch (Exception e) when (
            e is CoordException or FormatException or OperationCanceledException or ObjectDisposedException)
        {
            // The runner has the same session, and logs the cause. The job's time passes without the servers too.
            if (Newest.TryGetValue(this, out CoordJobStatus? last))
            {
                Newest[this] = new(name, last.State, last.Hosts, jobs.Now);
            }
        }
    }
}
