using System.Globalization;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Figures;

namespace Orleans.Coord.Runtime;

/// <summary>The settings whose defaults follow the silo's memory. A value that the operator gives stays.</summary>
internal static class MemoryDefaults
{
    // What a watch with an ordinary path counts for.
    private const long WatchBytes = 400;

    // A default may depend on the settings before it.
    private static readonly string[] _names =
    [
        nameof(CoordSettings.MaxConnections), nameof(CoordSettings.MaxSessions), nameof(CoordSettings.MaxReplyBytes),
        nameof(CoordSettings.MaxUnsentBytes), nameof(CoordSettings.MaxLargeRequestsBytes),
        nameof(CoordSettings.MaxWatchBytes),
    ];

    /// <summary>These settings.</summary>
    public static IEnumerable<Setting> Settings => _names.Select(Setting.Named);

    /// <summary>A copy of the settings, with lower defaults for a silo with little memory.</summary>
    /// <param name="given">The bound settings.</param>
    /// <param name="isGiven">Whether the operator has set the setting of this name.</param>
    public static CoordSettings Fit(CoordSettings given, Func<string, bool> isGiven)
    {
        CoordSettings settings = given with { };
        MemoryScale memory = settings.Memory;
        var defaults = new CoordSettings();
        foreach (Setting setting in Settings.Where(setting => !isGiven(setting.Path)))
        {
            // A namespace starts from its silo's values, which may be fitted already. They must not shrink twice.
            long own = Convert.ToInt64(setting.In(settings), CultureInfo.InvariantCulture);
            long full = Math.Max(own, Convert.ToInt64(setting.In(defaults), CultureInfo.InvariantCulture));
            long fitted = Math.Min(own, memory.Fit(full, Least(setting.Path, settings, isGiven)));
            setting.Property.SetValue(
                settings, Convert.ChangeType(fitted, setting.Property.PropertyType, CultureInfo.InvariantCulture));
        }

        // A store's default is a fixed size, which a small container may not have.
        bool hasStoreDefault = !isGiven(nameof(settings.MaxTreeBytes))
            && settings.MaxTreeBytes == SettingDefaults.InStore.MaxTreeBytes && !settings.IsOfNamespace;
        return hasStoreDefault
            ? settings with { MaxTreeBytes = Math.Min(settings.MaxTreeBytes, TreeMemory.LimitFor(setting: 0, memory)) }
            : settings;
    }

    /// <summary>Tells the operator of a silo with little memory which values it uses, and if they cannot fit.</summary>
    public static void Log(CoordSettings settings, ILogger logger)
    {
        if (settings.Memory is { IsSmall: true, Bytes: long bytes })
        {
            long mebibytes = bytes >> 20;
            string limits = string.Join(", ", Settings.Select(setting => $"{setting.Path}={setting.In(settings)}"));
            SiloLog.LittleMemory(logger, mebibytes, limits);
        }

        MemoryPlan.WarnIfTooLarge(settings, logger);
    }

    // The largest request and its reply must still pass. No default may undercut a limit that the operator has chosen.
    private static long Least(string name, CoordSettings settings, Func<string, bool> isGiven) => name switch
    {
        nameof(settings.MaxConnections) when isGiven(nameof(settings.MaxClientConnections)) =>
            ((4L * settings.MaxClientConnections) + 2) / 3,
        // Each member counts the sessions of the whole group.
        nameof(settings.MaxSessions) => settings.MaxConnections == 0 ? long.MaxValue : 6L * settings.MaxConnections,
        // A client cannot split a list of children. So this limit shrinks later than the others.
        nameof(settings.MaxReplyBytes) =>
            Math.Max(2L * settings.MaxFrameBytes, settings.Memory.Fit(2L * settings.MaxReplyBytes, least: 8 << 20)),
        nameof(settings.MaxUnsentBytes) => 2L * settings.MaxReplyBytes,
        nameof(settings.MaxLargeRequestsBytes) => 4L * settings.MaxFrameBytes,
        nameof(settings.MaxWatchBytes) when isGiven(nameof(settings.MaxWatches)) => WatchBytes * settings.MaxWatches,
        _ => 0,
    };
}
