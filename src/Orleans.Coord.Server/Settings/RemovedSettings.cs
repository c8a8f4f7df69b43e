namespace Orleans.Coord.Server;

/// <summary>
/// Settings that no longer exist. Each one stops the start and names the step, because a silo that ignored it could do
/// something other than its operator expects.
/// </summary>
internal static class RemovedSettings
{
    private static readonly Dictionary<string, string> _steps = new(StringComparer.OrdinalIgnoreCase)
    {
        ["AcceptKeyToken"] = "Remove it. The holder of the key logs in with TLS, and no token is accepted.",
        ["LargeRequestBytes"] = "Remove it. All requests share one budget, MaxLargeRequestsBytes.",
        ["QuickHandOver"] = "Remove it. Behind a proxy, the time-out applies by itself.",
        ["WarmUp"] = "Remove it. The program needs no warm-up.",
    };

    /// <summary>Throws if a setting has been removed.</summary>
    /// <param name="path">The setting's whole name, such as <c>Coord:WarmUp</c>.</param>
    /// <exception cref="StartupException">It has been removed.</exception>
    public static void Refuse(string path)
    {
        if (path.Split(':', 2) is [_, var name] && _steps.TryGetValue(name, out string? step))
        {
            throw new StartupException($"Setting {path} no longer exists. {step}");
        }
    }
}
