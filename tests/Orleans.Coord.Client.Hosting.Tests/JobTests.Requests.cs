using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting.Tests;

// Jobs that run when code asks.
public sealed partial class JobTests
{
    [Theory]
    [InlineData(null)]
    [InlineData(Acme)]
    public async Task Requests_share_a_run_that_has_not_begun_and_a_later_one_causes_one_more(string? key)
    {
        using var ends = new SemaphoreSlim(0);
        _journal.Work = (_, lost) => ends.WaitAsync(lost);
        await (await StartOnRequestAsync(key)).DisposeAsync();
        Assert.Single(await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => RequestAsync(key))), true);

        await using Running host = await StartOnRequestAsync(key);
        await BegunAsync(1);
        Assert.Equal((true, false), (await RequestAsync(key), await RequestAsync(key)));
        ends.Release(3);
        await RestsAsync(key, runs: 2);
        Assert.Equal(2, _journal.Runs.DistinctBy(static run => run.OccurrenceId).Count());
        Assert.All(_journal.Runs, static run => Assert.NotNull(run.RequestedBy));
        _clock.Advance(TimeSpan.FromDays(1));
        Assert.Equal(HealthStatus.Healthy, (await HealthAsync(host)).Status);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(Acme)]
    public async Task A_request_is_never_merged_into_a_retry(string? key)
    {
        _journal.Work = (_, _) => _journal.Runs.Count == 1 ? throw new IOException("Away") : Task.CompletedTask;
        await using Running host = await StartOnRequestAsync(key);
        await RequestAsync(key);
        await Eventually.TrueAsync(
            async () => await StatusAsync(key) is { Runs: [{ Outcome: CoordJobOutcome.Retrying }] }, "it has thrown");
        Assert.True(await RequestAsync(key));
        _clock.Advance(TimeSpan.FromSeconds(1));
        await RestsAsync(key, runs: 3);
        Assert.Equal([1, 2, 1], _journal.Runs.Select(static run => run.Attempt));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(Acme)]
    public async Task A_pause_holds_a_request_back_and_an_operator_can_run_it(string? key)
    {
        await using Running host = await StartOnRequestAsync(key);
        await RequestAsync(key);
        await RestsAsync(key, runs: 1);
        await (key is null ? Jobs.PauseAsync(Name) : Jobs.PauseAsync(Name, key));
        await RequestAsync(key);
        await Task.Delay(300);
        Assert.Single(_journal.Runs);
        Assert.True(await (key is null ? Jobs.RunNowAsync(Name) : Jobs.RunNowAsync(Name, key)));
        await RestsAsync(key, runs: 2);

        await RequestAsync(key);
        await (key is null ? Jobs.ResumeAsync(Name) : Jobs.ResumeAsync(Name, key));
        await RestsAsync(key, runs: 3);
    }

    [Fact]
    public async Task An_application_can_request_its_own_job_before_it_has_started_and_the_schedule_goes_on()
    {
        await using Running host = await StartAsync(static all => all
            .AddHostedService(static services => new Starter(
                () => services.GetRequiredService<CoordJobs>().RequestAsync(Name)))
            .AddCoordJob<Report>(Name, "@hourly").AddCoordJobByKey<Report>("Keyed"));
        await RanAsync(Hour(12), "succeeded");
        await NextIsAsync(Hour(13));
        foreach (CoordJobs jobs in (CoordJobs[])[Jobs, host.Jobs])
        {
            await Assert.ThrowsAsync<KeyNotFoundException>(() => jobs.RequestAsync("Reprot"));
            await Assert.ThrowsAsync<KeyNotFoundException>(() => jobs.RequestAsync("Keyed"));
            await Assert.ThrowsAsync<KeyNotFoundException>(() => jobs.RequestAsync(Name, Acme));
        }
    }

    [Fact]
    public async Task A_schedule_in_place_of_the_name_is_refused() => Assert.Contains(
        "Its name is a schedule",
        (await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartAsync(static all => all.AddCoordJob<Report>("0 3 * * *")))).Message,
        StringComparison.Ordinal);

    private async Task<Running> StartOnRequestAsync(string? key)
    {
        Running host = await (key is null ? StartAsync(all => all.AddCoordJob<Report>(Name)) : StartByKeyAsync());
        await ChildrenAsync(HostsPath, 1);
        return host;
    }

    private Task<bool> RequestAsync(string? key) =>
        key is null ? Jobs.RequestAsync(Name) : Jobs.RequestAsync(Name, key);

    private Task<CoordJobStatus?> StatusAsync(string? key) =>
        key is null ? Jobs.GetAsync(Name) : Jobs.GetAsync(Name, key);

    private async Task RestsAsync(string? key, int runs)
    {
        await BegunAsync(runs);
        await Eventually.TrueAsync(
            async () => await StatusAsync(key)
                is { RequestedBy: null, NextRunAt: null, Runs: [{ Outcome: CoordJobOutcome.Succeeded }, ..] },
            "nothing is left to do");
        Assert.Equal(runs, _journal.Runs.Count);
    }
}
