namespace Orleans.Coord.Runtime;

/// <summary>
/// Settings that no longer exist. Each one stops the start and names the step, because a silo that ignored it could do
/// something other than its operator expects.
/// </summary>
internal static class RemovedSettings
{
    private static readonly Dictionary<string, string> _steps = new(StringComparer.OrdinalIgnoreCase)
    {
        ["AcceptKeyToken"] = "Remove it. The holder of the key logs in with TLS, and no token is accepted.",
        ["ClusterDirectory"] = "Remove it. Silos of one machine find each other by --cluster, or --nodes starts them. "
            + "Orleans clients call UseCoordCluster with the members and their key.",
        ["LargeRequestBytes"] = "Remove it. All requests share one budget, MaxLargeRequestsBytes.",
        ["QuickHandOver"] = "Remove it. Behind a proxy, the time-out applies by itself.",
        ["RemoveObserversAfterMs"] = "Remove it. Remove an observer that is gone with `coord member remove ID`.",
        ["Voters"] = "Stop all silos, and remove Voters and ReplicaId. With data directories, also remove Database "
            + "and ClusterDirectory, and start each silo with its directory, a key, and the members by their ids: "
            + "--cluster 1=HOST,2=HOST,3=HOST --key FILE. With Storage=GrainStorage, also remove LinkPort, and run "
            + "`coord init-db` once. The data stay.",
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
