using System.Globalization;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Server.Figures;

namespace Orleans.Coord.Server;

/// <summary>The settings whose defaults follow the silo's memory. A value that the operator gives stays.</summary>
internal static class MemoryDefaults
{
    // What a watch with an ordinary path counts for.
    private const long WatchBytes = 400;

    // Each with its lowest default, which may depend on the settings before it. The largest request must still pass,
    // and so must its reply.
    private static readonly (string Name, Func<CoordSettings, long> Least)[] _all =
    [
        (nameof(CoordSettings.MaxConnections), static _ => 0),
        (nameof(CoordSettings.MaxSessions), LeastSessions),
        (nameof(CoordSettings.MaxReplyBytes), LeastReply),
        (nameof(CoordSettings.MaxUnsentBytes), static settings => 2L * settings.MaxReplyBytes),
        (nameof(CoordSettings.MaxLargeRequestsBytes), static settings => 4L * settings.MaxFrameBytes),
        (nameof(CoordSettings.MaxWatchBytes), static _ => 0),
    ];

    /// <summary>These settings.</summary>
    public static IEnumerable<Setting> Settings => _all.Select(static one => Named(one.Name));

    /// <summary>Lowers the defaults for a silo with little memory.</summary>
    /// <param name="settings">The bound settings.</param>
    /// <param name="isGiven">Whether the operator has set the setting of this name.</param>
    public static void Apply(CoordSettings settings, Func<string, bool> isGiven)
    {
        MemoryScale memory = settings.Memory;
        foreach ((string name, Func<CoordSettings, long> least) in memory.IsSmall ? _all : [])
        {
            if (!isGiven(name))
            {
                Setting setting = Named(name);
                long full = Convert.ToInt64(setting.In(settings), CultureInfo.InvariantCulture);
                setting.Property.SetValue(settings, Convert.ChangeType(
                    memory.Fit(full, Math.Max(least(settings), Implied(name, settings, isGiven))),
                    setting.Property.PropertyType, CultureInfo.InvariantCulture));
            }
        }
    }

    /// <summary>Tells the operator of a silo with little memory which values it uses.</summary>
    public static void Log(CoordSettings settings, ILogger logger)
    {
        if (settings.Memory is { IsSmall: true, Bytes: long bytes })
        {
            long mebibytes = bytes >> 20;
            string limits = string.Join(", ", Settings.Select(setting => $"{setting.Path}={setting.In(settings)}"));
            SiloLog.LittleMemory(logger, mebibytes, limits);
        }
    }

    // A lower default must not undercut another limit that the operator has chosen.
    private static long Implied(string name, CoordSettings settings, Func<string, bool> isGiven) => name switch
    {
        nameof(settings.MaxConnections) when isGiven(nameof(settings.MaxClientConnections)) =>
            ((4L * settings.MaxClientConnections) + 2) / 3,
        nameof(settings.MaxWatchBytes) when isGiven(nameof(settings.MaxWatches)) => WatchBytes * settings.MaxWatches,
        _ => 0,
    };

    // Each member counts the sessions of the whole group.
    private static long LeastSessions(CoordSettings settings) =>
        settings.MaxConnections == 0 ? long.MaxValue : 6L * settings.MaxConnections;

    // A client cannot split a list of children. So this limit shrinks later than the others, and 100,000 names fit.
    private static long LeastReply(CoordSettings settings) => Math.Max(
        2L * settings.MaxFrameBytes, settings.Memory.Fit(2L * settings.MaxReplyBytes, least: 8 << 20));

    private static Setting Named(string name) => Setting.All.First(setting => setting.Path == name);
}
