using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Orleans.Coord.Runtime;
using Orleans.Coord.Server.Owner;
using Orleans.Coord.Wal;
using static Orleans.Coord.Postgres.Tests.PostgresServer;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>Databases as teams have them: full, shared, hosted, not there yet, or gone back.</summary>
public sealed class RealDatabaseTests(SharedServer shared) : IClassFixture<SharedServer>
{
    [PostgresFact]
    public async Task When_the_server_refuses_more_connections_the_open_ones_stay_and_serve_all_callers()
    {
        string all = await shared.Server.NewDatabaseAsync();
        await AskAsync(all, "CREATE USER limited CONNECTION LIMIT 2");
        using var database = new Database($"{all};Username=limited", "The test's");

        object?[] sessions = await Task.WhenAll(Enumerable.Range(0, 2).Select(_ => SessionAsync()));
        object?[] later = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => SessionAsync())).Soon();

        Assert.Equal(sessions.ToHashSet(), later.ToHashSet());

        Task<object?> SessionAsync() => database.RunAsync(
            static connection => Database.AskAsync(connection, "SELECT pg_backend_pid() FROM pg_sleep(0.05)"));
    }

    [PostgresFact]
    public async Task A_service_that_syncs_by_itself_may_turn_fsync_off()
    {
        var server = new PostgresServer("-c fsync=off");
        try
        {
            await AskAsync(server.ConnectionString, Tables.Script);
            Assert.Contains("fsync = off", (await Assert.ThrowsAsync<StartupException>(() => CheckAsync(""))).Message);
            await CheckAsync("-c neon.tenant_id=5f3c -c neon.timeline_id=9a1b");
        }
        finally
        {
            server.End();
        }

        async Task CheckAsync(string options)
        {
            using var database = new Database($"{server.ConnectionString};Options={options}", "The test's");
            await StartAsync(database, static connection => Tables.CheckAsync(connection, "Shop", isTemporary: false));
        }
    }

    [Theory]
    [InlineData("server login has been failing, try again later (server_login_retry)", true)]
    [InlineData("client_login_timeout (server down)", true)]
    [InlineData("no more connections allowed (max_client_conn)", true)]
    [InlineData("SASL authentication failed", false)]
    [InlineData("no such database: shop", false)]
    public async Task A_start_waits_for_the_server_of_a_pooler_but_not_for_a_wrong_password(string words, bool waits)
    {
        using var pooler = new TcpListener(IPAddress.Loopback, 0);
        pooler.Start();
        _ = RefuseAsync(pooler, words);
        using var database = new Database(
            $"Host=127.0.0.1;Port={((IPEndPoint)pooler.LocalEndpoint).Port};Username=coord;SSL Mode=Disable;"
            + "GSS Encryption Mode=Disable",
            "The test's");

        Assert.Equal(waits, await WaitsAsync(() => database.StartAsync(Tables.ExistAsync)));
    }

    [Fact]
    public async Task A_start_waits_for_a_name_that_does_not_resolve_yet()
    {
        // The resolver refuses a label of this length by itself, so no server is asked.
        using var database = new Database($"Host={new string('a', 70)};Username=coord", "The test's");
        Assert.True(await WaitsAsync(() => database.StartAsync(Tables.ExistAsync)));
    }

    [PostgresFact]
    public async Task The_error_of_a_database_that_does_not_exist_says_when_to_create_it()
    {
        using var database = new Database($"{shared.Server.ConnectionString};Database=later", "The test's");
        StartupException refusal =
            await Assert.ThrowsAsync<StartupException>(() => database.StartAsync(Tables.ExistAsync));
        Assert.Contains("call Migrate or EnsureCreated before Run", refusal.Message);
    }

    [PostgresFact]
    public async Task An_account_from_which_row_security_hides_the_log_cannot_send_messages()
    {
        string all = await shared.Server.NewDatabaseAsync();
        await AskAsync(all, Tables.Script + """
            DROP TABLE coord_message; CREATE USER visitor; GRANT ALL ON coord_record TO visitor;
            ALTER TABLE coord_record ENABLE ROW LEVEL SECURITY
            """);
        using var owner = new Database(all, "The test's");
        await StartAsync(owner, static connection => Tables.CreateAsync(connection));

        const string Send = "INSERT INTO coord_message VALUES (gen_random_uuid(), 1, '')";
        await AskAsync(all, Send);
        var refusal = await Assert.ThrowsAsync<PostgresException>(() => AskAsync($"{all};Username=visitor", Send));
        Assert.Contains("row-level security", refusal.Message, StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task Tables_of_the_last_release_get_the_messages_in_their_own_schema_and_with_their_own_rights()
    {
        string all = await shared.Server.NewDatabaseAsync();
        await AskAsync(all, Tables.Script + """
            DROP TABLE coord_message; CREATE SCHEMA AUTHORIZATION coord; CREATE USER humble;
            GRANT SELECT, INSERT, UPDATE, DELETE ON coord_cluster, coord_silo, coord_record TO humble;
            CREATE USER backup; GRANT SELECT ON coord_cluster, coord_silo, coord_record TO backup;
            CREATE USER reports; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO reports, PUBLIC
            """);
        using var humble = new Database($"{all};Username=humble", "The test's");
        var messages = new MessageTable(humble);
        await StartAsync(humble, static connection => Tables.CreateAsync(connection));
        Assert.False(await messages.IsUsableAsync());

        using var owner = new Database(all, "The test's");
        await StartAsync(owner, static connection => Tables.CreateAsync(connection));
        Assert.Equal(
            "public", await AskAsync(all, "SELECT schemaname FROM pg_tables WHERE tablename = 'coord_message'"));
        Assert.True(await messages.IsUsableAsync());
        Assert.Equal("backup SELECT", await AskAsync(all, """
            SELECT string_agg(account || ' ' || what, ',')
            FROM unnest(ARRAY['backup', 'reports']) AS account, unnest(ARRAY['SELECT', 'INSERT']) AS what
            WHERE has_table_privilege(account, 'coord_message', what)
            """));

        await AskAsync(all, "REVOKE ALL ON coord_message FROM humble");
        Assert.False(await messages.IsUsableAsync());
        await AskAsync(all, await messages.ScriptAsync());
        Assert.True(await messages.IsUsableAsync());
    }

    [PostgresFact]
    public async Task Roles_for_the_web_see_nothing_of_new_or_old_tables_and_other_accounts_see_all()
    {
        string all = await shared.Server.NewDatabaseAsync();
        await AskAsync(all, """
            CREATE ROLE anon; CREATE USER second;
            ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, second
            """);
        using var database = new Database(all, "The test's");
        using var second = new Database($"{all};Username=second", "The test's");
        await StartAsync(database, static connection => Tables.CreateAsync(connection));
        await StartAsync(second, connection => StoredKey.OpenAsync(second, connection, "Shop"));
        Assert.Equal((0L, 1L), (await KeysAsync("anon"), await KeysAsync("second")));
        await Assert.ThrowsAsync<PostgresException>(() =>
            AskAsync(all, "SET ROLE anon; INSERT INTO coord_message VALUES (gen_random_uuid(), 0, '')"));

        await AskAsync(all, "ALTER TABLE coord_record DISABLE ROW LEVEL SECURITY");
        var log = new CollectedLog();
        await StartAsync(second, connection => Tables.CreateAsync(connection, log.CreateLogger("")));
        Assert.Equal((1L, LogLevel.Error), (await KeysAsync("anon"), Assert.Single(log.Entries).Level));
        await StartAsync(database, static connection => Tables.CreateAsync(connection));
        Assert.Equal((0L, 1L), (await KeysAsync("anon"), await KeysAsync("second")));

        Task<object?> KeysAsync(string role) => AskAsync(all, $"SET ROLE {role}; SELECT count(*) FROM coord_record");
    }

    [PostgresFact]
    public async Task A_write_that_the_database_has_lost_never_lends_its_etag_to_another()
    {
        var records = new GrainRecordStore(
            new RecordTable(shared.Database, "lost"), "coord-log", "lost", Eventually.Patience);
        string kept = await records.WriteAsync("head", new byte[] { 1 }, null);
        string lost = await records.WriteAsync("head", new byte[] { 2 }, kept);
        await AskAsync(
            shared.Server.ConnectionString, $"UPDATE coord_record SET version = {kept} WHERE key = 'lost/head'");
        await records.WriteAsync("head", new byte[] { 3 }, kept);

        await Assert.ThrowsAsync<RecordConflictException>(() => records.WriteAsync("head", new byte[] { 4 }, lost));
    }

    private static Task<bool> StartAsync(Database database, Func<NpgsqlConnection, Task> work) =>
        database.StartAsync(async connection =>
        {
            await using NpgsqlTransaction turn = await Tables.TakeTurnAsync(connection);
            await work(connection);
            await turn.CommitAsync();
            return true;
        });

    // Whether the start is tried a second time.
    private static async Task<bool> WaitsAsync(Func<Task> start)
    {
        int tries = 0;
        Task waiting = DatabaseWait.UntilItAnswersAsync(
            () => tries++ == 0 ? start() : Task.CompletedTask, NullLogger.Instance, CancellationToken.None);
        await waiting.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return tries == 2;
    }

    // Answers each login with an error of PgBouncer.
    private static async Task RefuseAsync(TcpListener pooler, string words)
    {
        byte[] fields = Encoding.ASCII.GetBytes($"SFATAL\0C08P01\0M{words}\0\0");
        while (true)
        {
            using Socket client = await pooler.AcceptSocketAsync();
            await client.ReceiveAsync(new byte[1000]);
            await client.SendAsync((byte[])[(byte)'E', 0, 0, 0, (byte)(fields.Length + 4), .. fields]);
        }
    }
}
