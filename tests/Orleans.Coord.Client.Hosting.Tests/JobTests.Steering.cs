using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Coord.Client.Hosting.Tests;

// What an operator sees of a job, and does to it.
public sealed partial class JobTests
{
    private const string Name = "Report";

    private CoordJobs Jobs => new(Source);

    [Fact]
    public async Task A_pause_outlives_the_hosts_and_a_new_schedule_and_allows_a_run_by_hand()
    {
        await using (Running first = await StartAsync("@daily"))
        {
            await NextIsAsync(At("2030-03-30 00:00"));
            Assert.True(await first.Jobs.PauseAsync(Name));
            Assert.False(await first.Jobs.PauseAsync(Name));
        }

        await using Running host = await StartAsync("@hourly");
        await Eventually.TrueAsync(async () => (await Jobs.GetAsync(Name))!.Schedule == "@hourly", "the new schedule");
        _clock.SetUtcNow(At("2030-03-29 15:30"));
        Assert.True(await host.Jobs.RunNowAsync(Name));
        await RanAsync(At("2030-03-29 15:30"), "succeeded");
        Assert.NotNull(Assert.Single(_journal.Runs).RequestedBy);
        CoordJobStatus paused = Assert.Single(await host.Jobs.ListAsync());
        Assert.Equal((true, false, null), (paused.IsPaused, paused.IsOverdue, paused.NextRunAt));

        Assert.True(await host.Jobs.ResumeAsync(Name));
        await NextIsAsync(Hour(16));
        Assert.Equal([At("2030-03-29 15:30"), Hour(15)], _journal.Runs.Select(static run => run.ScheduledFor));
        await Assert.ThrowsAsync<KeyNotFoundException>(() => host.Jobs.PauseAsync("Nothing"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_pause_during_a_run_neither_disturbs_it_nor_is_lost(bool completes)
    {
        _journal.Work = async (run, token) =>
        {
            await Jobs.PauseAsync(Name, token);
            await run.CreateGuardedTransaction().Create("/guarded").CommitAsync(token);
            await (completes ? run.CompleteAsync(static with => with.Create("/done"), token) : Task.CompletedTask);
        };
        await using Running host = await StartAsync("@hourly");
        await NextIsAsync(Hour(13));
        _clock.SetUtcNow(Hour(13));
        await RanAsync(Hour(13), "succeeded");
        Assert.True((await Jobs.GetAsync(Name))!.IsPaused);
        Assert.Equal(1, Assert.Single(_journal.Runs).Attempt);
    }

    [Fact]
    public async Task Operators_at_once_cause_one_run_which_outlives_its_runner()
    {
        _journal.Work = static (run, lost) => Task.Delay(run.Attempt == 1 ? Timeout.Infinite : 0, lost);
        await using Running first = await StartAsync("@hourly");
        await NextIsAsync(Hour(13));
        await using Running second = await StartAsync("@hourly");
        CoordJobs[] operators = [first.Jobs, second.Jobs, first.Jobs, second.Jobs];
        Assert.Single(await Task.WhenAll(operators.Select(static jobs => jobs.PauseAsync(Name))), true);
        Assert.Single(await Task.WhenAll(operators.Select(static jobs => jobs.RunNowAsync(Name))), true);
        await Eventually.TrueAsync(() => !_journal.Runs.IsEmpty, "the run has begun");
        Assert.False(await second.Jobs.RunNowAsync(Name));

        await Server.ExpireSessionAsync(first.Source.Current);
        await RanAsync(Hour(12), "succeeded");
        CoordJobStatus job = (await Jobs.GetAsync(Name))!;
        Assert.True(job.IsPaused);
        Assert.Equal(
            [(2, CoordJobOutcome.Succeeded), (1, CoordJobOutcome.Interrupted)],
            job.Runs.Select(static run => (run.Attempt, run.Outcome)));
    }

    [Fact]
    public async Task A_pause_holds_back_the_repeat_of_a_killed_run()
    {
        _journal.Work = static (run, lost) => Task.Delay(run.Attempt == 1 ? Timeout.Infinite : 0, lost);
        await using Running host = await StartAsync("@hourly");
        await NextIsAsync(Hour(13));
        _clock.SetUtcNow(Hour(13));
        await Eventually.TrueAsync(() => !_journal.Runs.IsEmpty, "the run has begun");
        await host.Jobs.PauseAsync(Name);
        await Server.ExpireSessionAsync(host.Source.Current);
        await Eventually.TrueAsync(
            async () => (await Jobs.GetAsync(Name))!.Runs[0].EndedAt is not null, "the next runner has found it");
        Assert.Equal(CoordJobOutcome.Interrupted, Assert.Single((await Jobs.GetAsync(Name))!.Runs).Outcome);

        await host.Jobs.ResumeAsync(Name);
        await RanAsync(Hour(13), "succeeded");
        Assert.Equal(1, (int)(await StateAsync())["last"]!["failures"]!);
    }

    [Fact]
    public async Task A_failure_shows_until_the_next_success_and_stays_among_the_last_ten_runs()
    {
        _journal.Work = static (run, _) =>
            run.ScheduledFor == Hour(13) ? throw new IOException("The disk is full") : Task.CompletedTask;
        await using Running host = await StartAsync(
            "@hourly", static job => (job.Retries, job.Missed) = (0, MissedOccurrences.All));
        await NextIsAsync(Hour(13));
        _clock.SetUtcNow(Hour(13));
        await RanAsync(Hour(13), "failed");
        Assert.Equal(
            (HealthStatus.Degraded, "The job Report has failed: IOException: The disk is full."),
            await HealthAsync(host));

        _clock.SetUtcNow(Hour(13).AddDays(1));
        await RanAsync(Hour(13).AddDays(1), "succeeded");
        Assert.Equal(HealthStatus.Healthy, (await HealthAsync(host)).Status);
        IReadOnlyList<CoordJobRunStatus> runs = (await host.Jobs.GetAsync(Name))!.Runs;
        Assert.Equal((10, Hour(13), CoordJobOutcome.Failed), (runs.Count, runs[^1].ScheduledFor, runs[^1].Outcome));
        Assert.Equal(Hour(5).AddDays(1), runs[^2].ScheduledFor);
    }

    [Fact]
    public async Task A_run_that_ignores_its_time_out_is_logged_and_overdue()
    {
        var end = new TaskCompletionSource();
        _journal.Work = (_, _) => end.Task;
        await using Running host = await StartAsync("@hourly", static job => job.Timeout = TimeSpan.FromMinutes(5));
        await NextIsAsync(Hour(13));
        _clock.SetUtcNow(Hour(13));
        await Eventually.TrueAsync(() => !_journal.Runs.IsEmpty, "the run has begun");
        _clock.Advance(TimeSpan.FromMinutes(7));
        (_, string? problem) = await HealthAsync(host);
        end.SetResult();
        Assert.EndsWith("ignores its Timeout.", problem, StringComparison.Ordinal);
        Assert.Equal(1, _log.Count(637));
    }

    [Fact]
    public async Task A_run_has_a_duration_and_a_span_and_its_failure_a_gauge()
    {
        const string Measured = "Measured";
        var seen = new ConcurrentQueue<string>();
        using var meters = new MeterListener();
        meters.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Name.StartsWith("coord.job.", StringComparison.Ordinal))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        meters.SetMeasurementEventCallback<double>(
            (metric, _, tags, _) => seen.Enqueue($"{metric.Name} {tags[0].Value} {tags[1].Value}"));
        meters.SetMeasurementEventCallback<int>(
            (metric, value, tags, _) => seen.Enqueue($"{metric.Name} {tags[0].Value} {value}"));
        meters.Start();
        using var spans = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == CoordClient.TelemetryName,
            Sample = static (ref span) => span.Name == $"job {Measured}" ? ActivitySamplingResult.AllData : default,
            ActivityStopped = span => seen.Enqueue($"{span.DisplayName} {span.Status} {span.StatusDescription}"),
        };
        ActivitySource.AddActivityListener(spans);

        _journal.Work = static (_, _) => throw new IOException("Full");
        await using Running host = await StartAsync("@hourly", static job => (job.Name, job.Retries) = (Measured, 0));
        await Eventually.TrueAsync(async () => await Jobs.GetAsync(Measured) is not null, "the job has a state");
        await host.Jobs.RunNowAsync(Measured);
        await Eventually.TrueAsync(
            () =>
            {
                meters.RecordObservableInstruments();
                return seen.Contains($"coord.job.failed {Measured} 1");
            },
            "the gauge");
        Assert.Contains($"coord.job.run.duration {Measured} failed", seen);
        Assert.Contains($"job {Measured} Error IOException: Full", seen);
    }

    private static async Task<(HealthStatus Status, string? Text)> HealthAsync(Running host)
    {
        HealthReport report = await host.Host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        return (report.Status, report.Entries["coord-jobs"].Description);
    }
}
