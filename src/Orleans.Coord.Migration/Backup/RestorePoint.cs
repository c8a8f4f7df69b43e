using System.Globalization;

namespace Orleans.Coord.Migration.Backup;

/// <summary>The point up to which a restore goes: a zxid, or a time by the clocks of the leaders.</summary>
/// <param name="Zxid">The last entry that may be in it.</param>
/// <param name="Time">The last moment that may be in it.</param>
internal sealed record RestorePoint(long Zxid, DateTimeOffset Time)
{
    /// <summary>Everything that the backup has.</summary>
    public static RestorePoint Newest { get; } = new(long.MaxValue, DateTimeOffset.MaxValue);

    /// <summary>Reads the operator's options. At most one may be given.</summary>
    /// <exception cref="StartupException">It cannot be read, or there are several.</exception>
    public static RestorePoint Parse(string? zxid, string? before, string? time)
    {
        if (new[] { zxid, before, time }.Count(static one => one is not null) > 1)
        {
            throw new StartupException("Pass only one of --to-zxid, --before-zxid and --to-time.");
        }

        return zxid is not null ? Newest with { Zxid = ParseZxid("--to-zxid", zxid) }
            : before is not null ? Newest with { Zxid = ParseZxid("--before-zxid", before) - 1 }
            : time is not null ? Newest with { Time = ParseTime(time) }
            : Newest;
    }

    /// <summary>The point in words, for the operator.</summary>
    public override string ToString() =>
        Zxid < long.MaxValue ? $"zxid 0x{Zxid:x}"
        : Time < DateTimeOffset.MaxValue ? Text(Time)
        : "its end";

    /// <summary>A time as it is written and read.</summary>
    public static string Text(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private static long ParseZxid(string option, string text) => Units.TryParseZxid(text, out long zxid) && zxid > 0
        ? zxid
        : throw new StartupException($"{option} {text} must be a zxid, such as 0x1a2b.");

    // Without a zone it would mean another moment on each machine.
    private static DateTimeOffset ParseTime(string text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset time)
        && (text.EndsWith('Z') || text.LastIndexOfAny(['+', '-']) > "2026-12-18".Length - 1)
            ? time
            : throw new StartupException(
                $"--to-time {text} must be a time with its zone, such as 2026-12-18T14:05:00Z or "
                + "2026-12-18T15:05:00+01:00.");
}
