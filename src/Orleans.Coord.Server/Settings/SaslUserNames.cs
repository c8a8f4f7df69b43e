using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Server;

/// <summary>
/// Finds SASL users that would be lost. Logins tell <c>Bob</c> from <c>bob</c>, but the names of settings do not, so
/// the two become one user with the last password.
/// </summary>
internal static class SaslUserNames
{
    private const string Section = "Coord:Sasl:Users";

    /// <summary>Warns of each user whose name is spelt in several ways.</summary>
    /// <param name="options">The names of the settings on the command line.</param>
    /// <param name="file">The settings file, if there is one.</param>
    /// <param name="warn">Receives a sentence for each.</param>
    public static void Check(IEnumerable<string> options, IConfigurationProvider? file, Action<string> warn)
    {
        ILookup<string, string> users = Environment.GetEnvironmentVariables().Keys.Cast<string>()
            .Select(static name => name.Replace("__", ":", StringComparison.Ordinal)).Concat(options)
            .Where(static name => name.StartsWith(Section + ":", StringComparison.OrdinalIgnoreCase))
            .Select(static name => name[(Section.Length + 1)..])
            .Concat(file?.GetChildKeys([], Section) ?? [])
            .Distinct().ToLookup(static user => user, StringComparer.OrdinalIgnoreCase);
        foreach (IGrouping<string, string> twins in users.Where(static spellings => spellings.Count() > 1))
        {
            warn($"The SASL users {string.Join(" and ", twins)} differ only in upper and lower case, which the names "
                + "of settings ignore. Only one of them can log in. If they are two users, rename one.");
        }
    }
}
