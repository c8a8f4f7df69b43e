using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Postgres;

/// <summary>
/// The argument of <c>AddCoordPostgres</c>: a connection string, or the name of one. It is looked up when the silo
/// starts, because a test's factory changes the configuration only when the host is built.
/// </summary>
internal sealed class GivenConnection
{
    private const string Section = "ConnectionStrings";

    private readonly string? _argument;

    // The entries of the configuration from which the application may have read the argument.
    private readonly string[] _paths;

    /// <param name="argument">What the call was given.</param>
    /// <param name="configuration">The application's, as it is at the call.</param>
    public GivenConnection(string? argument, IConfiguration configuration)
    {
        _argument = argument;
        _paths = string.IsNullOrEmpty(argument) ? []
            : IsName ? [$"{Section}:{argument}"]
            : [.. configuration.AsEnumerable().Where(one => one.Value == argument).Select(static one => one.Key)];
    }

    /// <summary>Where the string comes from, for messages.</summary>
    public string Origin => IsName ? $"'{_paths[0]}'" : "The argument of AddCoordPostgres";

    // Nothing that could contain a password counts as a name, because messages show the name.
    private bool IsName => !string.IsNullOrEmpty(_argument) && !_argument.AsSpan().ContainsAny("=;:/@");

    /// <summary>The connection string.</summary>
    /// <param name="configuration">The application's, now that its host is built.</param>
    /// <exception cref="StartupException">There is none, or it is not clear which one is meant.</exception>
    public string Read(IConfiguration configuration)
    {
        string?[] values = [.. _paths.Select(path => configuration[path]).Distinct()];
        return values switch
        {
            [{ Length: > 0 } value] => value,
            [_] => throw new StartupException(
                $"AddCoordPostgres has no connection string. Set '{_paths[0]}' in the configuration."),
            [] when !string.IsNullOrEmpty(_argument) => _argument,
            [] => throw new StartupException(
                "AddCoordPostgres was given no connection string. Check the configuration. If the string comes later "
                + "than this call, as from a test's factory, give its name instead: AddCoordPostgres(\"db\")."),
            _ => throw new StartupException(
                $"AddCoordPostgres was given the string of '{string.Join("' and '", _paths)}', and these differ now. "
                + "Give it the name of the one that it should use: AddCoordPostgres(\"db\")."),
        };
    }
}
