namespace Orleans.Coord.Diagnostics;

/// <summary>Finds the applications whose work a page shows.</summary>
internal static class ApplicationRoots
{
    /// <summary>Their roots. Each is empty, or begins with a slash. An application sees only its own.</summary>
    public static async Task<string[]> FindAsync(Surveys surveys, Func<TreeAccess> open, bool isApplication) =>
        isApplication ? [""] : (await surveys.TakeAsync(open(), "roots", SearchAsync)).Found;

    // The hosts' ephemeral znodes give away the applications that have a root of their own.
    private static async Task<string[]> SearchAsync(TreeAccess tree) =>
    [
        .. (await tree.FindEphemeralsAsync("/")).Paths.Select(ClusterZnodes.RootOf).OfType<string>().Append("")
            .Distinct().Order(StringComparer.Ordinal),
    ];
}
