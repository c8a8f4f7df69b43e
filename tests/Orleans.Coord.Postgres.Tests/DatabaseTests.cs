using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Orleans.Coord.Server.Owner;
using Orleans.Runtime;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>The connections, and the format of the rows.</summary>
public sealed class DatabaseTests(SharedServer shared) : IClassFixture<SharedServer>
{
    [PostgresFact]
    public async Task A_direct_connection_plans_the_write_of_a_record_once_and_nothing_else()
    {
        using var database = new Database($"{shared.Server.ConnectionString};Max Auto Prepare=50", "The test's");
        GrainRecordStore records = RecordsOf(database, "planned");
        string? etag = null;
        for (int i = 0; i < 21; i++)
        {
            etag = await records.WriteAsync("head", new byte[] { 1 }, etag);
            await records.ReadAsync("head");
        }

        // With one call at a time, the pool has one connection.
        Assert.Equal("UPDATE 20", await database.RunAsync(static connection => Database.AskAsync(
            connection,
            "SELECT string_agg(left(statement, 7) || generic_plans + custom_plans, ',') FROM pg_prepared_statements")));
    }

    [PostgresFact]
    public async Task Records_that_the_provider_of_Orleans_wrote_are_found()
    {
        await PostgresServer.AskAsync(shared.Server.ConnectionString, """
            INSERT INTO coord_record VALUES
                ('shop', 'coord.record', 0, 0, 'shop/head', '\x07', 2147483647),
                ('c++', 'coord.record', 0, 12, '+/head', '\x07', 2147483647)
            """);
        foreach (GrainRecordStore records in (GrainRecordStore[])
            [RecordsOf(shared.Database, "shop"), RecordsOf(shared.Database, "c++")])
        {
            Wal.StoredRecord head = (await records.ReadAsync("head"))!.Value;
            Assert.Equal([7], head.Bytes.ToArray());
            Assert.DoesNotContain('-', await records.WriteAsync("head", new byte[] { 8 }, head.Etag));
        }
    }

    [PostgresFact]
    public async Task A_row_of_silos_changes_only_at_the_version_that_was_read_and_keeps_its_votes()
    {
        var table = new MembershipTable(shared.Database, "votes");
        await table.InitializeMembershipTable(tryInitTableVersion: true);
        var time = new DateTime(2027, 1, 2, 3, 4, 5, 678, DateTimeKind.Utc);
        var voter = SiloAddress.New(IPAddress.IPv6Loopback, 2, 20);
        var silo = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 1, 10),
            SiloName = "silo",
            HostName = "host",
            StartTime = time,
            IAmAliveTime = time,
        };
        TableVersion first = (await table.ReadAll()).Version;
        Assert.True(await table.InsertRow(silo, first.Next()));
        silo.AddSuspector(voter, time);
        Assert.False(await table.UpdateRow(silo, "1", first.Next()));
        Assert.True(await table.UpdateRow(silo, "1", (await table.ReadAll()).Version.Next()));

        MembershipEntry read = Assert.Single((await table.ReadRow(silo.SiloAddress)).Members).Item1;
        Assert.Equal([Tuple.Create(voter, time)], read.SuspectTimes);
        Assert.Equal((time, DateTimeKind.Utc), (read.StartTime, read.StartTime.Kind));
        Assert.Equal(
            $"{voter.ToParsableString()},{LogFormatter.PrintDate(time)}",
            await PostgresServer.AskAsync(shared.Server.ConnectionString, "SELECT suspects FROM coord_silo"));
    }

    [PostgresFact]
    public async Task A_start_that_freezes_in_its_turn_lets_the_next_one_pass_and_tries_again_when_it_wakes()
    {
        TaskCompletionSource frozen = new(TaskCreationOptions.RunContinuationsAsynchronously), woken = new();
        Task first = DatabaseWait.UntilItAnswersAsync(
            () => StartAsync(() =>
            {
                frozen.TrySetResult();
                return woken.Task;
            }),
            NullLogger.Instance, CancellationToken.None);
        await frozen.Task.Soon();
        try
        {
            await StartAsync(static () => Task.CompletedTask).Soon();
        }
        finally
        {
            woken.SetResult();
        }

        await first.Soon();

        Task StartAsync(Func<Task> pause) => shared.Database.StartAsync(async connection =>
        {
            await using NpgsqlTransaction turn = await Tables.TakeTurnAsync(connection);
            await pause();
            return await Tables.ExistAsync(connection);
        });
    }

    private static GrainRecordStore RecordsOf(Database database, string service) =>
        new(new RecordTable(database, service), "coord-log", service, Eventually.Patience);
}
