using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Runtime.Backup;

/// <summary>
/// A file of an archive: a snapshot or a piece of the log. Its name says everything about it, so an archive needs no
/// index besides the list of its names.
/// </summary>
/// <param name="Line">
/// The folder that contains it. A line is the unbroken history of one group, and a new group begins another line.
/// </param>
/// <param name="First">A piece's first entry; 0 for a snapshot.</param>
/// <param name="Last">The last entry that it contains, which is its zxid.</param>
/// <param name="Time">The time of its last command, by the clock of the leader at that time.</param>
/// <param name="Mark">
/// Distinguishes that command from another group's command at the same index; see <see cref="LogMark"/>.
/// </param>
internal sealed partial record ArchiveFile(string Line, long First, long Last, DateTimeOffset Time, uint Mark)
{
    private const string TimeForm = "yyyyMMdd'T'HHmmssfff'Z'";

    /// <summary>Whether it is a snapshot.</summary>
    public bool IsSnapshot => First == 0;

    /// <summary>Its name in the store.</summary>
    public string Name => string.Create(
        CultureInfo.InvariantCulture,
        $"{Line}/{(IsSnapshot ? "snapshot" : $"log-{First:x16}")}-{Last:x16}-{Text(Time)}-{Mark:x8}.{Suffix}");

    private string Suffix => IsSnapshot ? "snap" : "log";

    /// <summary>Parses a name. Null if the file does not belong to an archive.</summary>
    public static ArchiveFile? TryParse(string name)
    {
        Match match = Form().Match(name);
        ArchiveFile? file = match.Success && DateTimeOffset.TryParseExact(
            match.Groups["time"].Value, TimeForm, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time)
            ? new ArchiveFile(
                match.Groups["line"].Value, Number("first"), Number("last"), time, (uint)Number("mark"))
            : null;
        return file?.Name == name ? file : null;

        long Number(string group) => match.Groups[group].Success
            ? long.Parse(match.Groups[group].Value, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
            : 0;
    }

    /// <summary>A time in the form that names use.</summary>
    public static string Text(DateTimeOffset time) =>
        time.UtcDateTime.ToString(TimeForm, CultureInfo.InvariantCulture);

    [GeneratedRegex(
        @"^(?<line>[^/]+)/(?:snapshot-(?<last>[0-9a-f]{16})-(?<time>\d{8}T\d{9}Z)-(?<mark>[0-9a-f]{8})\.snap"
        + @"|log-(?<first>[0-9a-f]{16})-(?<last>[0-9a-f]{16})-(?<time>\d{8}T\d{9}Z)-(?<mark>[0-9a-f]{8})\.log)$")]
    private static partial Regex Form();
}
