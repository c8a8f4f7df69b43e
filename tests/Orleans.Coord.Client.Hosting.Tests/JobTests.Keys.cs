using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting.Tests;

// Jobs by key.
public sealed partial class JobTests
{
    private const string HostsPath = "/scheduled-jobs/#hosts";
    private const string Acme = "acme";

    [Fact]
    public async Task Each_key_runs_on_its_own_schedule_until_it_is_changed_or_removed()
    {
        const string Odd = "../ü 😀\0%2F";
        await using Running host = await StartByKeyAsync();
        Assert.True(await Jobs.ScheduleAsync(Name, Odd, "0 14 * * *", "Europe/Berlin"));
        Assert.True(await Jobs.ScheduleAsync(Name, "", "0 14 * * *"));
        Assert.False(await Jobs.ScheduleAsync(Name, "", " 0 14  * * *"));
        _clock.SetUtcNow(Hour(13));
        await KeyRanAsync(Odd, Hour(13));

        Assert.True(await Jobs.ScheduleAsync(Name, Odd, "0 15 * * *"));
        Assert.True(await Jobs.RemoveAsync(Name, ""));
        Assert.False(await Jobs.RemoveAsync(Name, ""));
        _clock.SetUtcNow(Hour(15));
        await KeyRanAsync(Odd, Hour(15));
        Assert.Equal([(Name, Odd), (Name, Odd)], _journal.Runs.Select(static run => (run.Name, run.Key)));
        CoordJobStatus key = Assert.Single(await Jobs.ListKeysAsync(Name));
        Assert.Equal((Odd, 1, 2, Hour(15).AddDays(1)), (key.Key, key.Hosts, key.Runs.Count, key.NextRunAt));
        Assert.Empty(await Jobs.ListAsync());
    }

    [Fact]
    public async Task A_bad_schedule_or_name_is_refused_to_the_caller_and_changes_nothing()
    {
        await using Running host = await StartByKeyAsync();
        await Jobs.ScheduleAsync(Name, Acme, "@hourly");
        await Assert.ThrowsAsync<ArgumentException>(() => Jobs.ScheduleAsync(Name, Acme, "0 25 * * *"));
        await Assert.ThrowsAsync<ArgumentException>(() => Jobs.ScheduleAsync(Name, new('k', 1001), "@daily"));
        foreach (string zone in (string[])["Mars/Olympus", "Europe", "", "../../etc/hostname", "\0"])
        {
            await Assert.ThrowsAsync<ArgumentException>(() => Jobs.ScheduleAsync(Name, Acme, "@daily", zone));
        }

        await Assert.ThrowsAsync<KeyNotFoundException>(() => host.Jobs.ScheduleAsync("Reprot", Acme, "@daily"));
        await Assert.ThrowsAsync<KeyNotFoundException>(() => Jobs.PauseAsync(Name, "nobody"));
        Assert.Equal("@hourly", Assert.Single(await Jobs.ListKeysAsync(Name)).Schedule);
    }

    [Fact]
    public async Task An_application_can_schedule_its_own_keys_before_its_jobs_have_started()
    {
        await using Running host = await StartAsync(static all => all
            .AddHostedService(static services => new Starter(
                () => services.GetRequiredService<CoordJobs>().ScheduleAsync(Name, Acme, "@hourly")))
            .AddCoordJobByKey<Report>(Name));
        _clock.SetUtcNow(Hour(13));
        await KeyRanAsync(Acme, Hour(13));
    }

    [Fact]
    public async Task Keys_are_spread_over_the_hosts_that_have_the_job_and_a_run_costs_two_writes()
    {
        const int Keys = 300;
        await using Running first = await StartByKeyAsync();
        await using Running second = await StartByKeyAsync();
        await using Running third = await StartByKeyAsync();
        await using Running older = await StartAsync(static all => all.AddCoordJobByKey<Report>("Other"));
        await ChildrenAsync(HostsPath, 4);
        await ScheduleAsync(Keys);
        await AllRanAsync(13, Keys);

        // The first round has shown that all hosts know all keys.
        long before = (await Other.SetAsync(Path, default)).Mzxid;
        await AllRanAsync(14, Keys);
        Assert.Equal(2 * Keys, _journal.Runs.Count);
        Assert.InRange((await Other.SetAsync(Path, default)).Mzxid - before, 2 * Keys, 2.2 * Keys);
        int[] shares =
            [.. (await Jobs.ListKeysAsync(Name)).CountBy(static key => key.State.Last!.Host!).Select(one => one.Value)];
        Assert.Equal(3, shares.Length);
        Assert.All(shares, static share => Assert.InRange(share, 90, 110));
    }

    [Fact]
    public async Task Keys_that_wait_for_a_place_are_not_skipped_and_other_jobs_do_not_wait()
    {
        var end = new TaskCompletionSource();
        _journal.Work = (run, _) => run.Key is null ? Task.CompletedTask : end.Task;
        await using Running host = await StartAsync(static all => all
            .AddCoordJobByKey<Report>(
                Name, static job => (job.MaxConcurrentRuns, job.Missed) = (2, MissedOccurrences.Skip))
            .AddCoordJob<Report>("Fixed", "10 * * * *"));
        await ScheduleAsync(5);
        await Eventually.TrueAsync(async () => await Jobs.GetAsync("Fixed") is not null, "the other job has a state");
        await Jobs.PauseAsync("Fixed");
        await KnowsAsync(host, 5);
        _clock.SetUtcNow(Hour(13));
        await BegunAsync(2);
        _clock.Advance(TimeSpan.FromMinutes(30));
        await Jobs.RunNowAsync("Fixed");
        await BegunAsync(3);
        Assert.Equal(2, _journal.Runs.Count(static run => run.Key is not null));

        end.SetResult();
        await BegunAsync(6);
        Assert.Equal(5, _journal.Runs.Count(static run => run.ScheduledFor == Hour(13)));
    }

    [Fact]
    public async Task A_key_skips_what_it_has_missed_without_a_host()
    {
        await using (await StartByKeyAsync())
        {
            await Jobs.ScheduleAsync(Name, Acme, "@hourly");
        }

        _clock.SetUtcNow(At("2030-03-29 15:30"));
        Assert.Equal($"The job Report[{Acme}] is overdue: no host has it.", (await Jobs.GetAsync(Name, Acme))!.Problem);
        await using Running host = await StartByKeyAsync(static job => job.Missed = MissedOccurrences.Skip);
        await Eventually.TrueAsync(async () => (await Jobs.GetAsync(Name, Acme))!.NextRunAt == Hour(16), "it skips");
        Assert.Empty(_journal.Runs);
    }

    [Theory]
    [InlineData("lost session")]
    [InlineData("freed lock")]
    [InlineData("stop")]
    public async Task An_interrupted_run_of_a_key_is_fenced_and_repeated(string cause)
    {
        _journal.Work = static (run, lost) => Task.Delay(run.Attempt == 1 ? Timeout.Infinite : 0, lost);
        await using Running first = await StartByKeyAsync();
        await Jobs.ScheduleAsync(Name, Acme, "@hourly");
        _clock.SetUtcNow(Hour(13));
        await BegunAsync(1);
        CoordTransaction late = _journal.Runs.Single().CreateGuardedTransaction().Create("/late");
        await using Running second = await StartByKeyAsync();
        await KnowsAsync(second, 1);
        await (cause switch
        {
            "stop" => first.Host.StopAsync(),
            "freed lock" => Other.DeleteAsync($"{Path}/runs/{Acme}"),
            _ => Server.ExpireSessionAsync(first.Source.Current),
        });

        await KeyRanAsync(Acme, Hour(13));
        CoordJobRun[] runs = [.. _journal.Runs];
        Assert.Equal([1, 2], runs.Select(static run => run.Attempt));
        Assert.True(runs[1].FencingToken > runs[0].FencingToken);
        await Assert.ThrowsAnyAsync<CoordException>(() => late.CommitAsync());
        Assert.Equal(cause == "stop" ? 0 : 1, (await Jobs.GetAsync(Name, Acme))!.State.Last!.Failures);
        await ChildrenAsync($"{Path}/runs", 0);
    }

    [Fact]
    public async Task A_key_that_is_removed_and_added_again_waits_for_its_cancelled_run()
    {
        var end = new TaskCompletionSource();
        CancellationToken token = default;
        _journal.Work = (_, cancelled) =>
        {
            token = cancelled;
            return end.Task;
        };
        await using Running first = await StartByKeyAsync();
        await Jobs.ScheduleAsync(Name, Acme, "@hourly");
        await Jobs.RunNowAsync(Name, Acme);
        await Eventually.TrueAsync(() => token.CanBeCanceled, "the run has begun");
        await using Running second = await StartByKeyAsync();
        await Jobs.RemoveAsync(Name, Acme);
        await Jobs.ScheduleAsync(Name, Acme, "@hourly");
        await Assert.ThrowsAsync<TransactionFailedException>(
            () => _journal.Runs.Single().CreateGuardedTransaction().Create("/late").CommitAsync());
        await Eventually.TrueAsync(() => token.IsCancellationRequested, "the run is cancelled");

        // By then it is the turn of both hosts. Another key shows that they have looked.
        await Jobs.ScheduleAsync(Name, "witness", "@hourly");
        await KnowsAsync(second, 2);
        _clock.SetUtcNow(Hour(13).AddMinutes(1));
        await BegunAsync(2);
        Assert.Single(_journal.Runs, static run => run.Key == Acme);
        end.SetResult();
        await KeyRanAsync(Acme, Hour(13));
        Assert.Single((await Jobs.GetAsync(Name, Acme))!.Runs);
        Assert.True(_journal.Runs.Last().FencingToken > _journal.Runs.First().FencingToken);
    }

    [Fact]
    public async Task Orders_and_a_new_schedule_during_the_run_of_a_key_are_kept()
    {
        _journal.Work = async (run, token) =>
        {
            await Jobs.PauseAsync(Name, Acme, token);
            await Jobs.ScheduleAsync(Name, Acme, "0 20 * * *", cancellationToken: token);
            await run.CreateGuardedTransaction().Create("/guarded").CommitAsync(token);
            await run.CompleteAsync(static with => with.Create("/done"), token);
        };
        await using Running host = await StartByKeyAsync();
        await Jobs.ScheduleAsync(Name, Acme, "@hourly");
        _clock.SetUtcNow(Hour(13));
        await KeyRanAsync(Acme, Hour(13));
        await ChildrenAsync($"{Path}/runs", 0);
        Assert.NotNull(await Other.ExistsAsync("/done"));
        Assert.True(await Jobs.ResumeAsync(Name, Acme));
        Assert.Equal(Hour(20), (await Jobs.GetAsync(Name, Acme))!.NextRunAt);
    }

    [Fact]
    public async Task Failing_keys_go_to_another_host_log_their_cause_once_and_do_not_grow()
    {
        const int Keys = 30;
        _journal.Work = static (run, _) => throw new IOException($"{run.Key} {new string('ж', 600)}");
        await using Running first = await StartByKeyAsync(static job => job.Retries = 1);
        await using Running second = await StartByKeyAsync(static job => job.Retries = 1);
        await ScheduleAsync(Keys);
        await Task.WhenAll(KnowsAsync(first, Keys), KnowsAsync(second, Keys));
        _clock.SetUtcNow(Hour(13));
        string?[] hosts = await HostsOfLastRunsAsync(CoordJobOutcome.Retrying);
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.All(hosts.Zip(await HostsOfLastRunsAsync(CoordJobOutcome.Failed)), static both =>
            Assert.NotEqual(both.First, both.Second));
        Assert.Equal(2, _log.Lines.Count(static line => line.Level >= LogLevel.Error));
        await Eventually.TrueAsync(
            async () => (await HealthAsync(first)).Text!.Contains("30 of its keys have failed", default),
            "health counts them");

        _journal.Work = static (_, _) => Task.CompletedTask;
        foreach (int hour in (int[])[14, 15, 16, 17])
        {
            await AllRanAsync(hour, Keys);
        }

        await Jobs.PauseAsync(Name, "0");
        Assert.Equal(CoordJobOutcome.Failed, (await Jobs.GetAsync(Name, "0"))!.Runs[^1].Outcome);
        Assert.Equal(JobState.KeyBytes, (await Other.GetAsync($"{Path}/keys/0")).Data.Length);

        async Task<string?[]> HostsOfLastRunsAsync(CoordJobOutcome outcome)
        {
            IReadOnlyList<CoordJobStatus> keys = [];
            await Eventually.TrueAsync(
                async () => (keys = await Jobs.ListKeysAsync(Name)).All(
                    key => key.Runs is [var run, ..] && run.Outcome == outcome),
                $"all are {outcome}");
            return [.. keys.Select(static key => key.State.Last!.Host)];
        }
    }

    [Fact]
    public async Task The_next_host_stands_in_for_one_that_takes_no_keys()
    {
        await using Running host = await StartByKeyAsync();
        await using CoordHandle hung = await Source.CreateGroup(HostsPath).JoinAsync("hung", Bytes(Name));
        await ScheduleAsync(10);
        await KnowsAsync(host, 10);
        _clock.SetUtcNow(Hour(13));
        await BegunAsync(5);
        _clock.Advance(TimeSpan.FromSeconds(20));
        await BegunAsync(10);
    }

    [Fact]
    public async Task A_key_that_holds_something_else_stops_no_other()
    {
        await using Running host = await StartByKeyAsync();
        await Other.CreateAsync($"{Path}/keys/junk", Bytes("[1]"));
        await Other.CreateAsync($"{Path}/keys/mars", Bytes("""
            {"schedule":"@daily","timeZone":"Mars/Olympus","after":"2020-01-01T00:00:00Z","next":"2020-01-02T00:00:00Z"}
            """));
        await Other.DeleteAsync($"{Path}/runs");
        await Jobs.ScheduleAsync(Name, Acme, "@hourly");
        _clock.SetUtcNow(Hour(13));
        await KeyRanAsync(Acme, Hour(13));
        await Jobs.RemoveAsync(Name, "junk");
        await Eventually.TrueAsync(
            async () => (await HealthAsync(host)).Text!.Contains("does not know the time zone", default), "the cause");
        await Jobs.ScheduleAsync(Name, "mars", "@daily");
        await Eventually.TrueAsync(async () => (await HealthAsync(host)).Status == HealthStatus.Healthy, "healthy");
    }

    private static Task KnowsAsync(Running host, int keys) => Eventually.TrueAsync(
        () => ((KeyedJobRunner)host.Host.Services.GetRequiredService<JobService>().Jobs[0].Runner).Statuses().Count
            == keys,
        $"the host knows {keys} keys");

    private Task<Running> StartByKeyAsync(Action<CoordJobOptions>? configure = null) =>
        StartAsync(all => all.AddCoordJobByKey<Report>(Name, WithoutGrace + configure));

    private async Task ScheduleAsync(int keys) =>
        await Task.WhenAll(Enumerable.Range(0, keys).Select(key => Jobs.ScheduleAsync(Name, $"{key}", "@hourly")));

    private Task KeyRanAsync(string key, DateTimeOffset occurrence) => Eventually.TrueAsync(
        async () => (await Jobs.GetAsync(Name, key))!.Runs is [{ Outcome: CoordJobOutcome.Succeeded } run, ..]
            && run.ScheduledFor == occurrence,
        $"the run for {occurrence} has succeeded");

    private async Task AllRanAsync(int hour, int keys)
    {
        _clock.SetUtcNow(Hour(hour));
        await Eventually.TrueAsync(
            () => _journal.Runs.Count(run => run.ScheduledFor == Hour(hour)) >= keys, $"all keys have run at {hour}");
        await ChildrenAsync($"{Path}/runs", 0);
    }
}
