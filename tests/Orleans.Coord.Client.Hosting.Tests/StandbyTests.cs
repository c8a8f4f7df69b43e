using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>Hosts that take no work, and leader services that fail.</summary>
public sealed class StandbyTests : WithHosts
{
    [Fact]
    public async Task A_host_on_standby_takes_locks_but_no_work_and_two_slots_can_swap()
    {
        await using TestHost staging = await StartAsync("staging", AddAll, standby: "true");
        await staging.Get<CoordSingletons>().AddAsync("poller", "acme");
        await staging.Get<CoordJobs>().RequestAsync("Keyed", "globex");
        await staging.Get<CoordJobs>().RequestAsync("Fixed");
        await using CoordHandle held = await staging.Get<CoordDataSource>().CreateLock("/orders/1").AcquireAsync();
        Assert.Matches(
            "The job Fixed does not run: this host is on standby.*The singleton importer does not run",
            await staging.ProblemsAsync());

        await using TestHost production = await StartAsync("production", AddAll);
        await Seen.SharesAsync("production 5");
        Assert.Equal((5, ""), (Seen.Begun.Count, await staging.ProblemsAsync()));
        await StandbysAsync(true, false);

        for (int swap = 0; swap < 2; swap++)
        {
            (TestHost from, TestHost to) = swap == 0 ? (production, staging) : (staging, production);
            from.SetStandby("true");
            await Seen.SharesAsync("");
            await StandbysAsync(true, true);
            to.SetStandby("false");
            await Seen.SharesAsync(swap == 0 ? "staging 5" : "production 5");
        }

        Assert.True(held.IsHeld);
        Assert.Empty(Seen.Faults);
        Assert.Equal(0, (await production.Get<CoordJobs>().GetAsync("Fixed"))!.State.Last!.Failures);
        Assert.DoesNotContain(Log.Lines, static line => line.Level >= LogLevel.Warning);
    }

    [Fact]
    public async Task A_setting_that_cannot_be_read_stops_the_start_and_later_changes_nothing()
    {
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync("ann", AddAll, "yes"));
        Assert.Equal("'Coord:Standby' is 'yes'; it must be true or false.", refusal.Message);

        await using TestHost ann = await StartAsync("ann", AddAll, standby: "true");
        ann.SetStandby("no");
        Assert.Equal((false, 1), (ann.Get<WorkHost>().Gate.IsOpen, Log.Count(654)));
    }

    [Fact]
    public async Task A_leader_service_that_throws_stands_again_and_health_says_so_while_that_lasts()
    {
        Seen.Work = static (_, _, _) => throw new HttpRequestException("The feed is away");
        await using TestHost ann = await StartAsync("ann", AddFeed);
        await using TestHost bob = await StartAsync("bob", AddFeed);
        await Eventually.TrueAsync(
            () => Seen.Begun.CountBy(one => one.Host).Count(host => host.Value > 1) == 2, "terms");
        Assert.Equal(
            "Degraded: The leader service Feed fails: HttpRequestException: The feed is away.",
            await ann.ProblemsAsync());
        Assert.True(Log.Has(4, "The feed is away"));

        // The one that waits behind a leader that lasts recovers too.
        Seen.Work = Witness.Forever;
        await Eventually.TrueAsync(async () => await ann.ProblemsAsync() + await bob.ProblemsAsync() == "", "health");
        await Eventually.TrueAsync(
            async () =>
                (await RecordsAsync()).Count(static one => one.Leaders is [{ Leads: true, Error: not null }]) == 1,
            "one says that it leads");
        Assert.False(ann.Get<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
    }

    [Fact]
    public async Task A_leader_service_on_a_keyed_client_obeys_standby_and_may_throw_anything_then()
    {
        Seen.Work = static async (_, _, lost) =>
        {
            await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new IOException("The query was cancelled");
        };
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection();
        builder.Services.AddSingleton<ILoggerFactory>(Log)
            .AddKeyedCoordClient("other", options =>
            {
                PatientClient.Configure(options);
                options.ConnectionString = Server.ConnectionString;
            })
            .AddHostedService(all => new Feed(all.GetRequiredKeyedService<CoordDataSource>("other"), new("ann", Seen)));
        await using var ann = new TestHost(builder.Build());
        await ann.Host.StartAsync();
        await Seen.SharesAsync("ann 1");
        ann.SetStandby("true");
        await ChildrenAsync("/feed", 0);
        Assert.Equal((true, 0), (Log.Has(11, "The query was cancelled"), Log.Count(4)));
        Assert.Null(Assert.Single(ann.Get<WorkHost>().Leaders).Error);
    }

    private static void AddFeed(IServiceCollection all) => all.AddHostedService<Feed>();

    private static void AddAll(IServiceCollection all)
    {
        all.AddHostedService<Feed>().AddCoordSingleton<Poller>("importer").AddCoordSingletonByKey<Poller>("poller")
            .AddCoordJob<Job>("Fixed", WithoutGrace).AddCoordJobByKey<Job>("Keyed", WithoutGrace)
            .AddHealthChecks().AddCoordJobs();

        static void WithoutGrace(CoordJobOptions job) => job.StopGrace = TimeSpan.Zero;
    }

    private async Task<IEnumerable<ProcessRecord>> RecordsAsync() =>
        (await Source.CreateGroup(ProcessRecord.Parent).GetMembersAsync())
            .Select(static member => ProcessRecord.Parse(member.Data.Span)!);

    private Task StandbysAsync(params bool[] standbys) => Eventually.TrueAsync(
        async () => (await RecordsAsync()).Select(static one => one.Standby).OrderDescending().SequenceEqual(standbys),
        "the processes say whether they are on standby");

    internal sealed class Job(Place place) : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
            place.Witness.RunAsync(run.Name, place.Name, run.FencingToken, cancellationToken);
    }
}
