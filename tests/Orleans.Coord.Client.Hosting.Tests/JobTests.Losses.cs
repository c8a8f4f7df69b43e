using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Coord.Client.Hosting.Tests;

// Ordinary events that must not cost a run, or not in silence.
public sealed partial class JobTests
{
    [Fact]
    public async Task A_key_that_is_due_runs_although_its_schedule_is_saved_in_another_spelling()
    {
        await using (await StartByKeyAsync())
        {
            await Jobs.ScheduleAsync(Name, Acme, "0 13 * * *");
        }

        _clock.SetUtcNow(Hour(14));
        Assert.True(await Jobs.ScheduleAsync(Name, Acme, "0 0 13 * * *"));
        await using Running host = await StartByKeyAsync();
        await KeyRanAsync(Acme, Hour(13));
        Assert.Equal(Hour(13).AddDays(1), (await Jobs.GetAsync(Name, Acme))!.NextRunAt);
    }

    [Theory]
    [InlineData("13:50", 14)]
    [InlineData("14:05", 15)]
    public async Task A_rolling_release_that_moves_a_daily_job_to_an_earlier_hour_runs_it_that_day(
        string start, int hour)
    {
        await using Running old = await StartAsync("0 15 * * *");
        await NextIsAsync(Hour(15));
        _clock.SetUtcNow(At($"2030-03-29 {start}"));
        await using Running next = await StartAsync("0 14 * * *");
        await ChildrenAsync($"{Path}/runners", 2);
        _clock.SetUtcNow(At("2030-03-29 14:10"));
        await old.Host.StopAsync();
        await Eventually.TrueAsync(async () => (await Jobs.GetAsync(Name))!.Schedule == "0 14 * * *", "the new one");

        _clock.SetUtcNow(Hour(hour).AddMinutes(10));
        await RanAsync(Hour(hour), "succeeded");
        await NextIsAsync(Hour(14).AddDays(1));
        Assert.Single(_journal.Runs);
    }

    [Fact]
    public async Task A_key_that_ends_its_process_each_time_is_the_only_one_to_fail()
    {
        const int Keys = 6;
        const string Guilty = "3";
        var running = new ConcurrentDictionary<string, int>();
        await using Running host = await StartByKeyAsync();
        _journal.Work = async (run, lost) =>
        {
            running[run.Key!] = run.Attempt;
            try
            {
                // The guilty one lasts until all others are under way, or have had their last try.
                if (run.Key == Guilty)
                {
                    await Eventually.TrueAsync(
                        () => run.Attempt == 3 || running.Count(one => one.Value == run.Attempt) == Keys, "all run");
                    await Task.Delay(100, lost);
                    await Server.ExpireSessionAsync(host.Source.Current, CancellationToken.None);
                }

                await Task.Delay(run.Key == Guilty || run.Attempt < 3 ? Timeout.Infinite : 500, lost);
            }
            finally
            {
                running.TryRemove(run.Key!, out _);
            }
        };
        await ScheduleAsync(Keys);
        _clock.SetUtcNow(Hour(13));

        IReadOnlyList<CoordJobStatus> keys = [];
        await Eventually.TrueAsync(
            async () => (keys = await Jobs.ListKeysAsync(Name)).All(static key => key.NextRunAt == Hour(14)),
            "all end");
        Assert.Equal(Guilty, Assert.Single(keys, static key => key.HasFailed).Key);
    }

    [Fact]
    public async Task Runs_that_hang_are_named_and_the_keys_behind_them_are_overdue()
    {
        _journal.Work = static (_, lost) => Task.Delay(Timeout.Infinite, lost);
        await using Running host = await StartByKeyAsync(static job => job.MaxConcurrentRuns = 2);
        await ScheduleAsync(5);
        await KnowsAsync(host, 5);
        _clock.SetUtcNow(Hour(13));
        await BegunAsync(2);
        _clock.Advance(TimeSpan.FromMinutes(2));

        string[] hanging = [.. _journal.Runs.Select(static run => run.Key!).Order()];
        string named = $"the runs of ({hanging[0]}, {hanging[1]}|{hanging[1]}, {hanging[0]}) take the places";
        await Eventually.TrueAsync(() => _log.Count(658) > 0, "the log says so");
        Assert.Matches(named, _log.Lines.Single(static line => line.Id == 658).Text);
        Assert.Matches($"{named}.* 3 of its keys", (await HealthAsync(host)).Text);
        CoordJobStatus[] late = [.. (await Jobs.ListKeysAsync(Name)).Where(static key => key.IsOverdue)];
        Assert.Equal(3, late.Length);
        Assert.Matches(named, (await Jobs.GetAsync(Name, late[0].Key!))!.Problem);
    }

    [Fact]
    public async Task A_long_line_that_moves_is_not_late()
    {
        using var ends = new SemaphoreSlim(0);
        _journal.Work = (_, lost) => ends.WaitAsync(lost);
        await using Running host = await StartByKeyAsync(static job => job.MaxConcurrentRuns = 1);
        await ScheduleAsync(4);
        await KnowsAsync(host, 4);
        _clock.SetUtcNow(Hour(13));
        await BegunAsync(1);

        // The first run shows how long one may take.
        _clock.Advance(TimeSpan.FromMinutes(10));
        ends.Release();
        await BegunAsync(2);
        _clock.Advance(TimeSpan.FromMinutes(15));
        await Eventually.TrueAsync(async () => (await HealthAsync(host)).Status == HealthStatus.Healthy, "healthy");
        await Eventually.TrueAsync(
            async () => !(await Jobs.ListKeysAsync(Name)).Any(static key => key.IsOverdue), "no key is overdue");
    }

    [Fact]
    public async Task A_host_whose_clock_is_a_day_ahead_leaves_its_jobs_to_the_others_and_says_so()
    {
        TimeSpan lead = TimeSpan.FromDays(1);
        await using Running wrong = await StartAsync(all => AddBoth(all)
            .AddSingleton(new ReferenceClock(_ => Task.FromResult(DateTimeOffset.UtcNow - lead))));
        await wrong.Jobs.ScheduleAsync("Keyed", Acme, "* * * * * *");
        await Eventually.TrueAsync(() => _log.Has(655, "ahead of that of the database"), "the log says so");
        (HealthStatus status, string? text) = await HealthAsync(wrong);
        Assert.Equal(HealthStatus.Degraded, status);
        Assert.Contains("so it runs no jobs", text, StringComparison.Ordinal);

        // This one compares its clock with the servers'.
        await using (Running right = await StartAsync(all => AddBoth(all)))
        {
            await Eventually.TrueAsync(() => _journal.Runs.DistinctBy(static run => run.Name).Count() == 2, "both run");
            Assert.Equal(1, (await right.Jobs.GetAsync(Name))!.Hosts);
            Assert.Equal(1, (await right.Jobs.GetAsync("Keyed", Acme))!.Hosts);
        }

        _journal.Runs.Clear();
        lead = TimeSpan.Zero;
        await Eventually.TrueAsync(() => _journal.Runs.DistinctBy(static run => run.Name).Count() == 2, "it runs both");
        Assert.Equal((1, 1), (_log.Count(655), _log.Count(656)));

        static IServiceCollection AddBoth(IServiceCollection all) => all.AddSingleton(TimeProvider.System)
            .AddCoordJob<Report>(Name, "* * * * * *").AddCoordJobByKey<Report>("Keyed");
    }

    [Fact]
    public async Task Keys_whose_records_are_from_the_future_show_in_health_and_can_be_rewound()
    {
        await using (await StartByKeyAsync())
        {
            await ScheduleAsync(3);
            await AllRanAsync(23, 3);
        }

        _clock.AdjustTime(Hour(12));
        await using Running host = await StartByKeyAsync();
        await KnowsAsync(host, 3);
        Assert.Matches("its record has reached.*--rewind Report.* 3 of its keys", (await HealthAsync(host)).Text);
        Assert.Equal(1, _log.Count(635));
        Assert.Equal(3, await Jobs.RewindAsync(Name));
        await AllRanAsync(13, 3);
        Assert.Equal(HealthStatus.Healthy, (await HealthAsync(host)).Status);
    }

    [Fact]
    public async Task A_schedule_of_AWS_is_refused_with_our_spelling_but_a_key_that_has_it_goes_on()
    {
        const string Daily = "0 9 * * ? *";
        await using Running host = await StartByKeyAsync();
        ArgumentException refusal =
            await Assert.ThrowsAsync<ArgumentException>(() => Jobs.ScheduleAsync(Name, Acme, Daily));
        Assert.Contains("Write '0 9 * * *'", refusal.Message, StringComparison.Ordinal);

        await Other.CreateAsync($"{Path}/keys/{Acme}", Bytes($$"""
            {"schedule":"{{Daily}}","timeZone":"UTC","after":"2030-03-29T11:00:00Z","next":"2030-03-29T11:09:00Z"}
            """));
        await KeyRanAsync(Acme, At("2030-03-29 11:09"));
        Assert.True(_log.Has(636, "Write '0 9 * * *'"));
        Assert.False(await Jobs.ScheduleAsync(Name, Acme, Daily));
    }

    [Fact]
    public async Task Keys_leave_room_for_locks_and_the_refusal_does_not_quote_the_key()
    {
        await using CoordTestServer small =
            await CoordTestServer.StartAsync(static options => options.Settings["MaxTreeBytes"] = "200000");
        await using CoordDataSource source = small.CreateDataSource(PatientClient.Configure);
        await source.Current.EnsurePathAsync($"{Path}/keys");
        var jobs = new CoordJobs(source);
        string stem = new('租', 100);
        int added = 0;
        Exception? refusal;
        while ((refusal = await Record.ExceptionAsync(
            () => jobs.ScheduleAsync(Name, $"{stem}{added}", "@daily"))) is null)
        {
            Assert.True(++added < 1000, "the tree has a limit");
        }

        Assert.StartsWith($"The key was not added to {Path}/keys,", refusal.Message, StringComparison.Ordinal);
        Assert.True(await jobs.ScheduleAsync(Name, $"{stem}0", "@weekly"));
        foreach (int number in Enumerable.Range(0, 20))
        {
            Assert.NotNull(await source.CreateLock($"/orders/{number}").TryAcquireAsync());
        }
    }

    [Fact]
    public async Task In_a_tree_of_its_own_a_renamed_application_starts_unless_it_names_another()
    {
        await Source.CreateValue($"{Path}/application").SetAsync(Bytes("OldName"));
        await using (await StartAsync(static all => all.AddSingleton<OwnTree>().AddCoordJob<Report>(Name, "@hourly")))
        {
            await NextIsAsync(Hour(13));
        }

        Assert.Equal("OldName", (await Other.GetAsync($"{Path}/application")).GetText());
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            await using Running other = await StartAsync(static all => all.AddSingleton<OwnTree>()
                .AddCoordJob<Report>(Name, "@hourly", static job => job.Application = "Billing"));
            await other.Host.Services.GetRequiredService<JobService>().ExecuteTask!.Soon();
        });
        Assert.Contains("It belongs to the application 'OldName'", refusal.Message, StringComparison.Ordinal);
    }
}
