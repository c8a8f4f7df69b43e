using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>Jobs and leader services hand over when their host stops.</summary>
public sealed class HostStopTests : WithOneServer, IDisposable
{
    private const string EverySecond = "* * * * * *";
    private readonly CollectedLog _log = new();
    private readonly ConcurrentQueue<CoordJobRun> _runs = new();
    private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_job_that_ignores_its_token_delays_no_other_hand_over(bool isAddedLast)
    {
        Action<IServiceCollection>[] parts =
        [
            static services => services.AddCoordJob<Stubborn>("Stubborn", EverySecond),
            static services => services.AddCoordJob<Obedient>("Obedient", EverySecond, NoGrace),
            static services => services.AddHostedService<Leader>(),
        ];
        using IHost host = Build(Server.ConnectionString, isAddedLast ? [.. Enumerable.Reverse(parts)] : parts);
        using IHost bystander = Build(
            Server.ConnectionString,
            static services => services.AddCoordJob<Obedient>("Bystander", EverySecond, NoGrace));
        await host.StartAsync();
        await bystander.StartAsync();
        await Eventually.TrueAsync(() => _runs.Count == 3, "all jobs run");
        await ChildrenAsync("/leader", 1);

        Task stopping = host.StopAsync();
        await ChildrenAsync("/scheduled-jobs/Obedient/runners", 0);
        await ChildrenAsync("/leader", 0);
        Assert.Contains("endedAt", (await Other.GetAsync("/scheduled-jobs/Obedient")).GetText());
        Assert.False(stopping.IsCompleted);
        _end.SetResult();
        await stopping.Soon();
        Assert.DoesNotContain("endedAt", (await Other.GetAsync("/scheduled-jobs/Bystander")).GetText());
        await bystander.StopAsync().Soon();
        Assert.DoesNotContain(_log.Entries, static entry => entry.Level >= LogLevel.Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_candidate_has_left_before_a_service_that_was_added_later_stops(bool isUnanswered)
    {
        using var relay = new HoldingRelay(Server.ConnectionString, isUnanswered ? "__lock__" : "no request has this");
        int? left = null;
        using IHost host = Build(relay.Address, services => services.AddHostedService<Leader>().AddHostedService(
            _ => new Silo(async () => left = (await Other.ExistsAsync("/leader"))?.NumChildren ?? 0)));
        await host.StartAsync();
        await ChildrenAsync("/leader", 1);
        Task stopping = host.StopAsync();
        relay.Release();
        await stopping.Soon();
        Assert.Equal(0, left);
    }

    [Fact]
    public async Task A_stop_while_the_claim_commits_costs_no_occurrence()
    {
        using var relay = new HoldingRelay(Server.ConnectionString, "\"running\"");
        using IHost first = Build(relay.Address, AddJob);
        await first.StartAsync();
        await relay.Holds.Soon();
        CancellationToken told = first.Services.GetRequiredService<JobService>().Jobs[0].Host.Stopping;
        Task stopping = first.StopAsync();
        await Eventually.TrueAsync(() => told.IsCancellationRequested, "the stop has reached the jobs");
        relay.Release();
        await stopping.Soon();

        using IHost second = Build(Server.ConnectionString, AddJob);
        await second.StartAsync();
        await Eventually.TrueAsync(() => !_runs.IsEmpty, "the job runs");
        await second.StopAsync().Soon();
        Assert.Equal(1, Assert.Single(_runs).Attempt);
        Assert.DoesNotContain(_log.Entries, static entry => entry.Text.Contains("was interrupted"));

        static void AddJob(IServiceCollection services) => services
            .AddCoordJob<Obedient>(
                "Obedient", EverySecond, static job => (job.AtMostOnce, job.StopGrace) = (true, default));
    }

    [Fact]
    public async Task A_stop_right_after_the_start_logs_no_error_and_leaves_no_candidate()
    {
        for (int round = 0; round < 30; round++)
        {
            using IHost host = Build(Server.ConnectionString, static services =>
                services.AddCoordJob<Obedient>("Obedient", "@yearly").AddHostedService<Leader>());
            await host.StartAsync();
            for (int trip = 0; trip < round % 6; trip++)
            {
                await Other.SyncAsync("/");
            }

            await host.StopAsync().Soon();
            Assert.Equal(0, (await Other.ExistsAsync("/leader"))?.NumChildren ?? 0);
            Assert.Equal(0, (await Other.ExistsAsync("/scheduled-jobs/Obedient/runners"))?.NumChildren ?? 0);
        }

        Assert.DoesNotContain(_log.Entries, static entry => entry.Level >= LogLevel.Error);
    }

    private static void NoGrace(CoordJobOptions job) => job.StopGrace = TimeSpan.Zero;

    private IHost Build(string servers, params Action<IServiceCollection>[] parts)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<ILoggerFactory>(_log).AddSingleton(_runs).AddSingleton(_end)
            .Configure<HostOptions>(static options => options.ShutdownTimeout = Timeout.InfiniteTimeSpan)
            .AddCoordClient(options =>
            {
                PatientClient.Configure(options);
                options.ConnectionString = servers;
                options.SessionTimeout = TimeSpan.FromSeconds(40);
                options.AttemptTimeout = options.CloseTimeout = Eventually.Patience;
            });
        Array.ForEach(parts, add => add(builder.Services));
        return builder.Build();
    }

    private sealed class Obedient(ConcurrentQueue<CoordJobRun> runs) : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
        {
            runs.Enqueue(run);
            return Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }

    private sealed class Stubborn(ConcurrentQueue<CoordJobRun> runs, TaskCompletionSource end) : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
        {
            runs.Enqueue(run);
            return end.Task;
        }
    }

    private sealed class Leader(CoordDataSource source) : LeaderBackgroundService(source, "/leader")
    {
        protected override Task LeadAsync(CoordHandle leadership, CancellationToken lost) =>
            Task.Delay(Timeout.Infinite, lost);
    }

    /// <summary>Stops where a silo does, which ends the way to the servers.</summary>
    private sealed class Silo(Func<Task> stop) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => stop();
    }
}
