using System.Globalization;

namespace Orleans.Coord.Cli;

/// <summary>Formats numbers and times for people.</summary>
internal static class Units
{
    private static readonly string[] _sizes = ["B", "KiB", "MiB", "GiB", "TiB"];

    /// <summary>A number of bytes: <c>12 B</c>, <c>3.4 KiB</c>.</summary>
    public static string Size(long bytes)
    {
        double value = bytes;
        int unit = 0;
        while (value >= 1024 && unit < _sizes.Length - 1)
        {
            value /= 1024;
            unit++;
        }

        string number = value.ToString(unit == 0 || value >= 100 ? "0" : "0.#", CultureInfo.InvariantCulture);
        return $"{number} {_sizes[unit]}";
    }

    /// <summary>A count with its noun: <c>1 znode</c>, <c>1,204 znodes</c>.</summary>
    public static string Count(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    /// <summary>A length of time in its two largest units: <c>4 s</c>, <c>2 min 5 s</c>, <c>3 d 4 h</c>.</summary>
    public static string Duration(TimeSpan time) => time switch
    {
        _ when time < TimeSpan.FromSeconds(1) => $"{Math.Max(0, (int)time.TotalMilliseconds)} ms",
        _ when time < TimeSpan.FromMinutes(1) => $"{(int)time.TotalSeconds} s",
        _ when time < TimeSpan.FromHours(1) => Two((int)time.TotalMinutes, "min", time.Seconds, "s"),
        _ when time < TimeSpan.FromDays(1) => Two((int)time.TotalHours, "h", time.Minutes, "min"),
        _ => Two((int)time.TotalDays, "d", time.Hours, "h"),
    };

    /// <summary>The age of a server's time stamp. It is never negative, although clocks differ.</summary>
    public static string Ago(long unixMs, DateTimeOffset now) =>
        Duration(now - DateTimeOffset.FromUnixTimeMilliseconds(unixMs));

    /// <summary>A server's time stamp in local time; a dash for znodes that were always there.</summary>
    public static string Time(long unixMs) => unixMs == 0
        ? "-"
        : DateTimeOffset.FromUnixTimeMilliseconds(unixMs).ToLocalTime()
            .ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    /// <summary>A zxid or a session id as ZooKeeper's tools write it.</summary>
    public static string Hex(long id) => $"0x{id:x}";

    /// <summary>Reads a zxid or a session's id, decimal or with 0x.</summary>
    /// <exception cref="CliException">It cannot be read.</exception>
    public static long ParseZxid(string text, string what = "zxid") => TryParseZxid(text, out long zxid)
        ? zxid
        : throw CliException.Usage($"'{text}' is not a valid {what}. Write for instance 1042 or 0x412.");

    /// <summary>The same, but returns whether it can be read.</summary>
    public static bool TryParseZxid(string text, out long zxid) =>
        text.StartsWith("0x", StringComparison.OrdinalIgnoreCase)
            ? long.TryParse(text[2..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out zxid)
            : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out zxid);

    private static string Two(int large, string largeUnit, int small, string smallUnit) =>
        small == 0 ? $"{large} {largeUnit}" : $"{large} {largeUnit} {small} {smallUnit}";
}
