using System.CommandLine;
using static Orleans.Coord.SiloHost.SettingOptions;

namespace Orleans.Coord.SiloHost.Postgres;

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

        string? cluster = settings.IsInStore ? settings.ClusterId : null;
        if (await Database.InitializeAsync(settings.Database, cluster) is { } moved)
        {
            Console.WriteLine("coord: " + moved);
        }

        Console.WriteLine("coord: the database is ready for silos");
        return 0;
    }
}
