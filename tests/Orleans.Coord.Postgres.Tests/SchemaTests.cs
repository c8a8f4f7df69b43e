using Microsoft.Extensions.Logging;
using Orleans.Coord.Recipes;
using Orleans.Coord.Server;
using static Orleans.Coord.Postgres.Tests.PostgresServer;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>A web application and its worker, whose accounts have a schema each.</summary>
public sealed class SchemaTests(SharedServer shared) : IClassFixture<SharedServer>
{
    [PostgresFact]
    public async Task A_second_set_of_tables_needs_the_option_and_one_that_exists_logs_an_error()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await AskAsync(
            database,
            "CREATE USER web; CREATE USER worker; CREATE SCHEMA AUTHORIZATION web; CREATE SCHEMA AUTHORIZATION worker");
        string ofWorker = $"{database};Username=worker";
        await using Replica web = await Replica.StartAsync($"{database};Username=web");
        await using CoordHandle held = await web.Lock.AcquireAsync().Soon();

        string refusal = (await Assert.ThrowsAsync<CoordServerException>(() => Replica.StartAsync(ofWorker))).Message;
        Assert.Contains("in the schema 'web', and this account would make them again in 'worker'", refusal);

        await using (Replica apart = await Replica.StartAsync(ofWorker, static coord => coord.Schema = "worker"))
        {
            await using CoordHandle own = await apart.Lock.AcquireAsync().Soon();
            Assert.DoesNotContain(apart.Lines, static line => line.Level == LogLevel.Error);
        }

        await using (Replica asBefore = await Replica.StartAsync(ofWorker))
        {
            await Eventually.TrueAsync(
                () => asBefore.Lines.Any(static line => line.Level == LogLevel.Error && line.Text.Contains("'web'")),
                "it tells of the other tables");
        }

        await AskAsync(
            database, "GRANT USAGE ON SCHEMA web TO worker; GRANT ALL ON ALL TABLES IN SCHEMA web TO worker");
        await using Replica together = await Replica.StartAsync(ofWorker, static coord => coord.Schema = "web");
        Assert.Null(await together.Lock.TryAcquireAsync().Soon());
    }

    [PostgresFact]
    public async Task A_chosen_schema_may_have_any_name_and_is_made_by_the_start_or_by_the_script()
    {
        const string Odd = "It's \"odd\"; $1 @x";
        string database = await shared.Server.NewDatabaseAsync();
        await AskAsync(database, "CREATE USER guest");
        string modest = $"{database};Username=guest";

        string refusal = (await Assert.ThrowsAsync<CoordServerException>(
            () => Replica.StartAsync(modest, static coord => coord.Schema = Odd))).Message;
        await AskAsync(database, refusal.Split("run this script:")[1]);
        await using Replica scripted =
            await Replica.StartAsync(modest, static coord => coord.Schema = Odd, environment: "Test");
        await using Replica made = await Replica.StartAsync(database, static coord => coord.Schema = "made");

        await using CoordHandle one = await scripted.Lock.AcquireAsync().Soon();
        await using CoordHandle other = await made.Lock.AcquireAsync().Soon();
        Assert.Equal(0L, await AskAsync(database, "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"));
    }
}
