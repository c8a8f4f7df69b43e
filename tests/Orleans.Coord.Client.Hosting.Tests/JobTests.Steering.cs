using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Coord.Client.Hosting.Tests;

// What an operator sees of a job, and does to it.
public sealed partial class JobTests
{
    private const string Name = "Report";

    private ServiceProvider? _operator;

    // An operator's process, which has the test's clock but no job.
    private CoordJobs Jobs => LazyInitializer.EnsureInitialized(ref _operator, () => new ServiceCollection()
        .AddSingleton<TimeProvider>(_clock)
        .AddCoordClient(options =>
        {
            PatientClient.Configure(options);
            options.ConnectionString = Server.ConnectionString;
        })
        .BuildServiceProvider()).GetRequiredService<CoordJobs>();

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
        using MeterListener meters = Listen(seen);
        using var spans = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == CoordClient.TelemetryName,
            Sample = static (ref span) => span.Name == $"job {Measured}" ? ActivitySamplingResult.AllData : default,
            ActivityStopped = span => seen.Enqueue($"{span.DisplayName} {span.Status} {span.StatusDescription}"),
        };
        ActivitySource.AddActivityListener(spans);

        _journal.Work = static (_, _) => throw new IOException("Full");
        await using Running host = await StartAsync(
            static all => all.AddCoordJob<Report>(Measured, "@hourly", static job => job.Retries = 0));
        await Eventually.TrueAsync(async () => await Jobs.GetAsync(Measured) is not null, "the job has a state");
        await host.Jobs.RunNowAsync(Measured);
        await MeasuredAsync(meters, seen, $"coord.job.failed {Measured} 1");
        Assert.Contains($"coord.job.run.duration {Measured} failed", seen);
        Assert.Contains($"job {Measured} Error IOException: Full", seen);
    }

    [Fact]
    public async Task An_order_applies_to_what_its_sender_saw()
    {
        await using Running host = await StartAsync("@hourly");
        await NextIsAsync(Hour(13));
        CoordJobStatus seen = (await Jobs.GetAsync(Name))!;
        _clock.SetUtcNow(Hour(13));
        await RanAsync(Hour(13), "succeeded");
        _clock.SetUtcNow(At("2030-03-29 13:10"));
        Assert.True(await Jobs.RunNowAsync(seen));
        await RanAsync(At("2030-03-29 13:10"), "succeeded");
        Assert.False(await Jobs.RunNowAsync(seen));

        await Jobs.PauseAsync(Name);
        seen = (await Jobs.GetAsync(Name))!;
        Assert.True(await Jobs.ResumeAsync(seen));
        _clock.Advance(TimeSpan.FromSeconds(1));
        await Jobs.PauseAsync(Name);
        Assert.False(await Jobs.ResumeAsync(seen));
        Assert.Equal(2, _journal.Runs.Count);
    }

    [Fact]
    public async Task A_request_that_waits_for_a_host_can_be_withdrawn()
    {
        await using (await StartAsync("@hourly"))
        {
            await NextIsAsync(Hour(13));
        }

        await Jobs.RunNowAsync(Name);
        CoordJobStatus first = (await Jobs.GetAsync(Name))!;
        Assert.True(await Jobs.WithdrawAsync(first));
        await Jobs.RunNowAsync(Name);
        Assert.False(await Jobs.WithdrawAsync(first));
        Assert.True(await Jobs.WithdrawAsync((await Jobs.GetAsync(Name))!));

        await using Running host = await StartAsync("@hourly");
        _clock.SetUtcNow(Hour(13));
        await RanAsync(Hour(13), "succeeded");
        Assert.Null(Assert.Single(_journal.Runs).RequestedBy);
    }

    [Fact]
    public async Task A_pause_that_0_5_0_has_stored_goes_on()
    {
        await Source.CreateValue(Path).SetAsync("""
            {"steered":{"schedule":"@hourly","timeZone":"UTC","after":"2030-03-29T09:00:00+00:00","next":
            "2030-03-29T10:00:00+00:00","last":{"scheduledFor":"2030-03-29T09:00:00+00:00","attempt":1,"failures":0,
            "runner":"web:1","startedAt":"2030-03-29T09:00:00+00:00","outcome":"succeeded"},"takesOrders":true,
            "paused":{"by":"ann","at":"2030-03-29T09:30:00+00:00"}}}
            """u8.ToArray());
        await using Running host = await StartAsync("@hourly");
        await Jobs.RunNowAsync(Name);
        await RanAsync(Hour(12), "succeeded");
        JsonNode state = await StateAsync();
        Assert.Equal(("ann", "web:1"), ((string?)state["paused"]!["by"], (string?)state["earlier"]![0]!["runner"]));
        Assert.Single(_journal.Runs);
    }

    [Fact]
    public async Task A_run_is_recorded_after_a_tool_of_the_last_release_has_rewritten_its_claim()
    {
        _journal.Work = async (_, token) =>
        {
            JsonNode state = await StateAsync();
            Assert.True(state["last"]!.AsObject().Remove("host"));
            await Other.SetAsync(Path, Bytes(state.ToJsonString()), cancellationToken: token);
        };
        await using Running host = await StartAsync("@hourly");
        await NextIsAsync(Hour(13));
        _clock.SetUtcNow(Hour(13));
        await RanAsync(Hour(13), "succeeded");
        Assert.Single(_journal.Runs);
    }

    private static MeterListener Listen(ConcurrentQueue<string> seen)
    {
        var meters = new MeterListener
        {
            InstrumentPublished = static (instrument, listener) =>
            {
                if (instrument.Name.StartsWith("coord.job.", StringComparison.Ordinal))
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            },
        };
        meters.SetMeasurementEventCallback<double>(
            (metric, _, tags, _) => seen.Enqueue($"{metric.Name} {tags[0].Value} {tags[1].Value}"));
        meters.SetMeasurementEventCallback<int>(
            (metric, value, tags, _) => seen.Enqueue($"{metric.Name} {tags[0].Value} {value}"));
        meters.Start();
        return meters;
    }

    private static Task MeasuredAsync(MeterListener meters, ConcurrentQueue<string> seen, string line) =>
        Eventually.TrueAsync(
            () =>
            {
                meters.RecordObservableInstruments();
                return seen.Contains(line);
            },
            line);

    private static async Task<(HealthStatus Status, string? Text)> HealthAsync(Running host)
    {
        HealthReport report = await host.Host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        return (report.Status, report.Entries["coord-jobs"].Description);
    }
}
