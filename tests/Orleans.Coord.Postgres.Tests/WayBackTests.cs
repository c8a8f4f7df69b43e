using Orleans.Coord.Recipes;
using static Orleans.Coord.Postgres.Tests.AddCoordPostgresTests;
using static Orleans.Coord.Postgres.Tests.PostgresServer;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>
/// What changes in a database only a week after the last older replica has gone, and what changes always.
/// </summary>
public sealed class WayBackTests(SharedServer shared) : IClassFixture<SharedServer>
{
    private const string Key = "SELECT encode(payload, 'escape') FROM coord_record WHERE state_name = 'coord.key'";

    [PostgresFact]
    public async Task The_level_rises_and_the_key_changes_only_after_the_week_whose_start_outlasts_the_replicas()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await (await StartAsync(database, static coord => coord.Settings["FeatureLevel"] = "15")).DisposeAsync();
        await AskAsync(database, "UPDATE coord_record SET modified = now() - interval '2 days'");
        object? dumped = await AskAsync(database, Key);

        long sinceMs;
        await using (Replica upgraded = await StartAsync(database))
        {
            await Eventually.TrueAsync(() => upgraded.Silo!.Stored is (15, not null), "the moment is stored");
            await Task.Delay(1500);
            Assert.Equal(15, upgraded.Silo!.Stored.Level);
            sinceMs = upgraded.Silo.Stored.SinceMs!.Value;
        }

        Assert.Equal(dumped, await AskAsync(database, Key));
        await using Replica later = await StartAsync(database, static coord => coord.WayBack = TimeSpan.FromSeconds(1));
        await using Replica beside =
            await StartAsync(database, static coord => coord.WayBack = TimeSpan.FromSeconds(1));
        await Eventually.TrueAsync(async () => !dumped!.Equals(await AskAsync(database, Key)), "the key changes");
        Assert.Contains(new[] { later, beside }, replica => replica.Silo!.Stored == (16, sinceMs));

        // Both have started with the old key, and neither was told of the new one.
        await using CoordHandle held = await beside.Lock.AcquireAsync().Soon();
        await using Replica newest = await StartAsync(database);
        Assert.Null(await newest.Lock.TryAcquireAsync().Soon());

        int port = later.Silo!.Self.Endpoint.Port;
        Assert.True(await GreetsAsync(port, (string)dumped!));
        await AskAsync(database, "UPDATE coord_record SET modified = now() - interval '25 hours' WHERE key = ''");
        await Eventually.TrueAsync(async () => !await GreetsAsync(port, (string)dumped!), "the dump opens nothing");
    }

    [PostgresFact]
    public async Task Beside_an_open_transaction_no_row_gets_more_than_a_thousand_versions()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica replica = await Replica.StartAsync(database);
        await AskAsync(database, """
            CREATE UNLOGGED TABLE versions (key text);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
                AS 'BEGIN INSERT INTO versions VALUES (NEW.key); RETURN NULL; END';
            CREATE TRIGGER note AFTER UPDATE ON coord_record FOR EACH ROW EXECUTE FUNCTION note()
            """);
        await using var report = new Npgsql.NpgsqlConnection($"{database};Pooling=false");
        await report.OpenAsync();
        await Database.AskAsync(report, "BEGIN; SELECT txid_current()");

        for (int commits = 0; commits < 2100; commits++)
        {
            await replica.Source.Current.SetAsync("/", default).Soon();
        }

        Assert.InRange(
            (long)(await AskAsync(
                database, "SELECT max(n) FROM (SELECT count(*) AS n FROM versions GROUP BY key) AS each"))!,
            1, 1005);
        await Eventually.TrueAsync(
            async () => await AskAsync(database, "SELECT count(*) FROM coord_record WHERE key LIKE '%/head-%'") is 1L,
            "the row that the head has left is deleted");
    }

    private static Task<Replica> StartAsync(string database, Action<CoordPostgresOptions>? configure = null) =>
        Replica.StartAsync(database, configure, environment: "Production");
}
