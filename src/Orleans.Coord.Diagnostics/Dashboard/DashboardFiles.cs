namespace Orleans.Coord.Diagnostics;

/// <summary>
/// The dashboard's page, and the headers that keep everything else out of it. The silo and the command
/// <c>coord dashboard</c> serve the same files.
/// </summary>
internal static class DashboardFiles
{
    // The page may load only what this server serves. It cannot send forms anywhere, and no other page can frame it.
    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    private static readonly Dictionary<string, string> _types = new()
    {
        [".html"] = "text/html; charset=utf-8",
        [".css"] = "text/css; charset=utf-8",
        [".js"] = "text/javascript; charset=utf-8",
        [".svg"] = "image/svg+xml",
    };

    /// <summary>The headers of every answer, data included.</summary>
    public static IReadOnlyList<(string Name, string Value)> Headers { get; } =
    [
        ("Content-Security-Policy", Policy), ("X-Content-Type-Options", "nosniff"), ("Referrer-Policy", "no-referrer"),
        ("Cross-Origin-Opener-Policy", "same-origin"),
    ];

    /// <summary>Opens a file of the page.</summary>
    /// <param name="name">Its name; empty for the page itself.</param>
    /// <returns>Its content and media type; null if there is no such file.</returns>
    public static (Stream Content, string Type)? Open(string name)
    {
        string file = name.Length == 0 ? "index.html" : name;
        return _types.TryGetValue(Path.GetExtension(file), out string? type)
            && typeof(DashboardFiles).Assembly.GetManifestResourceStream("dashboard/" + file) is { } content
                ? (content, type)
                : null;
    }
}
