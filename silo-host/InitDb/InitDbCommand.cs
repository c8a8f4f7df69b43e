using System.CommandLine;
using Npgsql;
using Orleans.Coord.Postgres;
using static Orleans.Coord.SiloHost.SettingOptions;

namespace Orleans.Coord.SiloHost.InitDb;

/// <summary><c>./coord init-db</c>: prepares the database of setting <c>Coord:Database</c>.</summary>
internal static class InitDbCommand
{
    /// <summary>The command.</summary>
    public static Command Create()
    {
        var initialize = new Command("init-db", "Prepare the database of Coord:Database; can be repeated")
        {
            Set, Config,
        };
        initialize.SetAction((parsed, _) => Program.GuardAsync(() => RunAsync(parsed)));
        return initialize;
    }

    private static async Task<int> RunAsync(ParseResult parsed)
    {
        CoordSettings settings = SettingsLoader.Bind(SettingsLoader.Load(parsed.GetValue(Config), Sets(parsed)));
        if (settings.Database.Length == 0)
        {
            throw new StartupException(
                "Setting Coord:Database is empty; it must be the connection string of a PostgreSQL database, as in "
                + "--set \"Coord:Database=Host=db.example;Database=coord;Username=coord;Password=...\".");
        }

        using Database database = PostgresCluster.Open(settings);
        if (await database.StartAsync(connection => InitializeAsync(connection, settings)) is { } moved)
        {
            Console.WriteLine("coord: " + moved);
        }

        Console.WriteLine("coord: the database is ready for silos");
        return 0;
    }

    // Returns what has moved from replicas to an owner's log; null for nothing.
    private static async Task<string?> InitializeAsync(NpgsqlConnection connection, CoordSettings settings)
    {
        await using NpgsqlTransaction turn = await Tables.TakeTurnAsync(connection);
        await Tables.CreateAsync(connection);
        await OrleansQueries.StoreAsync(connection);
        string? moved = settings.IsInStore ? await ReplicaRows.MoveAsync(connection, settings.ClusterId) : null;
        await turn.CommitAsync();
        return moved;
    }
}
