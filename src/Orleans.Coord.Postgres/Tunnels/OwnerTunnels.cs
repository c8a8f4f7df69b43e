using System.Net;
using Microsoft.AspNetCore.Connections;
using Npgsql;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Postgres;

/// <summary>A client's tunnels to the owner of a log. The client is no silo, and joins nothing.</summary>
internal sealed class OwnerTunnels : IAsyncDisposable
{
    private readonly Database _database;
    private readonly string _cluster;
    private readonly Switchboard _board;

    private OwnerTunnels(Database database, string cluster)
    {
        (_database, _cluster) = (database, cluster);
        _board = new Switchboard(database, cluster, $"client-{Guid.NewGuid():N}");
        _board.Start(static _ => false);
    }

    /// <param name="connectionString">The database. A search path of one schema works behind PgBouncer too.</param>
    /// <param name="name">The application's; null if the database has only one.</param>
    /// <exception cref="StartupException">The database cannot be used, or has no such application.</exception>
    public static async Task<OwnerTunnels> OpenAsync(string connectionString, string? name)
    {
        Database database = Open(connectionString);
        try
        {
            return new(database, await database.StartAsync(connection => ChooseAsync(connection, name)));
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }

    /// <summary>The address of the silo that the head names.</summary>
    /// <exception cref="IOException">It names none, or the database does not answer.</exception>
    public async Task<IPEndPoint> FindOwnerAsync() =>
        await ApplicationStore.FindOwnerAsync(new RecordTable(_database, _cluster), _cluster) is { } owner
            ? owner.Endpoint
            : throw new IOException($"No process of '{_cluster}' runs. The commands need one.");

    /// <summary>Opens a tunnel that speaks ZooKeeper's protocol.</summary>
    /// <exception cref="IOException">No owner takes it.</exception>
    public async Task<ConnectionContext> ConnectAsync(CancellationToken cancelled) =>
        await _board.OpenAsync($"{await FindOwnerAsync().WaitAsync(cancelled)}", TunnelKind.Client, cancelled);

    public async ValueTask DisposeAsync()
    {
        await _board.CloseAsync();
        _database.Dispose();
    }

    private static Database Open(string connectionString)
    {
        const string Origin = "--database";
        string? path = null;
        var plain = new Database(connectionString, Origin, source => path = source.ConnectionStringBuilder.SearchPath);
        if (path is null || path.AsSpan().ContainsAny(",\"$"))
        {
            return plain;
        }

        plain.Dispose();
        return new(connectionString, Origin, static source => source.ConnectionStringBuilder.SearchPath = null, path);
    }

    private static async Task<string> ChooseAsync(NpgsqlConnection connection, string? name)
    {
        string[] names = await Tables.ExistAsync(connection) ? await Tables.NamesAsync(connection) : [];
        string known = $"'{string.Join("', '", names)}'";
        string chosen = (name, names) switch
        {
            (_, []) => throw new StartupException(
                $"This account finds no application of Orleans.Coord in the database {connection.Database}. If the "
                + "tables are in another schema, add Search Path=SCHEMA to the connection string."),
            (null, [var only]) => only,
            (null, _) => throw new StartupException(
                $"The database has the applications {known}. Choose one with --app."),
            _ => names.Contains(name) ? name
                : throw new StartupException($"The database has no application '{name}', only {known}."),
        };
        return await MessageTable.IsUsableAsync(connection) ? chosen : throw new StartupException(
            "This account cannot use the table coord_message, or it is missing. Have the owner of the tables run "
            + $"this script:\n\n{await Tables.ScriptForMessagesAsync(connection)}");
    }
}
