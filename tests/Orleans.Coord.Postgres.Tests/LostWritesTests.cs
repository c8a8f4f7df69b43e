using Microsoft.Extensions.Logging;
using Orleans.Coord.Recipes;
using static Orleans.Coord.Postgres.Tests.PostgresServer;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>Replicas whose database goes back, is copied, or is emptied while they run.</summary>
public sealed class LostWritesTests(SharedServer shared) : IClassFixture<SharedServer>
{
    private const string Empty = "TRUNCATE coord_record, coord_silo, coord_cluster, coord_message";

    // Its sessions last for ten minutes, so it cannot have waited for one.
    [PostgresFact]
    public async Task A_lone_replica_whose_tables_are_emptied_tells_its_holder_and_goes_on_at_once()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica replica = await Replica.StartAsync(database);
        CoordHandle held = await replica.Lock.AcquireAsync().Soon();
        for (int test = 1; test <= 4; test++)
        {
            await AskAsync(database, Empty);
            CoordHandle next = await replica.Lock.AcquireAsync().Soon();

            Assert.True(held.HandleLostToken.IsCancellationRequested);
            Assert.True(next.FencingToken > held.FencingToken);
            held = next;
        }

        await Eventually.TrueAsync(() => Errors(replica).Length > 0, "the loss is logged");
        Assert.All(Errors(replica), static line => Assert.Contains("The processes go on", line));
    }

    [PostgresFact]
    public async Task After_a_fail_over_that_loses_a_grant_the_replicas_go_on_once_its_holder_is_told()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica first = await Replica.StartAsync(database, ShortSessions);
        await using Replica second = await Replica.StartAsync(database, ShortSessions);
        await using CoordHandle old = await first.Source.CreateLock("/old").AcquireAsync().Soon();
        await AskAsync(database, "CREATE TABLE standby AS SELECT * FROM coord_record");
        await using CoordHandle lost = await second.Lock.AcquireAsync().Soon();

        await AskAsync(database, "TRUNCATE coord_record; INSERT INTO coord_record SELECT * FROM standby");
        await using CoordHandle next = await first.Lock.AcquireAsync().Soon();

        Assert.True(lost.HandleLostToken.IsCancellationRequested);
        Assert.True(next.FencingToken > lost.FencingToken);

        // The older log still had that lock, and nobody waits for its session a second time.
        await using CoordHandle? freed = await first.Source.CreateLock("/old").TryAcquireAsync().Soon();
        Assert.NotNull(freed);
        await Eventually.TrueAsync(() => Errors(first, second).Length > 0, "the loss is logged");
        Assert.Contains("The processes go on", Assert.Single(Errors(first, second)));
    }

    [PostgresFact]
    public async Task With_the_option_a_replica_refuses_a_database_that_has_gone_back()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica replica =
            await Replica.StartAsync(database, static coord => coord.StopAfterLostWrites = true);

        await AskAsync(database, "TRUNCATE coord_record");

        await Eventually.TrueAsync(
            () => replica.Lines.Any(static line => line.Text.Contains("stop all silos", StringComparison.Ordinal)),
            "it says what to do");
        Assert.Equal(0, replica.Silo!.Report().ServedEpoch);
    }

    private static void ShortSessions(CoordPostgresOptions coord)
    {
        coord.SessionTimeout = TimeSpan.FromSeconds(10);
        coord.Settings["MaxSessionTimeoutMs"] = "10000";
    }

    // Each holder that loses its session says so too.
    private static string[] Errors(params Replica[] replicas) =>
    [
        .. replicas.SelectMany(static replica => replica.Lines)
            .Where(static line => line.Level >= LogLevel.Error && !line.Category.EndsWith(".CoordClient"))
            .Select(static line => line.Text),
    ];
}
