using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>Jobs in real hosts, by a clock that the test moves.</summary>
public sealed partial class JobTests : WithOneServer, IDisposable
{
    private const string Path = "/scheduled-jobs/Report";
    private static readonly Action<CoordJobOptions> WithoutGrace = static job => job.StopGrace = TimeSpan.Zero;
    private readonly FakeTimeProvider _clock = new(At("2030-03-29 12:00"));
    private readonly Journal _journal = new();
    private readonly TestLog _log = new();

    public void Dispose()
    {
        _operator?.Dispose();
        _log.Dispose();
    }

    [Theory]
    // 02:30 does not exist in Berlin on 31 March, and exists twice on 27 October.
    [InlineData("30 2 * * *", "2030-03-29 12:00", "2030-03-30 01:30", "2030-03-31 01:00", "2030-04-01 00:30")]
    [InlineData("30 2 * * *", "2030-10-25 12:00", "2030-10-26 00:30", "2030-10-27 00:30", "2030-10-28 01:30")]
    [InlineData("0 30 2 ? * SUN#5", "2030-03-29 12:00", "2030-03-31 01:00")]
    [InlineData("30 * * * *", "2030-10-26 23:45", "2030-10-27 00:30", "2030-10-27 01:30", "2030-10-27 02:30")]
    public async Task Daylight_saving_neither_drops_nor_doubles_a_run(string cron, string start, params string[] runs)
    {
        _clock.SetUtcNow(At(start));
        await using Running host = await StartAsync(cron, static job => job.TimeZone = "Europe/Berlin");
        foreach (DateTimeOffset due in runs.Select(At))
        {
            await NextIsAsync(due);
            _clock.SetUtcNow(due);
            await RanAsync(due, "succeeded");
        }

        Assert.Equal(runs.Select(At), _journal.Runs.Select(static run => run.ScheduledFor));
    }

    [Theory]
    [InlineData(MissedOccurrences.All, "15:30", 13, 14, 15, 16)]
    [InlineData(MissedOccurrences.Once, "15:30", 15, 16)]
    [InlineData(MissedOccurrences.Skip, "15:30", 16)]
    [InlineData(MissedOccurrences.Skip, "15:01", 15, 16)]
    public async Task Missed_occurrences_follow_the_rule(MissedOccurrences rule, string back, params int[] hours)
    {
        await using (await StartAsync("@hourly", job => job.Missed = rule))
        {
            await NextIsAsync(Hour(13));
        }

        _clock.SetUtcNow(At($"2030-03-29 {back}"));
        await using Running host = await StartAsync("@hourly", job => job.Missed = rule);
        await NextIsAsync(Hour(16));
        _clock.SetUtcNow(Hour(16));
        await RanAsync(Hour(16), "succeeded");
        Assert.Equal(hours.Select(Hour), _journal.Runs.Select(static run => run.ScheduledFor));
    }

    [Theory]
    [InlineData("0 3 * * *", "2030-03-30 03:00", "15:30")]
    // The old schedule is overdue, and the new one's time was three seconds ago.
    [InlineData("0 14 * * *", "2030-03-29 14:00", "15:00:03", 14)]
    public async Task A_new_schedule_has_missed_nothing_and_drops_nothing(
        string old, string due, string back, params int[] hours)
    {
        await using (await StartAsync(old, static job => job.Missed = MissedOccurrences.All))
        {
            await NextIsAsync(At(due));
        }

        _clock.SetUtcNow(At($"2030-03-29 {back}"));
        await using Running host = await StartAsync("@hourly", static job => job.Missed = MissedOccurrences.All);
        await NextIsAsync(Hour(16));
        Assert.Equal(hours.Select(Hour), _journal.Runs.Select(static run => run.ScheduledFor));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Another_host_repeats_the_run_of_one_that_died_unless_that_is_forbidden(bool atMostOnce)
    {
        _journal.Work = static (run, lost) =>
            run.Attempt == 1 ? Task.Delay(Timeout.Infinite, lost) : Task.CompletedTask;
        await using Running first = await StartAsync("@hourly", job => job.AtMostOnce = atMostOnce);
        await NextIsAsync(Hour(13));
        await using Running second = await StartAsync("@hourly", job => job.AtMostOnce = atMostOnce);
        await ChildrenAsync($"{Path}/runners", 2);
        _clock.SetUtcNow(Hour(13));
        await RanAsync(Hour(13), "running");
        await Eventually.TrueAsync(() => !_journal.Runs.IsEmpty, "the run has begun");
        await Server.ExpireSessionAsync(first.Source.Current);

        await RanAsync(Hour(13), atMostOnce ? "abandoned" : "succeeded");
        await NextIsAsync(Hour(14));
        CoordJobRun[] runs = [.. _journal.Runs];
        Assert.Equal(atMostOnce ? [1] : [1, 2], runs.Select(static run => run.Attempt));
        Assert.True(atMostOnce || runs[1].FencingToken > runs[0].FencingToken);
        foreach (CoordJobRun run in runs)
        {
            await Assert.ThrowsAnyAsync<CoordException>(
                () => run.CreateGuardedTransaction().Create("/late").CommitAsync());
        }
    }

    [Fact]
    public async Task A_crash_counts_as_an_attempt_and_a_stop_does_not()
    {
        _journal.Work = static (run, lost) =>
            run.ScheduledFor == Hour(13) ? Task.Delay(Timeout.Infinite, lost) : Task.CompletedTask;
        await using (await StartAsync("@hourly", static job => job.Retries = 1))
        {
            await NextIsAsync(Hour(13));
            _clock.SetUtcNow(Hour(13));
            await Eventually.TrueAsync(() => _journal.Runs.Count == 1, "the run has begun");
        }

        await using Running host = await StartAsync("@hourly", static job => job.Retries = 1);
        foreach (int attempt in (int[])[2, 3])
        {
            await Eventually.TrueAsync(() => _journal.Runs.Count == attempt, $"attempt {attempt} has begun");
            await Server.ExpireSessionAsync(host.Source.Current);
        }

        await RanAsync(Hour(13), "failed");
        _clock.SetUtcNow(Hour(14));
        await RanAsync(Hour(14), "succeeded");
        Assert.Equal([1, 2, 3, 1], _journal.Runs.Select(static run => run.Attempt));
    }

    [Fact]
    public async Task After_an_exception_another_host_gets_the_next_try()
    {
        _journal.Work = static (_, _) => throw new IOException("This host's disk is broken");
        await using Running first = await StartAsync("@hourly");
        await NextIsAsync(Hour(13));
        await using Running second = await StartAsync("@hourly");
        await ChildrenAsync($"{Path}/runners", 2);
        CoordElection runners = Source.CreateElection($"{Path}/runners", "");
        LockContender? before = await runners.GetLeaderAsync();
        _clock.SetUtcNow(Hour(13));
        await Eventually.TrueAsync(async () => await runners.GetLeaderAsync() != before, "the other host has the job");
    }

    [Fact]
    public async Task A_job_says_that_a_clock_was_ahead_and_how_to_reset_it()
    {
        await using (await StartAsync("@hourly"))
        {
            await NextIsAsync(Hour(13));
            _clock.Advance(TimeSpan.FromDays(30));
            await RanAsync(Hour(12).AddDays(30), "succeeded");
        }

        _clock.AdjustTime(Hour(12));
        await using Running host = await StartAsync("@hourly");
        await Eventually.TrueAsync(() => _log.Has(635, $"coord jobs --rewind {Name}"), "the warning");
        Assert.Contains("CoordJobs.RewindAsync", (await HealthAsync(host)).Text, StringComparison.Ordinal);
        Assert.Equal(1, await Jobs.RewindAsync(Name));
        await NextIsAsync(Hour(13));
        Assert.Equal(1, _log.Count(635));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Another_application_is_refused_unless_it_shares_the_job(bool isOfTheLastRelease)
    {
        if (isOfTheLastRelease)
        {
            await Source.CreateValue($"{Path}/class").SetAsync(Bytes("Shop.Jobs.Report of Shop"));
        }
        else
        {
            await using Running first = await StartAsync("@hourly", static job => job.Application = "Shop");
            await NextIsAsync(Hour(13));
        }

        OptionsValidationException refusal = await Assert.ThrowsAsync<OptionsValidationException>(async () =>
        {
            // If the server answers only after the start, the host is stopped then.
            await using Running other = await StartAsync("@daily");
            await other.Host.Services.GetRequiredService<JobService>().ExecuteTask!.Soon();
        });
        Assert.Contains("It belongs to the application 'Shop'", refusal.Message, StringComparison.Ordinal);

        await using Running shares = await StartAsync("@hourly", static job => job.Application = "Shop");
        await using Running renamed = await StartAsync(
            static all => all.AddCoordJob<Renamed>(Name, "@hourly", static job => job.Application = "Shop"));
        await ChildrenAsync($"{Path}/runners", 2);
    }

    [Theory]
    [InlineData("lost session")]
    [InlineData("stop")]
    public async Task A_run_that_returns_because_of_its_token_has_not_succeeded(string cause)
    {
        _journal.Work = static async (run, token) =>
            await Task.Delay(run.Attempt == 1 ? Timeout.Infinite : 0, token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await using Running first = await StartAsync("@hourly");
        await NextIsAsync(Hour(13));
        await using Running second = await StartAsync("@hourly");
        _clock.SetUtcNow(Hour(13));
        await Eventually.TrueAsync(() => !_journal.Runs.IsEmpty, "the run has begun");
        await (cause == "stop" ? first.Host.StopAsync() : Server.ExpireSessionAsync(first.Source.Current));
        await RanAsync(Hour(13), "succeeded");
        Assert.Equal([1, 2], _journal.Runs.Select(static run => run.Attempt));
    }

    [Fact]
    public async Task The_state_of_an_earlier_release_goes_on()
    {
        await Source.CreateValue(Path).SetAsync("""
            {"schedule":"@hourly","timeZone":"UTC","after":"2030-03-29T11:00:00+00:00","last":{"scheduledFor":
            "2030-03-29T11:00:00+00:00","attempt":1,"failures":0,"runner":"web:1","startedAt":
            "2030-03-29T11:00:00.0123456+00:00","outcome":"running"}}
            """u8.ToArray());
        await using Running host = await StartAsync("@hourly");
        await NextIsAsync(Hour(13));
        Assert.Equal(
            [(Hour(11), 2), (Hour(12), 1)], _journal.Runs.Select(static run => (run.ScheduledFor, run.Attempt)));
    }

    [Fact]
    public async Task A_run_that_has_completed_with_its_writes_is_not_repeated()
    {
        _journal.Work = static async (run, lost) =>
        {
            await run.CompleteAsync(static with => with.Create("/done"), lost);
            await Task.Delay(Timeout.Infinite, lost);
        };
        await using (await StartAsync("@hourly"))
        {
            await NextIsAsync(Hour(13));
            _clock.SetUtcNow(Hour(13));
            await RanAsync(Hour(13), "succeeded");
        }

        Assert.NotNull(await Other.ExistsAsync("/done"));
        await using Running next = await StartAsync("@hourly");
        _journal.Work = static (_, _) => Task.CompletedTask;
        _clock.SetUtcNow(Hour(14));
        await RanAsync(Hour(14), "succeeded");
        Assert.Equal([Hour(13), Hour(14)], _journal.Runs.Select(static run => run.ScheduledFor));
    }

    [Fact]
    public async Task An_exception_is_backed_off_and_is_neither_the_end_of_the_host_nor_a_lost_session()
    {
        _journal.Work = static (run, timeout) => run.Attempt switch
        {
            1 => throw new SessionLostException("/elsewhere"),
            2 => throw new OperationCanceledException(),
            _ => Task.Delay(Timeout.Infinite, timeout),
        };
        await using Running host = await StartAsync(
            "@hourly",
            static job => (job.RetryDelay, job.Timeout) = (TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(5)));
        await NextIsAsync(Hour(13));
        LockContender? leader = await Source.CreateElection($"{Path}/runners", "").GetLeaderAsync();
        foreach (int minute in (int[])[0, 1, 3])
        {
            await NextIsAsync(Hour(13).AddMinutes(minute));
            _clock.SetUtcNow(Hour(13).AddMinutes(minute));
        }

        await Eventually.TrueAsync(() => _journal.Runs.Count == 3, "the third run has begun");
        _clock.Advance(TimeSpan.FromMinutes(5));
        await RanAsync(Hour(13), "failed");
        await NextIsAsync(Hour(14));
        Assert.StartsWith(
            "TimeoutException: ", (string?)(await StateAsync())["last"]!["error"], StringComparison.Ordinal);
        Assert.Equal(leader, await Source.CreateElection($"{Path}/runners", "").GetLeaderAsync());
    }

    [Theory]
    [InlineData("0 3 * *", "UTC", 1, "'0 3 * *' is not a cron expression")]
    [InlineData("0 25 * * *", "UTC", 1, "'0 25 * * *' is not a cron expression")]
    [InlineData("H 3 * * *", "UTC", 1, "'H 3 * * *' is not a cron expression")]
    [InlineData(null, "UTC", 1, "'' is not a cron expression")]
    [InlineData("0 3 30 2 *", "UTC", 1, "'0 3 30 2 *' never occurs")]
    [InlineData("0 3 7 * 5", "UTC", 1, "'0 3 7 * 5' names a day of the month and a day of the week")]
    [InlineData("0 0 3 1-7 * MON", "UTC", 1, "'0 0 3 1-7 * MON' names a day of the month and a day of the week")]
    [InlineData("0 0 3 ? * 2", "UTC", 1, "'0 0 3 ? * 2' may come from Quartz")]
    [InlineData("0 0 3 ? * 6L", "UTC", 1, "'0 0 3 ? * 6L' may come from Quartz")]
    [InlineData("0 9 * * ? *", "UTC", 1, "'0 9 * * ? *' is in AWS' form")]
    [InlineData("0 9 ? * MON-FRI *", "UTC", 1, "'0 9 ? * MON-FRI *' is in AWS' form")]
    [InlineData("0 3 * * *", "Europe/Atlantis", 1, "This machine does not know the time zone 'Europe/Atlantis'")]
    [InlineData("0 3 * * *", "UTC", -1, "Timeout is -00:00:01")]
    public async Task Bad_input_stops_the_start_and_names_the_job(string? cron, string zone, int seconds, string reason)
    {
        OptionsValidationException error = await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartAsync(cron!, job => (job.TimeZone, job.Timeout) = (zone, TimeSpan.FromSeconds(seconds))));
        Assert.StartsWith($"The job 'Report' cannot start. {reason}", error.Message, StringComparison.Ordinal);
    }

    private static DateTimeOffset At(string utc) => DateTimeOffset.Parse($"{utc}Z", CultureInfo.InvariantCulture);

    private static DateTimeOffset Hour(int hour) => At($"2030-03-29 {hour}:00");

    private async Task<JsonNode> StateAsync() =>
        JsonNode.Parse(await Other.TryGetAsync(Path) is { Data.Length: > 0 } node ? node.GetText() : "{}")!;

    private Task NextIsAsync(DateTimeOffset due) =>
        Eventually.TrueAsync(async () => (DateTimeOffset?)(await StateAsync())["next"] == due, $"{due} is next");

    private Task RanAsync(DateTimeOffset occurrence, string outcome) => Eventually.TrueAsync(
        async () => (await StateAsync())["last"] is { } last
            && (DateTimeOffset?)last["scheduledFor"] == occurrence && (string?)last["outcome"] == outcome,
        $"the run for {occurrence} is {outcome}");

    private Task<Running> StartAsync(string cron, Action<CoordJobOptions>? configure = null) =>
        StartAsync(all => all.AddCoordJob<Report>(Name, cron, WithoutGrace + configure));

    private async Task<Running> StartAsync(Action<IServiceCollection> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<ILoggerFactory>(_log);
        builder.Services.AddSingleton(_journal).AddSingleton<TimeProvider>(new Catching(_clock));
        builder.Services.AddCoordClient(options =>
        {
            options.ConnectionString = Server.ConnectionString;
            options.ConnectTimeout = options.OperationTimeout = Timeout.InfiniteTimeSpan;
            options.AttemptTimeout = TimeSpan.FromHours(500);
        });
        add(builder.Services);
        builder.Services.AddHealthChecks().AddCoordJobs();
        var host = new Running(builder.Build());
        try
        {
            await host.Host.StartAsync();
            return host;
        }
        catch
        {
            await ((IAsyncDisposable)host.Host).DisposeAsync();
            throw;
        }
    }

    internal sealed class Report(Journal journal) : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
        {
            Func<CoordJobRun, CancellationToken, Task> work = journal.Work;
            journal.Runs.Enqueue(run);
            return work(run, cancellationToken);
        }
    }

    internal sealed class Renamed : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    internal sealed class Journal
    {
        public ConcurrentQueue<CoordJobRun> Runs { get; } = new();

        public Func<CoordJobRun, CancellationToken, Task> Work { get; set; } = static (_, _) => Task.CompletedTask;
    }

    // The test may move the clock between a runner's look at it and the start of its timer. So the runner's waits
    // of up to a minute end after a moment of real time. It then looks at the clock again.
    private sealed class Catching(FakeTimeProvider clock) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            dueTime > TimeSpan.FromMinutes(1)
                ? clock.CreateTimer(callback, state, dueTime, period)
                : base.CreateTimer(callback, state, TimeSpan.FromMilliseconds(20), period);
    }

    private sealed record Running(IHost Host) : IAsyncDisposable
    {
        public CoordDataSource Source => Host.Services.GetRequiredService<CoordDataSource>();

        public CoordJobs Jobs => Host.Services.GetRequiredService<CoordJobs>();

        public async ValueTask DisposeAsync()
        {
            await Host.StopAsync();
            await ((IAsyncDisposable)Host).DisposeAsync();
        }
    }
}
