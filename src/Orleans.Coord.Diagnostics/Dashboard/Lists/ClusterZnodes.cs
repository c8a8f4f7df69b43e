using System.Text.RegularExpressions;

namespace Orleans.Coord.Diagnostics;

/// <summary>Tells the znodes of jobs, singletons and Orleans' providers from an application's own.</summary>
internal static partial class ClusterZnodes
{
    /// <summary>The parent of all that belongs to Orleans' services.</summary>
    public const string Services = "/orleans";

    /// <summary>Whether a path is among those of jobs, singletons or providers.</summary>
    public static bool Has(string path) => Znodes.IsWithin(path, Services) || Work().IsMatch(path);

    /// <summary>Whose lock has this path: <c>job</c>, <c>singleton</c>, or null for neither.</summary>
    public static string? OwnerOf(string path) => !Work().IsMatch(path) ? null : Znodes.Name(path) switch
    {
        "runners" or "runs" => "job",
        "lock" => "singleton",
        _ => null,
    };

    /// <summary>The root of the application whose job or singleton has this path; null if it is neither's.</summary>
    public static string? RootOf(string path) =>
        Work().Match(path) is { Success: true } match ? path[..match.Index] : null;

    [GeneratedRegex("(/scheduled-jobs|/coord-singletons|/coord-processes|/orleans/[^/]+/singletons)(/|$)")]
    private static partial Regex Work();
}
