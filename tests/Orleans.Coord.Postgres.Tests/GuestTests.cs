using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;
using static Orleans.Coord.Postgres.Tests.PostgresServer;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>The silo of the one call fits the application's start, stop, options and log, and never ends it.</summary>
public sealed class GuestTests(SharedServer shared) : IClassFixture<SharedServer>
{
    [PostgresFact]
    public async Task A_replica_that_is_declared_dead_or_loses_its_row_joins_again_and_keeps_its_lock()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica first = await Replica.StartAsync(database);
        await using Replica second = await Replica.StartAsync(database);
        await using CoordHandle held = await first.Lock.AcquireAsync().Soon();

        WeakReference former = await RejoinAsync(first, database, "UPDATE coord_silo SET status = 6");
        await RejoinAsync(first, database, "DELETE FROM coord_silo");

        await Eventually.TrueAsync(
            async () => (await first.HealthAsync()).Status == HealthStatus.Healthy, "the replica is healthy");
        Assert.Null(await second.Lock.TryAcquireAsync().Soon());
        await first.Source.Current.SyncAsync().Soon();
        Assert.True(held.IsHeld);
        await Eventually.TrueAsync(() => IsCollected(former), "nothing refers to the former silo");
    }

    [PostgresFact]
    public async Task A_replica_that_joins_again_still_knows_what_the_database_has_lost()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica replica = await Replica.StartAsync(database);
        await replica.Source.Current.SyncAsync().Soon();
        long epoch = replica.Silo!.Report().Epoch;

        // The log is lost between two silos: the next one's start waits for its turn meanwhile.
        await using var connection = new Npgsql.NpgsqlConnection($"{database};Pooling=false");
        await connection.OpenAsync();
        await using Npgsql.NpgsqlTransaction turn = await Tables.TakeTurnAsync(connection);
        Task rejoining = RejoinAsync(replica, database, "UPDATE coord_silo SET status = 6");
        const string Waits = "SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted";
        await Eventually.TrueAsync(async () => await Database.AskAsync(connection, Waits) is 1, "the start waits");
        await Database.AskAsync(connection, "DELETE FROM coord_record");
        await turn.CommitAsync();
        await rejoining;

        // With a fresh memory, it would found an empty log of the same epoch beside its own holders.
        await Eventually.TrueAsync(
            () => replica.Silo!.Report().ServedEpoch > epoch
                || replica.Silo.Trouble?.Contains("lost writes", StringComparison.Ordinal) == true,
            "the new silo notices the loss");
    }

    [PostgresFact]
    public async Task A_replica_whose_part_in_the_log_fails_begins_anew_and_leaps_as_a_new_process_would()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica owner = await Replica.StartAsync(database);
        await using Replica replica = await Replica.StartAsync(database);
        SiloAddress former = replica.Silo!.Self;

        // A defect: the loop that follows the owner throws.
        const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
        typeof(Server.Owner.OwnerSilo).GetField("_ownership", Private)!.SetValue(replica.Silo, null);
        await Eventually.TrueAsync(() => replica.Silo?.Self.Equals(former) == false, "the replica joins again");
        await owner.Host.StopAsync();
        long before = await NextTokenAsync();

        // While it is away, another owner could give out tokens that the database then loses.
        await RejoinAsync(replica, database, "UPDATE coord_silo SET status = 6");
        Assert.InRange(await NextTokenAsync() - before, 10_000, long.MaxValue);

        async Task<long> NextTokenAsync()
        {
            await using CoordHandle held = await replica.Lock.AcquireAsync().Soon();
            return held.FencingToken;
        }
    }

    [PostgresFact]
    public async Task A_lock_and_a_schedule_work_before_the_start_and_in_a_service_above_the_call()
    {
        string database = await shared.Server.NewDatabaseAsync();
        HostApplicationBuilder early = Replica.Add(Replica.Builder(), database);
        early.Services.AddCoordJobByKey<Nothing>("report");
        await using var before = new Replica(early.Build());
        await (await before.Lock.AcquireAsync().Soon()).DisposeAsync();
        var jobs = before.Services.GetRequiredService<CoordJobs>();
        Assert.True(await jobs.ScheduleAsync("report", "a", "@daily").Soon());
        await before.Host.StartAsync().Soon();

        // This one has no jobs itself.
        HostApplicationBuilder above = Replica.Builder();
        above.Services.AddHostedService<Migration>();
        await using Replica replica = await Replica.StartAsync(Replica.Add(above, database));
        Assert.Single(await replica.Services.GetRequiredService<CoordJobs>().ListKeysAsync("report").Soon());
    }

    [PostgresFact]
    public async Task A_first_use_that_is_refused_says_why_and_a_later_one_tries_again()
    {
        string name = $"late_{Guid.NewGuid():N}";
        await using var replica = new Replica(
            Replica.Add(Replica.Builder(), $"{shared.Server.ConnectionString};Database={name}").Build());

        var refusal = await Assert.ThrowsAnyAsync<CoordException>(() => replica.Lock.AcquireAsync().Soon());
        Assert.Contains(name, refusal.Message, StringComparison.Ordinal);

        await AskAsync(shared.Server.ConnectionString, $"CREATE DATABASE {name}");
        await using CoordHandle held = await replica.Lock.AcquireAsync().Soon();
    }

    [PostgresFact]
    public async Task A_stop_passes_locks_on_after_the_services_unless_work_outlasts_it_and_nobody_warns()
    {
        string database = await shared.Server.NewDatabaseAsync();
        HostApplicationBuilder builder = Replica.Builder();
        builder.Services.AddSingleton<Worker>().AddHostedService(static all => all.GetRequiredService<Worker>());
        await using Replica owner = await Replica.StartAsync(Replica.Add(builder, database));
        await using Replica slow = await Replica.StartAsync(database);
        await using Replica last = await Replica.StartAsync(database);
        Worker worker = owner.Services.GetRequiredService<Worker>();
        await worker.Holds.Task.Soon();
        CoordHandle forgotten = await owner.Lock.AcquireAsync().Soon();
        CoordHandle busy = await slow.Source.CreateLock("/busy").AcquireAsync().Soon();
        _ = owner.Source.CreateLock("/busy").AcquireAsync();
        await Eventually.TrueAsync(
            async () => (await last.Source.Current.GetChildrenAsync("/busy")).Names.Count == 2, "the waiter queues");

        Task<CoordHandle> next = last.Lock.AcquireAsync();
        bool wasToldFirst = false;
        forgotten.HandleLostToken.Register(() => wasToldFirst = !((IAsyncResult)next).AsyncWaitHandle.WaitOne(300));

        await owner.Host.StopAsync().Soon();
        await next.Soon();
        Assert.True(worker.HasHeldToItsEnd);
        Assert.True(wasToldFirst);
        Assert.Single((await last.Source.Current.GetChildrenAsync("/busy")).Names);

        await slow.Host.StopAsync(new CancellationToken(canceled: true)).Soon();
        await ((IAsyncDisposable)slow.Host).DisposeAsync();
        Assert.True(busy.HandleLostToken.IsCancellationRequested);
        Assert.Null(await last.Source.CreateLock("/busy").TryAcquireAsync().Soon());

        // A request that only waits may outlast the stop too.
        await using Replica waiting = await Replica.StartAsync(database);
        await (await waiting.Source.CreateLock("/earlier").AcquireAsync().Soon()).DisposeAsync();
        _ = waiting.Source.CreateLock("/busy").AcquireAsync();
        await Eventually.TrueAsync(
            async () => (await last.Source.Current.GetChildrenAsync("/busy")).Names.Count == 2, "the request queues");
        await waiting.Host.StopAsync(new CancellationToken(canceled: true)).Soon();
        Assert.Single((await last.Source.Current.GetChildrenAsync("/busy")).Names);

        // A last flush, while the host's services are disposed, fails and does not hang.
        await Assert.ThrowsAsync<CoordTimeoutException>(() => owner.Lock.AcquireAsync().Soon());
        Assert.All([owner, last], static replica => Assert.StartsWith(
            "The processes of Shop keep their data", Assert.Single(replica.Lines).Text, StringComparison.Ordinal));
    }

    [PostgresFact]
    public async Task The_configuration_and_the_clients_options_count_as_they_are_when_the_host_is_built()
    {
        string database = await shared.Server.NewDatabaseAsync();
        HostApplicationBuilder builder = Replica.Builder();
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:db", "Host=127.0.0.1;Port=1")]);
        builder.AddCoordPostgres(builder.Configuration.GetConnectionString("db"));
        builder.Services.Configure<CoordClientOptions>(static client => client.SessionTimeout = TimeSpan.FromMinutes(2))
            .AddKeyedCoordClient("other", builder.Configuration.GetSection("Coord"));

        // As a test's factory does.
        builder.Configuration.AddInMemoryCollection(
        [
            new("ConnectionStrings:db", database), new("ConnectionStrings:other", "127.0.0.1:1"),
            new("Coord:MaxTreeBytes", "1048576"), new("Coord:MaxRequestBytes", "600000"), new("Coord:Standby", "false"),
        ]);
        await using Replica replica = await Replica.StartAsync(builder);

        CoordClient client = await replica.Source.GetAsync();
        Assert.Equal(TimeSpan.FromMinutes(2), client.SessionTimeout);
        await Assert.ThrowsAnyAsync<Exception>(() => client.CreateAsync("/large", new byte[700_000]));
        Assert.Null(await client.ExistsAsync("/large"));
        var full = await Assert.ThrowsAnyAsync<CoordException>(async () =>
        {
            for (int i = 0; i < 5; i++)
            {
                await client.CreateAsync($"/{i}", new byte[500_000]);
            }
        });
        Assert.Contains("Coord:MaxTreeBytes", full.Message, StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task The_configuration_opens_no_port_and_the_log_names_what_it_has_in_vain()
    {
        HostApplicationBuilder builder = Replica.Builder();
        builder.Configuration.AddInMemoryCollection(
        [
            new("Coord:ClientPort", "0"), new("Coord:FourLetterWords", "ruok"), new("Coord:Name", "Bound"),
            new("Coord:Address", "192.0.2.1"), new("Coord:MaxTreeByte", "1"),
        ]);
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica replica = await Replica.StartAsync(
            Replica.Add(builder, database, coord => coord.Name = builder.Configuration["Coord:Name"]));

        Assert.Null(await replica.Services.GetRequiredService<Server.CoordSilo>().Serving);
        await replica.Host.StopAsync();
        Assert.Equal(
            ["Coord:Address", "Coord:ClientPort", "Coord:FourLetterWords", "Coord:MaxTreeByte"],
            replica.Lines.Where(static line => line.Level == LogLevel.Warning)
                .Select(static line => line.Text.Split(' ', ',')[3]).Order());
    }

    [PostgresFact]
    public async Task It_runs_beside_an_applications_own_Orleans_and_keeps_the_applications_log_level()
    {
        string database = await shared.Server.NewDatabaseAsync();
        HostApplicationBuilder builder = Replica.Add(Replica.Builder(), database);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.UseOrleans(static silo => silo.UseLocalhostClustering(FreePorts.Find(), gatewayPort: 0));
        await using Replica replica = await Replica.StartAsync(builder);

        await using CoordHandle held = await replica.Lock.AcquireAsync().Soon();
        var grains = replica.Services.GetRequiredService<IGrainFactory>();
        Assert.Single(await grains.GetGrain<IManagementGrain>(0).GetHosts());
        Assert.Empty(replica.Lines);
    }

    [Theory]
    [InlineData("Host=a", "Host=b", "Host=b", "Host=b")]
    [InlineData("db", "Host=b", "Host=a", "Host=b")]
    [InlineData("Host=own", "Host=b", "Host=b", "Host=own")]
    [InlineData("Host=a", "Host=b", "Host=a", null)]
    public void The_argument_follows_the_entry_that_it_came_from(string given, string db, string copy, string? expected)
    {
        var configuration = new ConfigurationManager();
        configuration.AddInMemoryCollection([new("ConnectionStrings:db", "Host=a"), new("Reports", "Host=a")]);
        var connection = new GivenConnection(given, configuration);
        (configuration["ConnectionStrings:db"], configuration["Reports"]) = (db, copy);

        if (expected is null)
        {
            Assert.Throws<Coord.Runtime.StartupException>(() => connection.Read(configuration));
        }
        else
        {
            Assert.Equal(expected, connection.Read(configuration));
        }
    }

    // Changes the row of a replica's silo, and returns that silo once the next one has joined.
    private static async Task<WeakReference> RejoinAsync(Replica replica, string database, string change)
    {
        (WeakReference former, SiloAddress address) = SiloOf(replica);
        await AskAsync(
            database,
            $"{change} WHERE port = {address.Endpoint.Port}; UPDATE coord_cluster SET version = version + 1");
        await Eventually.TrueAsync(() => replica.Silo?.Self.Equals(address) == false, "the replica joins again");
        return former;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (WeakReference, SiloAddress) SiloOf(Replica replica) => (new(replica.Silo), replica.Silo!.Self);

    private static bool IsCollected(WeakReference weak)
    {
        Thread.Sleep(200);
        GC.Collect();
        return !weak.IsAlive;
    }

    private sealed class Nothing : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Migration(CoordDataSource source) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken) =>
            await (await source.CreateLock("/migration").AcquireAsync(cancellationToken)).DisposeAsync();

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Worker(CoordDataSource source) : BackgroundService
    {
        public TaskCompletionSource Holds { get; } = new();

        public bool HasHeldToItsEnd { get; private set; }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using CoordHandle held = await source.CreateLock("/worker").AcquireAsync(stoppingToken);
            Holds.SetResult();
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await source.Current.SyncAsync(cancellationToken: CancellationToken.None);
            HasHeldToItsEnd = held.IsHeld;
        }
    }
}
