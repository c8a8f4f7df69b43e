using System.Data.Common;
using Dapper;
using Npgsql;
using Orleans.Coord.Client;

namespace Orleans.Coord.Postgres.Tests.Fencing;

/// <summary>A server in memory, and a database of the test's own with one account, whose balance is 0.</summary>
public abstract class WithDatabase(SharedServer shared) : IAsyncLifetime
{
    private readonly Stack<IAsyncDisposable> _ends = [];

    protected CoordTestServer Server { get; private set; } = null!;

    protected string Database { get; private set; } = "";

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL 15 is not installed");
        Server = Own(await CoordTestServer.StartAsync());
        Database = await NewDatabaseAsync();
    }

    public async ValueTask DisposeAsync()
    {
        while (_ends.TryPop(out IAsyncDisposable? end))
        {
            await end.DisposeAsync();
        }
    }

    protected static Task<int> ReadAsync(DbTransaction transaction) =>
        transaction.Connection!.QuerySingleAsync<int>("SELECT balance FROM account", transaction: transaction);

    protected static Task WriteAsync(DbTransaction transaction, int balance) =>
        transaction.Connection!.ExecuteAsync("UPDATE account SET balance = @balance", new { balance }, transaction);

    protected static async Task AddOneAsync(DbTransaction transaction, CancellationToken cancellationToken) =>
        await WriteAsync(transaction, await ReadAsync(transaction).WaitAsync(cancellationToken) + 1);

    protected T Own<T>(T thing)
        where T : IAsyncDisposable
    {
        lock (_ends)
        {
            _ends.Push(thing);
        }

        return thing;
    }

    protected async Task<string> NewDatabaseAsync()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await PostgresServer.AskAsync(database, "CREATE TABLE account AS SELECT 1 AS id, 0 AS balance");
        return database;
    }

    /// <summary>A closed connection with a pool of its own.</summary>
    protected NpgsqlConnection Connection(string? database = null) =>
        Own(Own(NpgsqlDataSource.Create(database ?? Database)).CreateConnection());

    protected async Task<CoordClient> ClientAsync(string? address = null) => Own(await Server.ConnectAsync(options =>
    {
        options.ConnectionString = address ?? options.ConnectionString;
        options.SessionTimeout = TimeSpan.FromSeconds(40);
    }));

    protected Task<object?> AskAsync(string statements) => PostgresServer.AskAsync(Database, statements);

    /// <summary>Ends a connection's server process, as an idle time-out does.</summary>
    protected Task BreakAsync(DbConnection connection) =>
        AskAsync($"SELECT pg_terminate_backend({((NpgsqlConnection)connection).ProcessID}, 60000)");

    protected async Task<int> BalanceAsync() => (int)(await AskAsync("SELECT balance FROM account"))!;

    /// <summary>Waits until a call has found another transaction in its way, and shows that it keeps waiting.</summary>
    protected async Task WaitsAsync(Task begin)
    {
        const string Polls = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() "
            + "AND query LIKE 'SELECT virtualtransaction%'";
        await Eventually.TrueAsync(async () => begin.IsCompleted || await AskAsync(Polls) is not null, "a wait");
        await Task.Delay(100);
        Assert.False(begin.IsCompleted, $"It did not wait: {begin.Exception}");
    }

    protected Task NoneIsOpenAsync() => Eventually.TrueAsync(
        async () => await AskAsync(
            "SELECT 1 FROM pg_locks JOIN pg_database d ON d.oid = database "
            + "WHERE locktype = 'advisory' AND datname = current_database()") is null,
        "the end of all fenced transactions");
}
