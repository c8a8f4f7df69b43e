using System.Globalization;
using System.Numerics;
using System.Text;
using static Orleans.Coord.Runtime.WaysToRun;

namespace Orleans.Coord.SiloHost;

/// <summary>Writes <c>docs/reference/settings.md</c> from the declarations of the settings.</summary>
internal static class SettingsPage
{
    private const string Head = """
        # Settings

        Settings are in the section `Coord` of `appsettings.json`. An environment variable (`Coord__ClientPort=2182`)
        overrides the file, and an option (`--set Coord:ClientPort=2182`) overrides both. `--port`, `--data`,
        `--address` and `--host` are short for `ClientPort`, `DataDirectory`, `ClientAddress` and `Host`.

        A silo does not start if a setting is unknown, out of range, or without effect in its
        [way to run](../start/ways.md). It says which setting is wrong, and what to write instead.

        Some defaults are lower in a [silo with little memory](limits.md#silos-with-little-memory).

        `./coord settings` generates this page from the declarations in `src/Orleans.Coord.Runtime/Settings`.

        """;

    private const string Members = "Members and the cluster";

    // In the order of the page, each with the beginnings of its settings' names. The first match counts, and a setting
    // without one is listed with the members.
    private static readonly (string Title, string[] Names)[] _groups =
    [
        ("The usual ones", [
            "DataDirectory", "ClientPort", "ClientAddress", "EnsembleKeyFile", "MemberAddress", "AdminPort",
            "AllowAnonymous", "Dashboard", "Backup:To", "MemoryBytes"]),
        (Members, []),
        ("Sessions and znodes", [
            "TickTimeMs", "MinSession", "MaxSessionTimeoutMs", "ReadOnlyMode", "LocalSessions", "ExtendedTypes",
            "EnforceQuota", "ContainerCheckMs"]),
        ("Disk and backups", [
            "SegmentBytes", "SnapshotLogBytes", "DiskReserveBytes", "AcceptTailLoss", "TemporaryData", "Backup:"]),
        ("Namespaces", ["Zone", "Namespace", "HealAfterMs"]),
        ("Monitoring and the admin port", ["Admin", "AuditLog", "SlowRequestMs", "OtlpEndpoint", "FourLetterWords"]),
        ("Logins and TLS for clients", [
            "SuperDigest", "DigestAlgorithm", "ExistsNeedsRead", "RootAdmins", "ClientTls:", "Sasl:", "Kerberos:",
            "RequireAuth", "AuthProviders"]),
        ("Limits", ["Max"]),
    ];

    /// <summary>The page's text.</summary>
    public static string Text()
    {
        var page = new StringBuilder(Head);
        ILookup<string, Setting> groups = Setting.All.ToLookup(GroupOf);
        foreach (string title in _groups.Select(group => group.Title))
        {
            page.Append("\n## ").Append(title).Append("\n\n");
            page.Append("| Setting | Default | Takes | Meaning |\n|---|---|---|---|\n");
            foreach (Setting setting in groups[title])
            {
                string name = setting.Property.PropertyType == typeof(Dictionary<string, string>)
                    ? setting.Path + ":NAME" : setting.Path;
                string[] cells = [$"`{name}`", Defaults(setting), Takes(setting), Meaning(setting)];
                page.Append("| ").AppendJoin(" | ", cells).Append(" |\n");
            }
        }

        return page.ToString();
    }

    private static string GroupOf(Setting setting)
    {
        // Other names begin with this one.
        if (setting.Path == nameof(CoordSettings.Cluster))
        {
            return _groups[0].Title;
        }

        return Array.Find(
            _groups, group => group.Names.Any(name => setting.Path.StartsWith(name, StringComparison.Ordinal))).Title
            ?? Members;
    }

    private static string Defaults(Setting setting) => string.Join("; ", SettingDefaults.All
        .Where(one => setting.IsChanged(one.Values)).Select(one => $"{Default(setting, one.Values)} {one.When}")
        .Prepend(Default(setting, new CoordSettings())));

    private static string Default(Setting setting, CoordSettings defaults) => setting.In(defaults) switch
    {
        null or "" or Dictionary<string, string> => "none",
        bool flag => flag ? "true" : "false",
        int or long when setting.Declared.Unit == "bytes" => Bytes(
            Convert.ToInt64(setting.In(defaults), CultureInfo.InvariantCulture)),
        var value => string.Create(CultureInfo.InvariantCulture, $"`{value}`"),
    };

    private static string Bytes(long count) =>
        count > 0 && count % (1 << 20) == 0
            ? string.Create(CultureInfo.InvariantCulture, $"`{count}` ({count >> 20} MiB)")
            : string.Create(CultureInfo.InvariantCulture, $"`{count}`");

    private static string Takes(Setting setting)
    {
        SettingAttribute declared = setting.Declared;
        string unit = declared.Unit is null ? "" : " " + declared.Unit;
        Type type = setting.Property.PropertyType;
        return type == typeof(bool) ? "true, false"
            : type == typeof(string) || type == typeof(Dictionary<string, string>)
                ? declared.OneOf is null ? "text" : string.Join(", ", declared.OneOf.Where(word => word.Length > 0))
            : declared.Max is long.MaxValue or int.MaxValue ? $"{declared.Min} or more{unit}"
            : $"{declared.Min} to {declared.Max}{unit}";
    }

    private static string Meaning(Setting setting)
    {
        SettingAttribute declared = setting.Declared;
        string meaning = declared.Meaning.Replace("|", "\\|", StringComparison.Ordinal) + ".";
        if (declared.ZooKeeper is { } name)
        {
            meaning += $" ZooKeeper: `{name}`.";
        }

        return declared.Ways == Ways.All ? meaning
            : BitOperations.PopCount((uint)declared.Ways) <= 3 ? $"{meaning} Only with {NamesOf(declared.Ways)}."
            : $"{meaning} Not with {NamesOf(Ways.All & ~declared.Ways)}.";
    }
}
