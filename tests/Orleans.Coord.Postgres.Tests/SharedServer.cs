namespace Orleans.Coord.Postgres.Tests;

/// <summary>A real PostgreSQL for all tests of a class. Its first database has the tables.</summary>
public sealed class SharedServer : IAsyncLifetime
{
    private PostgresServer? _server;
    private Database? _database;

    internal PostgresServer Server => _server!;

    internal Database Database => _database!;

    public async ValueTask InitializeAsync()
    {
        if (PostgresServer.IsInstalled)
        {
            _server = new PostgresServer();
            await ReconnectAsync();
        }
    }

    /// <summary>Gives up the connections, so that the next test meets none that a crash has cut.</summary>
    public async Task ReconnectAsync()
    {
        await PostgresServer.AskAsync(Server.ConnectionString, Tables.Script);
        _database?.Dispose();
        _database = new Database(Server.ConnectionString, "The test's");
    }

    public ValueTask DisposeAsync()
    {
        _database?.Dispose();
        _server?.End();
        return ValueTask.CompletedTask;
    }
}
