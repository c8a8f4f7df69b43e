using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Client.Hosting.Tests;

// Jobs, and the life of their hosts.
public sealed partial class JobTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("acme")]
    public async Task A_run_that_ends_within_the_grace_of_a_stop_has_succeeded(string? key)
    {
        var end = new TaskCompletionSource();
        _journal.Work = (_, _) => end.Task;
        Action<CoordJobOptions> patient = static job => job.StopGrace = TimeSpan.FromHours(1);
        await using Running host = await (key is null ? StartAsync("@hourly", patient) : StartByKeyAsync(patient));
        await (key is null ? NextIsAsync(Hour(13)) : Jobs.ScheduleAsync(Name, key, "@hourly"));
        _clock.SetUtcNow(Hour(13));
        await BegunAsync(1);

        Task stopping = host.Host.StopAsync();
        await ChildrenAsync(HostsPath, 0);
        _clock.SetUtcNow(Hour(14));
        end.SetResult();
        await stopping.Soon();
        CoordJobStatus? job = await (key is null ? Jobs.GetAsync(Name) : Jobs.GetAsync(Name, key));
        Assert.Equal(CoordJobOutcome.Succeeded, Assert.Single(job!.Runs).Outcome);
    }

    [Fact]
    public async Task A_host_that_stops_waiting_cuts_the_grace_short()
    {
        CancellationToken token = default;
        _journal.Work = (_, cancelled) => Task.Delay(Timeout.Infinite, token = cancelled);
        await using Running host = await StartAsync("@hourly", static job => job.StopGrace = TimeSpan.FromHours(1));
        await NextIsAsync(Hour(13));
        _clock.SetUtcNow(Hour(13));
        await Eventually.TrueAsync(() => token.CanBeCanceled, "the run has begun");
        await host.Host.StopAsync(TimeSpan.FromMilliseconds(10));
        await Eventually.TrueAsync(() => token.IsCancellationRequested, "the run is cancelled");
    }

    [Fact]
    public async Task A_run_that_returns_after_its_time_out_has_failed_and_is_not_repeated()
    {
        _journal.Work = static async (_, token) =>
            await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await using Running host = await StartAsync("@hourly", static job => job.Timeout = TimeSpan.FromMinutes(5));
        await NextIsAsync(Hour(13));
        _clock.SetUtcNow(Hour(13));
        await BegunAsync(1);
        _clock.Advance(TimeSpan.FromMinutes(5));
        await Eventually.TrueAsync(async () => (await Jobs.GetAsync(Name))!.Runs[0].EndedAt is not null, "its end");
        CoordJobStatus job = (await Jobs.GetAsync(Name))!;
        Assert.Equal((CoordJobOutcome.Failed, Hour(14)), (Assert.Single(job.Runs).Outcome, job.NextRunAt));
    }

    [Fact]
    public async Task A_start_that_fails_uses_up_no_occurrence()
    {
        await using (await StartAsync("@hourly"))
        {
            await NextIsAsync(Hour(13));
        }

        _clock.SetUtcNow(Hour(13));
        await Assert.ThrowsAsync<IOException>(() => StartAsync(all => all
            .AddCoordJob<Report>(Name, "@hourly")
            .AddCoordJobByKey<Report>("Witness")
            .AddHostedService(_ => new Starter(async () =>
            {
                // The names are claimed, and the job has had more round trips than its election and claim need.
                await ChildrenAsync("/scheduled-jobs/Witness", 3);
                for (int trip = 0; trip < 50; trip++)
                {
                    await Other.SetAsync("/scheduled-jobs/Witness", default);
                }

                throw new IOException("A setting is missing");
            }))));
        Assert.Empty(_journal.Runs);

        await using Running host = await StartAsync("@hourly");
        await RanAsync(Hour(13), "succeeded");
        Assert.Equal(1, Assert.Single(_journal.Runs).Attempt);
    }

    [Fact]
    public async Task Jobs_that_may_not_create_their_znodes_say_so_once_and_run_when_they_may()
    {
        const string Refused = "Refused";
        var seen = new ConcurrentQueue<string>();
        using MeterListener meters = Listen(seen);
        var readOnly = new Acl(Permissions.Read | Permissions.Admin, "world", "anyone");
        await Other.CreateAsync("/scheduled-jobs", default, acl: [readOnly]);
        await using Running host = await StartAsync(
            static all => all.AddCoordJob<Report>(Refused, "@hourly").AddCoordJobByKey<Report>("Keyed"));
        await MeasuredAsync(meters, seen, $"coord.job.failed {Refused} 1");
        await MeasuredAsync(meters, seen, "coord.job.failed Keyed 1");
        (HealthStatus status, string? text) = await HealthAsync(host);
        Assert.Equal(HealthStatus.Degraded, status);
        Assert.Matches("The job Refused cannot run here: .*/scheduled-jobs/Refused.*The job Keyed cannot run", text);
        Assert.Equal(1, _log.Count(638));

        await Other.SetAclAsync("/scheduled-jobs", [new(Permissions.All, "world", "anyone")]);
        await Eventually.TrueAsync(async () => (await HealthAsync(host)).Status == HealthStatus.Healthy, "healthy");
    }

    [Fact]
    public async Task The_history_has_the_inner_exception_of_the_job_and_not_that_of_a_disposal()
    {
        await using Running host = await StartAsync(
            static all => all.AddCoordJob<Brittle>(Name, "@hourly", static job => job.Retries = 0));
        await NextIsAsync(Hour(13));
        _clock.SetUtcNow(Hour(13));
        await RanAsync(Hour(13), "failed");
        Assert.Matches(
            "^InvalidOperationException: x+ ---> IOException: The disk is full$",
            (await Jobs.GetAsync(Name))!.Runs[0].Error);
        Assert.True(_log.Has(639, "Cannot flush"));
    }

    [Fact]
    public async Task Idle_jobs_send_no_request()
    {
        const string Idle = "Idle";
        var seen = new ConcurrentQueue<string>();
        using MeterListener meters = Listen(seen);
        await using Running host = await StartAsync(
            static all => all.AddCoordJob<Report>(Idle, "@yearly").AddCoordJobByKey<Report>("IdleKeys"));
        await Jobs.ScheduleAsync("IdleKeys", "acme", "@yearly");
        await MeasuredAsync(meters, seen, $"coord.job.failed {Idle} 0");
        int port = int.Parse(Server.ConnectionString.Split(':')[^1], provider: null);
        long last = Stopwatch.GetTimestamp();
        using var spans = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == CoordClient.TelemetryName,
            Sample = static (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = span =>
                last = port.Equals(span.GetTagItem("server.port")) ? Stopwatch.GetTimestamp() : last,
        };
        ActivitySource.AddActivityListener(spans);
        long before = last;
        await Other.SyncAsync("/");
        Assert.NotEqual(before, last);

        // The gauges' period is 5 s, and the runners wake many times meanwhile.
        await Eventually.TrueAsync(() => Stopwatch.GetElapsedTime(last) > TimeSpan.FromSeconds(6), "all is quiet");
    }

    [Fact]
    public async Task Jobs_spread_over_the_hosts_but_not_during_a_run()
    {
        string[] names = [.. Enumerable.Range(0, 12).Select(static number => $"Job{number}")];
        var end = new TaskCompletionSource();
        _journal.Work = (_, token) => end.Task.WaitAsync(token);
        await using Running first = await StartAsync(AddAll);
        await Eventually.TrueAsync(async () => (await Jobs.ListAsync()).Count == names.Length, "all have a state");
        await Task.WhenAll(names.Select(name => Jobs.RunNowAsync(name)));
        await BegunAsync(names.Length);
        await using Running second = await StartAsync(AddAll);
        await using Running third = await StartAsync(AddAll);
        await ChildrenAsync(HostsPath, 3);
        _clock.Advance(TimeSpan.FromMinutes(1));
        end.SetResult();

        await Eventually.TrueAsync(
            async () =>
            {
                _clock.Advance(TimeSpan.FromSeconds(10));
                LockContender?[] leaders = await Task.WhenAll(names.Select(LeaderOfAsync));
                return leaders.CountBy(static leader => leader?.Identifier ?? "").All(static host => host.Value == 4);
            },
            "each host has four");
        Assert.Equal(names.Order(), _journal.Runs.Select(static run => run.Name).Order());

        Task<LockContender?> LeaderOfAsync(string name) =>
            Source.CreateElection($"/scheduled-jobs/{name}/runners", "").GetLeaderAsync();

        void AddAll(IServiceCollection all) => Array.ForEach(names, name => all.AddCoordJob<Report>(name, "@yearly"));
    }

    private Task BegunAsync(int runs) => Eventually.TrueAsync(() => _journal.Runs.Count >= runs, $"{runs} runs");

    private sealed class Starter(Func<Task> start) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => start();

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Brittle : ICoordJob, IAsyncDisposable
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
            throw new InvalidOperationException(new('x', 1000), new IOException("The disk is full"));

        public ValueTask DisposeAsync() => ValueTask.FromException(new IOException("Cannot flush"));
    }
}
