using System.Globalization;

namespace Orleans.Coord.Cli;

/// <summary>What <c>coord jobs</c> and <c>coord singletons</c> write alike.</summary>
internal static class WorkText
{
    private const int TextColumns = 60;

    /// <summary>Who gives an order.</summary>
    public static string Operator => $"{Environment.UserName}@{Environment.MachineName}";

    public static Cell Hosts(Paint paint, int hosts) => new($"{hosts}", hosts == 0 ? paint.Bad : paint.Good);

    /// <summary>A time with its offset, because a schedule beside it has a zone of its own.</summary>
    public static string Time(DateTimeOffset? time) =>
        time?.ToLocalTime().ToString("yyyy-MM-dd HH:mm:ss zzz", CultureInfo.InvariantCulture) ?? "-";

    public static string Short(string text) => Plain(text.Length > TextColumns ? text[..TextColumns] + "…" : text);

    /// <summary>Anybody may have written a text, so it must not reach the terminal with control characters.</summary>
    public static string Plain(string text) =>
        string.Concat(text.Select(static letter => char.IsControl(letter) ? ' ' : letter));
}
