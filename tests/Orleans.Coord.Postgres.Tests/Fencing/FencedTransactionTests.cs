using System.Data;
using System.Data.Common;
using System.Threading.Channels;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Postgres.Tests.Fencing;

public sealed class FencedTransactionTests(SharedServer shared) : WithDatabase(shared), IClassFixture<SharedServer>
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly FencedTransactionOptions Patient = new() { IdleTimeout = Timeout.InfiniteTimeSpan };

    [Theory]
    [InlineData(IsolationLevel.ReadCommitted, "read committed")]
    [InlineData(IsolationLevel.RepeatableRead, "repeatable read")]
    [InlineData(IsolationLevel.Serializable, "serializable")]
    public async Task A_successor_waits_for_an_open_transaction_and_sees_its_writes(IsolationLevel level, string name)
    {
        CoordHandle first = await HoldAsync();
        DbTransaction open = await first.BeginTransactionAsync(Connection(), Patient);
        await WriteAsync(open, 10);
        await first.DisposeAsync();

        CoordHandle second = await HoldAsync();
        Task<DbTransaction> begin = second.BeginTransactionAsync(Connection(), Patient with { IsolationLevel = level });
        await WaitsAsync(begin);
        await open.CommitAsync();

        DbTransaction next = Assert.IsType<NpgsqlTransaction>(await begin.Soon());
        Assert.Equal(10, await ReadAsync(next));
        await next.CommitAsync();

        // Without a wait, step 1 runs in a transaction of its own, which must pass its level on.
        await second.DisposeAsync();
        DbTransaction third =
            await (await HoldAsync()).BeginTransactionAsync(Connection(), Patient with { IsolationLevel = level });
        Assert.Equal(name, await third.Connection!.QuerySingleAsync<string>("SHOW transaction_isolation"));
    }

    [Fact]
    public async Task A_former_holder_is_refused_although_it_has_not_heard_of_its_loss()
    {
        using var proxy = new FaultProxy(Server.ConnectionString);
        CoordHandle former = await new CoordLock(await ClientAsync(proxy.Address), "/lock").AcquireAsync();
        NpgsqlConnection connection = Connection();
        await (await former.BeginTransactionAsync(connection)).DisposeAsync();
        proxy.StallAnswers();
        await (await ClientAsync()).DeleteAsync(former.Path);
        Assert.True(former.IsHeld);

        Task<DbTransaction> begin = former.BeginTransactionAsync(connection);
        await Task.Delay(200);
        Assert.False(begin.IsCompleted);
        proxy.Resume();

        Assert.Equal("/lock", (await Assert.ThrowsAsync<NotHeldException>(() => begin.Soon())).Path);
        await NoneIsOpenAsync();
    }

    [Fact]
    public async Task A_handle_is_refused_after_its_release_and_after_its_session()
    {
        CoordHandle released = await HoldAsync();
        await released.DisposeAsync();
        await Assert.ThrowsAsync<NotHeldException>(() => released.BeginTransactionAsync(Connection()));

        CoordClient client = await ClientAsync();
        CoordHandle expired = await new CoordLock(client, "/lock").AcquireAsync();
        await Server.ExpireSessionAsync(client);
        await Assert.ThrowsAsync<NotHeldException>(() => expired.BeginTransactionAsync(Connection()));
        await client.DisposeAsync();
        await Assert.ThrowsAsync<NotHeldException>(() => expired.BeginTransactionAsync(Connection()));
    }

    [Fact]
    public async Task Losing_the_handle_aborts_its_transactions_in_each_database()
    {
        CoordHandle held = await HoldAsync();
        NpgsqlConnection busy = Connection(await NewDatabaseAsync());
        DbTransaction idle = await held.BeginTransactionAsync(Connection(), Patient);
        await held.BeginTransactionAsync(busy, Patient);
        await WriteAsync(idle, 10);
        Task sleep = busy.ExecuteAsync("SELECT pg_sleep(3600)", commandTimeout: 0);

        await (await ClientAsync()).DeleteAsync(held.Path);

        await Assert.ThrowsAnyAsync<DbException>(() => sleep.Soon());
        await NoneIsOpenAsync();
        await Assert.ThrowsAnyAsync<DbException>(() => idle.CommitAsync());
        Assert.Equal(0, await BalanceAsync());
    }

    [Fact]
    public async Task One_holder_has_many_transactions_at_a_time()
    {
        CoordHandle held = await HoldAsync();
        DbTransaction[] open = await Task.WhenAll(Enumerable.Range(0, 12).Select(number => Task.Run(
            () => held.BeginTransactionAsync(Connection($"{Database};Application Name=n{number % 3}"), Patient))))
            .Soon();

        foreach (DbTransaction transaction in open)
        {
            await AddOneAsync(transaction, default);
            await transaction.CommitAsync();
        }

        Assert.Equal(12, await BalanceAsync());
    }

    [Fact]
    public async Task A_holder_waits_in_each_database_and_can_give_up()
    {
        CoordHandle first = await HoldAsync();
        await first.BeginTransactionAsync(Connection(), Patient);
        await first.DisposeAsync();
        CoordHandle second = await HoldAsync();
        await second.BeginTransactionAsync(Connection(await NewDatabaseAsync()));

        using var giveUp = new CancellationTokenSource();
        Task begin = second.BeginTransactionAsync(Connection(), giveUp.Token);
        await WaitsAsync(begin);
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => begin.Soon());

        begin = second.BeginTransactionAsync(Connection());
        await WaitsAsync(begin);
        await second.DisposeAsync();
        await Assert.ThrowsAsync<NotHeldException>(() => begin.Soon());
    }

    [Fact]
    public async Task Writers_leaders_and_multi_locks_fence_each_other_with_and_without_a_root()
    {
        CoordClient client = await ClientAsync();
        CoordClient rooted = await ClientAsync($"{Server.ConnectionString}/shop");
        CoordHandle writer = await new CoordReadWriteLock(client, "/shop/a/lock").AcquireWriteAsync();
        DbTransaction open = await writer.BeginTransactionAsync(Connection(), Patient);
        await writer.DisposeAsync();

        CoordHandle leader = await new CoordElection(rooted.WithRoot("/a"), "/lock", "ann").CampaignAsync();
        open = await FollowsAsync(open, leader.BeginTransactionAsync(Connection(), Patient));
        await leader.DisposeAsync();

        CoordMultiHandle both = await new CoordMultiLock(rooted, ["/0", "/a/lock"]).AcquireAsync();
        open = await FollowsAsync(open, both.BeginTransactionAsync(Connection(), Patient));
        await (await both.Handles[1].BeginTransactionAsync(Connection()).Soon()).CommitAsync();
        await both.DisposeAsync();
        await Assert.ThrowsAsync<NotHeldException>(() => both.BeginTransactionAsync(Connection()));

        // The same path without the root is another lock.
        await (await new CoordLock(client, "/0").AcquireAsync()).BeginTransactionAsync(Connection()).Soon();
        CoordHandle last = await new CoordLock(client, "/shop/0").AcquireAsync();
        await FollowsAsync(open, last.BeginTransactionAsync(Connection()));
    }

    [Fact]
    public async Task A_replica_and_a_client_at_its_port_fence_each_other_and_another_application_is_another_tree()
    {
        int port = FreePorts.Find();
        Replica replica = Own(await Replica.StartAsync(Database, coord => coord.Settings["ClientPort"] = $"{port}"));
        CoordHandle inside = await replica.Lock.AcquireAsync();
        DbTransaction open = await inside.BeginTransactionAsync(Connection(), Patient);
        await inside.DisposeAsync();

        CoordClient client = await ClientAsync($"127.0.0.1:{port}");
        CoordHandle outside = await new CoordLock(client, "/lock").AcquireAsync();
        await FollowsAsync(open, outside.BeginTransactionAsync(Connection()));

        Replica other = Own(await Replica.StartAsync(Database, coord => coord.Name = "Other"));
        TreeIdentity tree = await TreeIdentity.OfAsync(client, default);
        Assert.Equal(tree, await IdentityAsync(replica));
        Assert.NotEqual(tree, await IdentityAsync(other));

        static async Task<TreeIdentity> IdentityAsync(Replica of) =>
            await TreeIdentity.OfAsync(await of.Services.GetRequiredService<CoordDataSource>().GetAsync(), default);
    }

    [Fact]
    public async Task A_singletons_next_run_waits_for_the_transaction_of_the_last()
    {
        var runs = Channel.CreateUnbounded<(CoordHandle Handle, TaskCompletionSource End)>();
        HostApplicationBuilder builder = Replica.Builder();
        builder.Services.AddSingleton(runs.Writer).AddCoordSingleton<Importer>("Importer");
        builder.AddCoordPostgres(Database);
        Own(await Replica.StartAsync(builder));

        (CoordHandle first, TaskCompletionSource end) = await runs.Reader.ReadAsync().AsTask().Soon();
        DbTransaction open = await first.BeginTransactionAsync(Connection(), Patient);
        end.SetResult();

        (CoordHandle second, _) = await runs.Reader.ReadAsync().AsTask().Soon();
        await FollowsAsync(open, second.BeginTransactionAsync(Connection()));
        await Assert.ThrowsAsync<NotHeldException>(() => first.BeginTransactionAsync(Connection()));
    }

    [Fact]
    public async Task A_lease_fences_with_its_token_in_any_process()
    {
        var lease = new CoordLease(await ClientAsync(), "/lease");
        var elsewhere = new CoordLease(await ClientAsync(), "/lease");
        long first = (await lease.TryAcquireAsync("ann", TimeSpan.FromMilliseconds(1)))!.FencingToken;
        await Server.AdvanceAsync(TimeSpan.FromSeconds(1));
        DbTransaction open = await lease.BeginTransactionAsync(first, Connection(), Patient);
        await (await elsewhere.BeginTransactionAsync(first, Connection()).Soon()).CommitAsync();

        long second = (await elsewhere.TryAcquireAsync("bob", Hour))!.FencingToken;
        open = await FollowsAsync(open, elsewhere.BeginTransactionAsync(second, Connection(), Patient));

        // The former owner neither waits for its successor's transaction, nor ends it.
        await Assert.ThrowsAsync<NotHeldException>(() => lease.BeginTransactionAsync(first, Connection()).Soon());
        await Assert.ThrowsAsync<NotHeldException>(
            () => lease.BeginTransactionAsync(first, Connection($"{Database};Application Name=new")).Soon());
        await Assert.ThrowsAsync<NotHeldException>(() => elsewhere.BeginTransactionAsync(first, Connection()));
        await open.CommitAsync();
    }

    [Fact]
    public async Task A_successor_ends_a_former_holders_statement_but_not_that_of_another_tree_or_account()
    {
        CoordTestServer otherTree = Own(await CoordTestServer.StartAsync());
        string account = $"clerk_{Guid.NewGuid():N}";
        await AskAsync($"CREATE ROLE {account} LOGIN");
        CoordDataSource hasty = Own(Server.CreateDataSource(
            static options => options.SessionTimeout = TimeSpan.FromSeconds(4)));
        NpgsqlConnection stuck = Connection();
        await LeaveOpenAsync(await ClientAsync(), "/stuck", stuck);
        Task sleep = stuck.ExecuteAsync("SELECT pg_sleep(3600)", commandTimeout: 0);
        DbTransaction foreign = await LeaveOpenAsync(Own(await otherTree.ConnectAsync()), "/foreign", Connection());
        DbTransaction superior = await LeaveOpenAsync(await ClientAsync(), "/superior", Connection());

        Task afterForeign = SucceedAsync("/foreign", Connection());
        Task afterSuperior = SucceedAsync("/superior", Connection($"{Database};Username={account}"));
        await SucceedAsync("/stuck", Connection()).Soon();
        await Assert.ThrowsAnyAsync<DbException>(() => sleep.Soon());

        await Task.Delay(1000);
        Assert.False(afterForeign.IsCompleted || afterSuperior.IsCompleted);
        await Task.WhenAll(foreign.CommitAsync(), superior.CommitAsync(), afterForeign, afterSuperior).Soon();

        async Task SucceedAsync(string path, DbConnection connection)
        {
            CoordLease lease = hasty.CreateLease(path);
            await lease.BeginTransactionAsync((await lease.TryAcquireAsync("bob", Hour))!.FencingToken, connection);
        }

        static async Task<DbTransaction> LeaveOpenAsync(CoordClient client, string path, DbConnection connection)
        {
            var lease = new CoordLease(client, path);
            long token = (await lease.TryAcquireAsync("ann", Hour))!.FencingToken;
            DbTransaction open = await lease.BeginTransactionAsync(token, connection, Patient);
            await lease.ReleaseAsync(token);
            return open;
        }
    }

    [Theory]
    [InlineData("0", null, "40s")]
    [InlineData("5min", null, "40s")]
    [InlineData("30s", null, "30s")]
    [InlineData("30s", 120_000, "2min")]
    [InlineData("30s", -1, "0")]
    public async Task The_idle_limit_lasts_only_for_the_transaction(string before, int? idleMs, string expected)
    {
        const string Show = "SHOW idle_in_transaction_session_timeout";
        NpgsqlConnection connection =
            Connection($"{Database};Options=-c idle_in_transaction_session_timeout={before}");
        var options = new FencedTransactionOptions
        {
            IdleTimeout = idleMs is { } ms ? TimeSpan.FromMilliseconds(ms) : null,
        };

        DbTransaction transaction = await (await HoldAsync()).BeginTransactionAsync(connection, options);
        Assert.Equal(expected, await connection.QuerySingleAsync<string>(Show));
        await transaction.CommitAsync();
        Assert.Equal(before, await connection.QuerySingleAsync<string>(Show));
        Assert.Throws<ArgumentOutOfRangeException>(() => options with { IdleTimeout = TimeSpan.Zero });
    }

    [Fact]
    public async Task Handles_that_exclude_nobody_and_other_connections_are_refused()
    {
        CoordClient client = await ClientAsync();
        CoordHandle[] sideBySide =
        [
            await new CoordReadWriteLock(client, "/read").AcquireReadAsync(),
            await new CoordSemaphore(client, "/places", 1).AcquireAsync(),
            await new CoordGroup(client, "/group").JoinAsync("ann"),
        ];
        foreach (CoordHandle handle in sideBySide)
        {
            await RefusedAsync(handle, Connection(), "does not exclude");
        }

        CoordHandle held = await HoldAsync();
        await RefusedAsync(held, Own(new SqliteConnection("Data Source=:memory:")), "not a SqliteConnection");
        await RefusedAsync(held, Connection($"{Database};Keepalive=30"), "Tcp Keepalive=true");
        await held.BeginTransactionAsync(Connection($"{Database};Keepalive=0;Tcp Keepalive=true"));

        // These functions come before PostgreSQL's own in the search path.
        await AskAsync("""
            CREATE SCHEMA lookalike; CREATE FUNCTION lookalike.version() RETURNS text RETURN 'OtherDB 1';
            CREATE SCHEMA standby; CREATE FUNCTION standby.pg_is_in_recovery() RETURNS boolean RETURN true
            """);
        await RefusedAsync(held, Connection($"{Database};Search Path=lookalike,pg_catalog"), "not OtherDB 1");
        await RefusedAsync(held, Connection($"{Database};Search Path=standby,pg_catalog"), "needs the primary");

        static async Task RefusedAsync(CoordHandle handle, DbConnection connection, string cause) => Assert.Contains(
            cause, (await Assert.ThrowsAsync<NotSupportedException>(() => handle.BeginTransactionAsync(connection)))
                .Message, StringComparison.Ordinal);
    }

    // This is why Keepalive is refused. If it fails, EF Core has changed, and the refusal may go.
    [Fact]
    public async Task With_Keepalive_EF_Core_would_write_outside_a_transaction_that_has_ended()
    {
        await using var db = new AccountDb($"{Database};Keepalive=1");
        await db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await using IDbContextTransaction never = await db.Database.BeginTransactionAsync();
            var connection = (NpgsqlConnection)db.Database.GetDbConnection();
            await AskAsync($"SELECT pg_terminate_backend({connection.ProcessID})");
            await Eventually.TrueAsync(() => connection.State == ConnectionState.Closed, "the keepalive's failure");
            await Task.Delay(100);
            (await db.Accounts.SingleAsync()).Balance = 10;
            await db.SaveChangesAsync();
        });

        Assert.Equal(10, await BalanceAsync());
    }

    [Fact]
    public async Task EF_Cores_strategy_repeats_a_broken_transaction_until_the_handle_is_lost()
    {
        CoordHandle held = await HoldAsync();
        await using var db = new AccountDb(Database);
        int attempts = 0;
        await DepositAsync(() => ++attempts > 1 ? Task.CompletedTask : BreakAsync(db.Database.GetDbConnection()));
        Assert.Equal((2, 1), (attempts, await BalanceAsync()));

        await Assert.ThrowsAsync<NotHeldException>(() => DepositAsync(async () =>
        {
            await (await ClientAsync()).DeleteAsync(held.Path);
            await NoneIsOpenAsync();
        }));
        Assert.Equal(1, (await db.Accounts.AsNoTracking().SingleAsync()).Balance);

        Task DepositAsync(Func<Task> meanwhile) => db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            db.ChangeTracker.Clear();
            await using DbTransaction fenced = await held.BeginTransactionAsync(db.Database.GetDbConnection());
            await using IDbContextTransaction? used = await db.Database.UseTransactionAsync(fenced);
            (await db.Accounts.SingleAsync()).Balance++;
            await meanwhile();
            await db.SaveChangesAsync();
            await fenced.CommitAsync();
        });
    }

    [Fact]
    public async Task A_context_that_knows_no_transaction_does_not_repeat_its_write_outside_the_fence()
    {
        CoordHandle held = await HoldAsync();
        await using var db = new AccountDb($"{Database};Maximum Pool Size=1");
        var connection = (NpgsqlConnection)db.Database.GetDbConnection();

        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(async () =>
        {
            await using DbTransaction fenced = await held.BeginTransactionAsync(connection);
            (await db.Accounts.SingleAsync()).Balance++;
            await BreakAsync(connection);
            await db.SaveChangesAsync();
        });

        Assert.Contains("UseTransactionAsync", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await db.Accounts.AsNoTracking().SingleAsync()).Balance);
    }

    [Fact]
    public async Task A_connection_opens_again_after_a_close_for_the_fence_and_for_other_work()
    {
        CoordHandle held = await HoldAsync();
        NpgsqlConnection connection = Connection();
        await BreakInFenceAsync();
        await connection.OpenAsync();

        await (await held.BeginTransactionAsync(connection)).CommitAsync();
        await connection.CloseAsync();
        await connection.OpenAsync();

        await BreakInFenceAsync();
        await (await held.BeginTransactionAsync(connection)).CommitAsync();

        await BreakInFenceAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(() => connection.ExecuteAsync("DELETE FROM account"));

        async Task BreakInFenceAsync()
        {
            await using DbTransaction fenced = await held.BeginTransactionAsync(connection);
            await BreakAsync(connection);
            await Assert.ThrowsAnyAsync<DbException>(() => ReadAsync(fenced));
        }
    }

    [Fact]
    public async Task Successors_that_give_up_early_still_end_a_stuck_transaction_but_not_that_of_another_schema()
    {
        await AskAsync("CREATE SCHEMA tenant");
        CoordLease lease = Own(Server.CreateDataSource(
            static options => options.SessionTimeout = TimeSpan.FromSeconds(4))).CreateLease("/lease");
        long token = (await lease.TryAcquireAsync("ann", Hour))!.FencingToken;
        DbTransaction foreign =
            await lease.BeginTransactionAsync(token, Connection($"{Database};Search Path=tenant"), Patient);
        NpgsqlConnection stuck = Connection();
        await lease.BeginTransactionAsync(token, stuck, Patient);
        Task sleep = stuck.ExecuteAsync("SELECT pg_sleep(3600)", commandTimeout: 0);
        await lease.ReleaseAsync(token);
        token = (await lease.TryAcquireAsync("bob", Hour))!.FencingToken;

        NpgsqlConnection connection = Connection();
        await Eventually.TrueAsync(
            async () =>
            {
                using var giveUp = new CancellationTokenSource(TimeSpan.FromSeconds(1));
                await Assert.ThrowsAnyAsync<OperationCanceledException>(
                    () => lease.BeginTransactionAsync(token, connection, giveUp.Token));
                return sleep.IsFaulted;
            },
            "the end of the stuck transaction");

        await foreign.CommitAsync();
    }

    [Fact]
    public async Task Losing_one_lock_of_a_multi_lock_spares_the_transactions_of_another()
    {
        CoordMultiHandle both = await new CoordMultiLock(await ClientAsync(), ["/a", "/b"]).AcquireAsync();
        DbTransaction spared = await both.Handles[1].BeginTransactionAsync(Connection(), Patient);
        NpgsqlConnection aborted = Connection();
        await both.BeginTransactionAsync(aborted, Patient);
        Task sleep = aborted.ExecuteAsync("SELECT pg_sleep(3600)", commandTimeout: 0);

        await (await ClientAsync()).DeleteAsync(both.Handles[0].Path);

        await Assert.ThrowsAnyAsync<DbException>(() => sleep.Soon());
        await Task.Delay(200);
        await spared.CommitAsync();
    }

    [Fact]
    public async Task The_fence_adds_one_write_of_the_log_and_one_round_trip()
    {
        var relay = Own(new DatabaseRelay(Database));
        NpgsqlConnection connection = Connection(relay.ConnectionString);
        await connection.OpenAsync();
        CoordClient client = await ClientAsync();
        await client.EnsurePathAsync("/lock");

        (long Writes, int RoundTrips) plain = await PayAsync(async _ => await connection.BeginTransactionAsync());
        Assert.Equal(
            (plain.Writes + 1, plain.RoundTrips + 1), await PayAsync(held => held.BeginTransactionAsync(connection)));

        // Tokens count the log's entries. An idle client makes an entry now and then, so the cheapest payment counts.
        async Task<(long, int)> PayAsync(Func<CoordHandle, Task<DbTransaction>> begin)
        {
            var before = new List<(long Token, int RoundTrips)>();
            while (before.Count < 5)
            {
                await using CoordHandle held = await new CoordLock(client, "/lock").AcquireAsync();
                before.Add((held.FencingToken, relay.RoundTrips));
                await using DbTransaction transaction = await begin(held);
                await AddOneAsync(transaction, default);
                await transaction.CommitAsync();
            }

            return before.Zip(before.Skip(1), static (a, b) => (b.Token - a.Token, b.RoundTrips - a.RoundTrips)).Min();
        }
    }

    // Holders of two releases must meet at the same key. It is the first eight bytes of a SHA-256.
    [Fact]
    public async Task A_locks_name_in_the_database_never_changes()
    {
        await (await HoldAsync()).BeginTransactionAsync(Connection());
        Assert.Equal(false, await AskAsync("SELECT pg_try_advisory_xact_lock(720219580935340833)"));
    }

    [Fact]
    public async Task A_fake_lock_begins_an_ordinary_transaction_while_it_is_held()
    {
        var fake = new FakeCoordLock();
        CoordHandle held = await fake.AcquireAsync();
        var connection = Own(new SqliteConnection("Data Source=:memory:"));
        await (await held.BeginTransactionAsync(connection)).CommitAsync();
        fake.Lose();
        await Assert.ThrowsAsync<NotHeldException>(() => held.BeginTransactionAsync(connection));
    }

    private async Task<CoordHandle> HoldAsync() => await new CoordLock(await ClientAsync(), "/lock").AcquireAsync();

    // Shows that the second transaction begins only after the first has ended.
    private async Task<DbTransaction> FollowsAsync(DbTransaction first, Task<DbTransaction> second)
    {
        await WaitsAsync(second);
        await first.CommitAsync();
        return await second.Soon();
    }

    private sealed class Importer(ChannelWriter<(CoordHandle, TaskCompletionSource)> runs) : ICoordSingleton
    {
        public Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken)
        {
            var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            runs.TryWrite((run.Handle, end));
            return end.Task.WaitAsync(cancellationToken);
        }
    }
}
