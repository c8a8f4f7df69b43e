using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Runtime;

/// <summary>
/// Refuses SASL users that would be lost. Logins tell <c>Bob</c> from <c>bob</c>, but the names of settings do not, so
/// the two would become one user with the name of one and the password of the other.
/// </summary>
internal static class SaslUserNames
{
    private const string Users = "Sasl:Users:";

    /// <summary>
    /// Compares the names of settings without their case, but for the names of users. A dictionary with it keeps both
    /// spellings for <see cref="Check(IEnumerable{string})"/>.
    /// </summary>
    public static IEqualityComparer<string> Comparer { get; } = EqualityComparer<string>.Create(
        static (one, other) => StringComparer.OrdinalIgnoreCase.Equals(one, other) && UserOf(one) == UserOf(other),
        StringComparer.OrdinalIgnoreCase.GetHashCode);

    /// <summary>Checks the environment, the command line and the settings file together.</summary>
    /// <param name="options">The names of the settings on the command line.</param>
    /// <param name="file">The settings file, if there is one.</param>
    /// <exception cref="StartupException">A user's name is spelt in several ways.</exception>
    public static void Check(IEnumerable<string> options, IConfigurationProvider? file) => Check(
        Environment.GetEnvironmentVariables().Keys.Cast<string>()
            .Select(static name => name.Replace("__", ":", StringComparison.Ordinal)).Concat(options)
            .Where(static name => name.StartsWith("Coord:", StringComparison.OrdinalIgnoreCase))
            .Select(static name => name["Coord:".Length..])
            .Concat(file?.GetChildKeys([], "Coord:Sasl:Users").Select(static user => Users + user) ?? []));

    /// <summary>Checks the names of settings, without their section.</summary>
    /// <exception cref="StartupException">A user's name is spelt in several ways.</exception>
    public static void Check(IEnumerable<string> names)
    {
        if (names.Select(UserOf).OfType<string>().Distinct()
            .GroupBy(static user => user, StringComparer.OrdinalIgnoreCase)
            .FirstOrDefault(static spellings => spellings.Count() > 1) is { } twins)
        {
            throw new StartupException(
                $"The SASL users {string.Join(" and ", twins)} differ only in upper and lower case, which the names of "
                + "settings ignore, so neither could be sure to log in. If they are one user, spell the name alike in "
                + "all places. If they are two, rename one.");
        }
    }

    private static string? UserOf(string? name) =>
        name?.StartsWith(Users, StringComparison.OrdinalIgnoreCase) == true ? name[Users.Length..] : null;
}
