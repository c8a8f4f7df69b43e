using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Runtime;

/// <summary>
/// Finds settings that nothing would read, because their section is missing or misspelt. What can only be meant for us
/// is refused. What another program may own gets a warning: the environment and a settings file can be shared.
/// </summary>
internal static class SettingNames
{
    private const string Section = "Coord";
    private const string Logging = "Logging";

    private static readonly HashSet<string> _settings = new(
        typeof(CoordSettings).GetProperties(BindingFlags.Public | BindingFlags.Instance).Select(static p => p.Name),
        StringComparer.OrdinalIgnoreCase);

    private static readonly string[] _lists = [nameof(CoordSettings.Cluster), nameof(CoordSettings.Members)];

    /// <summary>A name with colons, also if it is written as <c>Coord__Name</c> or <c>Coord.Name</c>.</summary>
    public static string Normalize(string name)
    {
        name = name.Trim();
        // After the first separator, the other kinds are part of a name: Logging:LogLevel:Orleans.Coord.
        return name.StartsWith(Section + ".", StringComparison.OrdinalIgnoreCase) ? name.Replace('.', ':')
            : name.Split(':')[0].Contains("__", StringComparison.Ordinal)
                ? name.Replace("__", ":", StringComparison.Ordinal)
                : name;
    }

    /// <summary>The names that are most like a misspelt one, best first.</summary>
    public static IEnumerable<string> Nearest(string name, IEnumerable<string> known) =>
        known.OrderByDescending(one => SharedPairs(one, name)).Take(3);

    /// <summary>Checks the names on a command line, which are all meant for us.</summary>
    /// <exception cref="StartupException">One is in no section that we read.</exception>
    public static void CheckOptions(IEnumerable<string> names)
    {
        foreach (string section in names.Select(static name => name.Split(':')[0]).Where(IsForeign))
        {
            throw new StartupException(_settings.Contains(section)
                ? Outside(section)
                : $"There is no section {section}. Did you mean Coord? Write Coord:NAME=VALUE, or Logging:NAME=VALUE.");
        }
    }

    /// <summary>Checks the sections of a file.</summary>
    /// <param name="file">The file.</param>
    /// <param name="isNamed">Whether the operator has named it. One that was only found may be another's.</param>
    /// <param name="warn">Receives a sentence for each section that is ignored.</param>
    /// <exception cref="StartupException">It has settings of ours that nothing would read.</exception>
    public static void CheckFile(SettingsFile file, bool isNamed, Action<string> warn)
    {
        // Editors know "$schema", and "//" is how people comment in JSON.
        string[] foreign =
        [
            .. file.GetChildKeys([], null).Distinct(StringComparer.OrdinalIgnoreCase)
                .Where(static key => IsForeign(key) && key is not ['$' or '/' or '_', ..]),
        ];
        // One key may be another program's. But a silo that ignored its list of members would serve alone.
        bool isOurs = isNamed || (!file.GetChildKeys([], Section).Any() && foreign.All(_settings.Contains)
            && (foreign.Length > 1 || foreign.Any(static key => _lists.Any(list => Same(list, key)))));
        foreach (string section in foreign)
        {
            if (_settings.Contains(section) && isOurs)
            {
                throw new StartupException($"{file.Name}: {Outside(section)}");
            }

            if (IsLikeSection(section) && file.GetChildKeys([], section).Any(_settings.Contains))
            {
                throw new StartupException($"{file.Name}: there is no section {section}. Did you mean Coord?");
            }

            warn($"{file.Name}: {section} is ignored, because it is outside the sections Coord and Logging."
                + (_settings.Contains(section) ? " If it is for this silo, move it into \"Coord\": { … }." : ""));
        }
    }

    /// <summary>Warns of variables that look like a setting, but are not one.</summary>
    public static void CheckEnvironment(IEnumerable<string> variables, Action<string> warn)
    {
        foreach (string variable in variables.Order(StringComparer.Ordinal))
        {
            string[] parts = variable.Split(['_', '.', ':', '-'], StringSplitOptions.RemoveEmptyEntries);
            bool isRead = variable.StartsWith(Section + "__", StringComparison.OrdinalIgnoreCase)
                || variable.StartsWith(Section + ":", StringComparison.OrdinalIgnoreCase);
            string letters = string.Concat(parts.Skip(1));
            if (!isRead && parts.Length > 1 && IsLikeSection(parts[0])
                && Setting.All.FirstOrDefault(one => Same(string.Concat(one.Path.Split(':')), letters)) is { } meant)
            {
                string right = $"{Section}:{meant.Path}".Replace(":", "__", StringComparison.Ordinal);
                warn($"The variable {variable} is ignored. Did you mean {right}?");
            }
        }
    }

    /// <summary>Checks the section of .NET's logging, which ignores wrong names and throws for wrong levels.</summary>
    /// <exception cref="StartupException">A level is unknown.</exception>
    public static void CheckLogging(IConfiguration configuration, Action<string> warn)
    {
        string[] known = [nameof(LogLevel), "Console", "OpenTelemetry", "CaptureScopes"];
        IConfigurationSection logging = configuration.GetSection(Logging);
        foreach (IConfigurationSection part in logging.GetChildren().Where(one => !known.Any(k => Same(k, one.Key))))
        {
            warn($"Setting {part.Path} is ignored. The section Logging has {string.Join(", ", known)}.");
        }

        foreach ((string name, string? level) in logging.AsEnumerable())
        {
            if (name.Contains(":LogLevel:", StringComparison.OrdinalIgnoreCase) && !string.IsNullOrEmpty(level)
                && !Enum.TryParse(level, ignoreCase: true, out LogLevel _))
            {
                throw new StartupException(
                    $"Setting {name} is '{level}'; it must be one of {string.Join(", ", Enum.GetNames<LogLevel>())}.");
            }

            if (name.EndsWith(":LogLevel", StringComparison.OrdinalIgnoreCase) && !string.IsNullOrEmpty(level))
            {
                warn($"Setting {name} is ignored. Did you mean {name}:Default?");
            }
        }
    }

    private static bool Same(string one, string other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);

    private static bool IsForeign(string section) => !Same(section, Section) && !Same(section, Logging);

    // Cord, Coords, Cooord, Orleans.Coord.
    private static bool IsLikeSection(string name) =>
        name.EndsWith(Section, StringComparison.OrdinalIgnoreCase)
        || (name.Length <= Section.Length + 1 && SharedPairs(name, Section) >= 2);

    private static int SharedPairs(string one, string other)
    {
        static IEnumerable<(char, char)> Pairs(string text) => text.Zip(text.Skip(1));

        return Pairs(one.ToUpperInvariant()).Intersect(Pairs(other.ToUpperInvariant())).Count();
    }

    private static string Outside(string name) =>
        $"Setting {name} is outside the section Coord, so it would be ignored. Write Coord:{name}, or in a file, move "
        + "it into \"Coord\": { … }.";
}
