using System.CommandLine;

namespace Orleans.Coord.SiloHost;

/// <summary>The options by which a command takes any setting.</summary>
internal static class SettingOptions
{
    /// <summary>Any setting.</summary>
    public static readonly Option<string[]> Set = new("--set")
    {
        HelpName = "SECTION:KEY=VALUE",
        Description = "Any setting, as Section:Key=Value; can be repeated",
        AllowMultipleArgumentsPerToken = false,
    };

    /// <summary>The file with the other settings.</summary>
    public static readonly Option<string?> Config = new("--config")
    {
        HelpName = "FILE",
        Description = "The settings file (default ./appsettings.json)",
    };

    /// <summary>The settings of <c>--set</c>.</summary>
    /// <exception cref="StartupException">One has no value, or must not be on a command line.</exception>
    public static IEnumerable<KeyValuePair<string, string?>> Sets(ParseResult parsed)
    {
        foreach (string pair in parsed.GetValue(Set) ?? [])
        {
            int equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                throw new StartupException($"--set {pair} has no value; write --set Section:Key=Value.");
            }

            string name = SettingNames.Normalize(pair[..equals]);
            if (name.Equals(PeerSecurity.KeySetting, StringComparison.OrdinalIgnoreCase))
            {
                throw new StartupException(
                    "Every user of this machine can read a key on the command line. Pass the name of its file, --set "
                    + "Coord:EnsembleKeyFile=FILE, or set the variable Coord__EnsembleKey.");
            }

            yield return new(name, pair[(equals + 1)..]);
        }
    }
}
