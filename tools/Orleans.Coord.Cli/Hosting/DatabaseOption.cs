using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>--database</c>, which takes the place of the servers where the log is in PostgreSQL.</summary>
internal static class DatabaseOption
{
    /// <summary>The connection string.</summary>
    public static readonly Option<string?> Option = new("--database")
    {
        Description = "Reach the replicas of AddCoordPostgres through their database, without a port "
            + "(or COORD_DATABASE)",
        HelpName = "CONNECTION-STRING",
        Recursive = true,
    };

    /// <summary>Which of its trees.</summary>
    public static readonly Option<string?> Application = new("--app")
    {
        Description = "The application's name, if that database has several (or COORD_APP)",
        HelpName = "NAME",
        Recursive = true,
    };

    /// <summary>Opens the route that the command line or the environment asks for; null if neither does.</summary>
    /// <exception cref="CliException">It cannot be opened, or servers are given too.</exception>
    public static async Task<IDatabaseRoute?> OpenAsync(
        ParseResult parsed, Func<string, string?> environment, OpenDatabase? open)
    {
        (string? database, string? servers) = (parsed.GetValue(Option), parsed.GetValue(GlobalOptions.Servers));
        if (database is null && servers is null)
        {
            (database, servers) = (Variable("COORD_DATABASE"), Variable("COORD_SERVERS"));
        }

        if (database is null)
        {
            return parsed.GetValue(Application) is null ? null : throw CliException.Usage("--app needs --database.");
        }

        if (servers is not null)
        {
            throw CliException.Usage("Give either --servers (COORD_SERVERS) or --database (COORD_DATABASE), not both.");
        }

        return open is null
            ? throw CliException.Usage("--database needs the whole program coord, which has the driver for PostgreSQL.")
            : await open(database, parsed.GetValue(Application) ?? Variable("COORD_APP"));

        string? Variable(string name) => environment(name) is { Length: > 0 } value ? value : null;
    }
}
