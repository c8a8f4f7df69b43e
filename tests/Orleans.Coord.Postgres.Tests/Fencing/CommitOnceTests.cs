using System.Collections.Concurrent;
using System.Data.Common;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Postgres.Tests.Fencing;

public sealed class CommitOnceTests(SharedServer shared) : WithDatabase(shared), IClassFixture<SharedServer>
{
    private const string EverySecond = "* * * * * *";

    [Fact]
    public async Task A_repeat_skips_the_work_and_the_next_occurrence_does_it_in_the_same_row()
    {
        Runs runs = await StartAsync();
        Run first = await runs.NextAsync();
        Assert.True(await first.Of.CommitOnceAsync(Connection(), AddOneAsync));
        await Assert.ThrowsAsync<InvalidOperationException>(() => first.Of.CommitOnceAsync(Connection(), AddOneAsync));
        first.End.SetException(new IOException("The mail server is away"));

        Run repeat = await runs.NextAsync();
        Assert.False(await repeat.Of.CommitOnceAsync(Connection(), AddOneAsync));
        await Assert.ThrowsAsync<InvalidOperationException>(() => repeat.Of.CommitOnceAsync(Connection(), AddOneAsync));
        await Assert.ThrowsAsync<NotHeldException>(() => first.Of.BeginTransactionAsync(Connection()));
        repeat.End.SetResult();

        Assert.True(await (await runs.NextAsync()).Of.CommitOnceAsync(Connection(), AddOneAsync));
        Assert.Equal((2, 1L), (await BalanceAsync(), await AskAsync("SELECT count(*) FROM coord_job")));
    }

    [Fact]
    public async Task Work_that_throws_or_swallows_an_error_records_nothing()
    {
        CoordJobRun run = (await (await StartAsync()).NextAsync()).Of;
        NpgsqlConnection connection = Connection();
        await Assert.ThrowsAsync<IOException>(() => run.CommitOnceAsync(connection, async (transaction, token) =>
        {
            await AddOneAsync(transaction, token);
            throw new IOException();
        }));
        await Assert.ThrowsAsync<PostgresException>(() => run.CommitOnceAsync(
            connection, (_, _) => Assert.ThrowsAsync<PostgresException>(() => connection.ExecuteAsync("SELECT 1/0"))));

        Assert.True(await run.CommitOnceAsync(connection, AddOneAsync));
        Assert.Equal(1, await BalanceAsync());
    }

    [Fact]
    public async Task EF_Cores_strategy_finds_a_commit_whose_answer_was_lost()
    {
        CoordJobRun run = (await (await StartAsync()).NextAsync()).Of;
        var relay = Own(new DatabaseRelay(Database));
        await using var db = new AccountDb(relay.ConnectionString);
        relay.LoseNextCommit();

        bool isCommittedByLastAttempt = await db.Database.CreateExecutionStrategy().ExecuteAsync(
            () => run.CommitOnceAsync(db.Database.GetDbConnection(), async (fenced, token) =>
            {
                db.ChangeTracker.Clear();
                await using IDbContextTransaction? used = await db.Database.UseTransactionAsync(fenced, token);
                (await db.Accounts.SingleAsync(token)).Balance++;
                await db.SaveChangesAsync(token);
            }));

        Assert.Equal((false, 1), (isCommittedByLastAttempt, await BalanceAsync()));
    }

    [Fact]
    public async Task Keys_and_other_trees_have_rows_of_their_own_and_create_the_table_together()
    {
        string[] keys = ["", "a/b\0'", string.Concat(Enumerable.Range(0, 250).Select(n => $"{(char)(0xE000 + n)}"))];
        Runs[] trees = [await StartAsync(), await StartAsync(Own(await CoordTestServer.StartAsync()))];
        foreach (string key in keys)
        {
            await Task.WhenAll(trees.Select(tree => tree.Jobs.ScheduleAsync("Keyed", key, EverySecond)));
        }

        Run[] all = await Task.WhenAll(
            trees.SelectMany(tree => keys.Append<string?>(null).Select(key => tree.NextAsync(key))));
        bool[] committed = await Task.WhenAll(all.Select(run => Task.Run(() => run.Of.CommitOnceAsync(
            Connection(), static (fenced, _) => fenced.Connection!.ExecuteAsync(
                "UPDATE account SET balance = balance + 1"))))).Soon();

        Assert.DoesNotContain(false, committed);
        Assert.Equal((8, 8L), (await BalanceAsync(), await AskAsync("SELECT count(*) FROM coord_job")));
    }

    [Fact]
    public async Task Work_whose_connection_breaks_does_not_commit_without_its_record()
    {
        CoordJobRun run = (await (await StartAsync()).NextAsync()).Of;
        await using var db = new AccountDb(Database);

        await Assert.ThrowsAsync<InvalidOperationException>(() => run.CommitOnceAsync(
            db.Database.GetDbConnection(),
            async (_, token) =>
            {
                (await db.Accounts.SingleAsync(token)).Balance++;
                await BreakAsync(db.Database.GetDbConnection());
                await db.SaveChangesAsync(token);
            }));

        Assert.Equal(0, await BalanceAsync());
    }

    [Fact]
    public async Task A_run_by_hand_is_skipped_although_an_older_host_has_dropped_its_request()
    {
        Runs runs = await StartAsync();
        await runs.Jobs.ScheduleAsync("Keyed", "ann", "0 0 29 2 *");
        await runs.Jobs.RunNowAsync("Keyed", "ann");
        Run first = await runs.NextAsync("ann");
        Assert.True(await first.Of.CommitOnceAsync(Connection(), AddOneAsync));

        CoordClient older = await ClientAsync();
        const string Key = "/scheduled-jobs/Keyed/keys/ann";
        JsonNode state = JsonNode.Parse((await older.GetAsync(Key)).Data.Span)!;
        Assert.True(state["last"]!.AsObject().Remove("request"));
        await older.SetAsync(Key, JsonSerializer.SerializeToUtf8Bytes(state));
        await older.DeleteAsync("/scheduled-jobs/Keyed/runs/ann");

        CoordJobRun repeat = (await runs.NextAsync("ann")).Of;
        Assert.NotEqual(first.Of.OccurrenceId, repeat.OccurrenceId);
        Assert.False(await repeat.CommitOnceAsync(Connection(), AddOneAsync));
    }

    [Theory]
    [InlineData("SELECT")]
    [InlineData("CREATE TABLE coord_job (id text PRIMARY KEY, job text, key text, occurrence text, committed date)")]
    public async Task An_account_that_may_not_create_or_write_the_table_gets_a_script_that_works(string before)
    {
        await AskAsync(before);
        CoordJobRun run = (await (await StartAsync()).NextAsync()).Of;
        string account = $"Clerk {Guid.NewGuid():N}";
        await AskAsync($"CREATE ROLE \"{account}\" LOGIN; GRANT ALL ON account TO \"{account}\"");
        NpgsqlConnection connection = Connection($"{Database};Username={account}");

        string message = (await Assert.ThrowsAsync<InvalidOperationException>(
            () => run.CommitOnceAsync(connection, AddOneAsync))).Message;
        await AskAsync(message[message.IndexOf("CREATE TABLE", StringComparison.Ordinal)..]);

        Assert.True(await run.CommitOnceAsync(connection, AddOneAsync));
    }

    [Fact]
    public async Task The_occurrence_keeps_its_offset_and_is_a_rows_key_in_UTC()
    {
        CoordJobRun run = (await (await StartAsync()).NextAsync()).Of;
        await AskAsync("CREATE TABLE report (at timestamptz PRIMARY KEY)");
        await using DbTransaction transaction = await run.BeginTransactionAsync(Connection());

        DateTime stored = await transaction.Connection!.QuerySingleAsync<DateTime>(
            "INSERT INTO report VALUES (@at) RETURNING at", new { at = run.ScheduledFor.ToUniversalTime() });

        Assert.Equal((TimeSpan.FromHours(9), run.ScheduledFor.UtcDateTime), (run.ScheduledFor.Offset, stored));
    }

    private async Task<Runs> StartAsync(CoordTestServer? server = null)
    {
        HostApplicationBuilder builder = Replica.Builder();
        builder.Services.AddCoordClient(options =>
        {
            options.ConnectionString = (server ?? Server).ConnectionString;
            options.SessionTimeout = TimeSpan.FromSeconds(40);
        });
        builder.Services.AddSingleton<Runs>();
        builder.Services.AddCoordJob<Job>("Plain", EverySecond, Configure);
        builder.Services.AddCoordJobByKey<Job>("Keyed", static job => job.StopGrace = TimeSpan.Zero);
        IHost host = builder.Build();
        Own(new Replica(host));
        await host.StartAsync();
        return host.Services.GetRequiredService<Runs>();

        static void Configure(CoordJobOptions job) =>
            (job.TimeZone, job.RetryDelay, job.StopGrace) = ("Asia/Tokyo", TimeSpan.FromMilliseconds(1), TimeSpan.Zero);
    }

    /// <summary>A run that lasts until the test ends it.</summary>
    private sealed record Run(CoordJobRun Of)
    {
        public TaskCompletionSource End { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class Runs(CoordJobs jobs)
    {
        private readonly ConcurrentDictionary<ValueTuple<string?>, Channel<Run>> _begun = [];

        public CoordJobs Jobs => jobs;

        public Channel<Run> Of(string? key) => _begun.GetOrAdd(new(key), static _ => Channel.CreateUnbounded<Run>());

        public Task<Run> NextAsync(string? key = null) => Of(key).Reader.ReadAsync().AsTask().Soon();
    }

    private sealed class Job(Runs runs) : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
        {
            var begun = new Run(run);
            runs.Of(run.Key).Writer.TryWrite(begun);
            return begun.End.Task.WaitAsync(cancellationToken);
        }
    }
}
