using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Recipes;
using Orleans.Coord.Server;
using static Orleans.Coord.Postgres.Tests.PostgresServer;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>The one call, in hosts of this process on a real PostgreSQL.</summary>
public sealed class AddCoordPostgresTests(SharedServer shared) : IClassFixture<SharedServer>
{
    [PostgresFact]
    public async Task Replicas_that_start_at_once_make_the_tables_and_one_key_and_leave_other_tables_alone()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await AskAsync(database, "CREATE TABLE OrleansQuery (QueryKey text); CREATE TABLE OrleansStorage (a int)");
        Replica[] replicas = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(() => Replica.StartAsync(
            $"{database};Options=-c default_transaction_isolation=serializable", environment: "Production"))));

        await using (await replicas[0].Lock.AcquireAsync().Soon())
        {
            Assert.Null(await replicas[1].Lock.TryAcquireAsync().Soon());
            Assert.Null(await replicas[2].Lock.TryAcquireAsync().Soon());
        }

        await Eventually.TrueAsync(
            async () => (await replicas[2].HealthAsync()).Status == HealthStatus.Healthy, "the replica is healthy");
        await Task.WhenAll(replicas.Select(static replica => replica.DisposeAsync().AsTask()));
        Assert.Equal(0L, await AskAsync(database, "SELECT count(*) FROM OrleansQuery"));
        Assert.Equal("coord_cluster coord_message coord_record coord_silo orleansquery orleansstorage", await AskAsync(
            database,
            "SELECT string_agg(tablename, ' ' ORDER BY tablename) FROM pg_tables WHERE schemaname = 'public'"));
    }

    [PostgresFact]
    public async Task A_second_application_says_whether_it_shares_the_locks_of_the_first()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica shop = await Replica.StartAsync(database);
        await using CoordHandle held = await shop.Lock.AcquireAsync().Soon();

        string refusal = await RefusalAsync(() => Replica.StartAsync(database, application: "Billing"));
        Assert.Contains("coord.Name = \"Shop\"", refusal, StringComparison.Ordinal);
        Assert.Contains("coord.Name = \"Billing\"", refusal, StringComparison.Ordinal);

        await using Replica apart = await Replica.StartAsync(database, coord => coord.Name = "Billing", "Billing");
        await using CoordHandle own = await apart.Lock.AcquireAsync().Soon();
        await using Replica worker = await Replica.StartAsync(database, coord => coord.Name = "Shop", "Worker");
        Assert.Null(await worker.Lock.TryAcquireAsync().Soon());
    }

    [PostgresFact]
    public async Task An_account_that_may_not_create_tables_gets_a_script_with_which_it_starts()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await AskAsync(database, "CREATE USER \"Modest one\"");
        string modest = $"{database};Username=Modest one";

        string refusal = await RefusalAsync(() => Replica.StartAsync(modest, environment: "Production"));
        await AskAsync(database, refusal.Split("run this script:")[1]);

        await using Replica replica = await Replica.StartAsync(modest, environment: "Production");
        await using CoordHandle held = await replica.Lock.AcquireAsync().Soon();
    }

    [PostgresFact]
    public async Task Only_who_has_the_key_gets_an_answer_from_the_port_and_a_given_key_wins()
    {
        string database = await shared.Server.NewDatabaseAsync();
        string given = Tcp.EnsembleKey.NewText();
        (int port, int other) = (FreePorts.Find(), FreePorts.Find());
        await using Replica plain = await Replica.StartAsync(database, coord => coord.Port = port, "Shop", "Test");
        string kept = (string)(await AskAsync(
            database, "SELECT encode(payload, 'escape') FROM coord_record WHERE state_name = 'coord.key'"))!;
        await using Replica keyed = await Replica.StartAsync(
            database, coord => (coord.Name, coord.Port, coord.Key) = ("Keyed", other, given));

        Assert.Equal((true, false), (await GreetsAsync(port, kept), await GreetsAsync(port, given)));
        Assert.Equal((false, true), (await GreetsAsync(other, kept), await GreetsAsync(other, given)));
    }

    [PostgresFact]
    public async Task In_development_a_replica_is_on_the_loopback_has_no_key_and_serves_once_it_has_started()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica replica = await Replica.StartAsync(database);

        Assert.True(replica.Services.GetRequiredService<CoordSilo>().Serving.IsCompletedSuccessfully);
        Assert.Equal("127.0.0.1 0", await AskAsync(database, "SELECT address || ' ' || gateway_port FROM coord_silo"));
        Assert.Equal(0L, await AskAsync(database, "SELECT count(*) FROM coord_record WHERE state_name = 'coord.key'"));
    }

    [PostgresFact]
    public async Task A_replica_on_the_loopback_of_another_machine_is_refused_while_it_lives()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await AskAsync(database, Tables.Script + "INSERT INTO coord_cluster VALUES ('Shop')");
        await AskAsync(database, RowOf("laptop", FreePorts.Find(), status: 3));

        Task<string> refusal = RefusalAsync(() => Replica.StartAsync(database));
        await RenewUntilAsync(database, "laptop", () => Task.FromResult(refusal.IsCompleted));
        Assert.Contains("runs on laptop at 127.0.0.1:", await refusal, StringComparison.Ordinal);

        await AskAsync(database, "UPDATE coord_silo SET alive = now() - interval '1 minute'");
        await using Replica replica = await Replica.StartAsync(database);
    }

    [PostgresFact]
    public async Task A_database_without_fsync_is_only_for_development_and_tests()
    {
        var server = new PostgresServer("-c fsync=off -c synchronous_commit=off");
        try
        {
            string database = server.ConnectionString;
            Assert.Contains(
                "fsync = off", await RefusalAsync(() => Replica.StartAsync(database, environment: "Production")),
                StringComparison.Ordinal);
            await (await Replica.StartAsync(database)).DisposeAsync();
            await using Replica test = await Replica.StartAsync(
                database, coord => coord.Settings["TemporaryData"] = "true", environment: "Test");
        }
        finally
        {
            server.End();
        }
    }

    [PostgresFact]
    public async Task A_replica_whose_start_fails_leaves_the_table()
    {
        string database = await shared.Server.NewDatabaseAsync();
        HostApplicationBuilder builder = Replica.Add(Replica.Builder(), database);
        builder.Services.AddHostedService<FailingService>();

        await Assert.ThrowsAsync<NotSupportedException>(() => Replica.StartAsync(builder));
        Assert.Equal((int)SiloStatus.Dead, await AskAsync(database, "SELECT status FROM coord_silo"));
    }

    [Fact]
    public void A_second_tree_is_refused_in_either_order()
    {
        HostApplicationBuilder before = Replica.Builder(), after = Replica.Builder(), twice = Replica.Builder();
        before.UseOrleans(AddCoord);
        after.AddCoordPostgres("db");
        twice.AddCoordPostgres("db");

        Action[] calls =
            [() => before.AddCoordPostgres("db"), () => after.UseOrleans(AddCoord), () => twice.AddCoordPostgres("db")];
        Assert.All(calls, static call => Assert.Contains(
            "has a tree already", Assert.Throws<CoordServerException>(call).Message, StringComparison.Ordinal));

        static void AddCoord(ISiloBuilder silo) => silo.AddCoord(static coord => coord.GrainStorage = "Default");
    }

    [Theory]
    [InlineData(null, "", "", "was given no connection string")]
    [InlineData("db", "", "", "Set 'ConnectionStrings:db'")]
    [InlineData("Password=hunter2", "", "", "It names no Host")]
    [InlineData("postgres://app:hunter2@db/coord?sslmode=require", "", "", "A URL does not work")]
    [InlineData("Host=db;Port=high;Password=hunter2", "", "", "not a PostgreSQL connection string")]
    [InlineData("Host=db", "Name", " ", "CoordPostgresOptions.Name")]
    [InlineData("Host=db", "Address", "0.0.0.0", "CoordPostgresOptions.Address")]
    [InlineData("Host=db", "Port", 70_000, "CoordPostgresOptions.Port")]
    [InlineData("Host=db", "Key", "hunter2", "CoordPostgresOptions.Key")]
    public async Task What_cannot_be_used_is_named_at_the_start_and_no_secret_is_shown(
        string? connectionString, string option, object value, string cause)
    {
        HostApplicationBuilder builder = Replica.Builder();
        builder.AddCoordPostgres(
            connectionString, coord => typeof(CoordPostgresOptions).GetProperty(option)?.SetValue(coord, value));

        // `dotnet ef` only builds the host.
        using IHost host = builder.Build();
        var refusal = await Assert.ThrowsAsync<CoordServerException>(() => host.StartAsync());
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", refusal.ToString(), StringComparison.Ordinal);
    }

    private static async Task<string> RefusalAsync(Func<Task> start) =>
        (await Assert.ThrowsAsync<CoordServerException>(start)).Message;

    private static string RowOf(string host, int port, int status) =>
        $"INSERT INTO coord_silo VALUES ('Shop', '127.0.0.1', {port}, 1, 'silo', '{host}', {status}, 0, '', "
        + "now(), now());";

    private static Task RenewUntilAsync(string database, string host, Func<Task<bool>> isDone) => Eventually.TrueAsync(
        async () =>
        {
            await AskAsync(database, $"UPDATE coord_silo SET alive = now() WHERE host = '{host}'");
            await Task.Delay(500);
            return await isDone();
        },
        $"the replica on {host} is noticed");

    // A silo sends its greeting to whoever has passed the handshake.
    internal static async Task<bool> GreetsAsync(int port, string key)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port);
        await using var tls = new SslStream(client.GetStream());
        X509Certificate2 own = EnsembleCertificate.FromText(key).Certificate;
        try
        {
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = EnsembleCertificate.HostName,
                ApplicationProtocols = [new SslApplicationProtocol("Orleans1")],
                LocalCertificateSelectionCallback = (_, _, _, _, _) => own,
                RemoteCertificateValidationCallback = static (_, shown, _, _) => shown is not null,
            });
            return await tls.ReadAsync(new byte[1]).AsTask().Soon() == 1;
        }
        catch (Exception e) when (e is IOException or System.Security.Authentication.AuthenticationException)
        {
            return false;
        }
    }

    private sealed class FailingService : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
