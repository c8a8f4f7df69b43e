namespace Orleans.Coord.Cli;

/// <summary>
/// The subtrees in which a cluster keeps its own data. A command that deletes or overwrites a tree leaves them alone,
/// unless its path is within one.
/// </summary>
internal static class ClusterData
{
    // Orleans' providers and singletons use it, below whatever root their connection string has.
    private const string OfProviders = "/orleans";

    /// <summary>Whether a command that was given one path must leave out another one below it.</summary>
    public static bool IsSpared(Link link, string named, string path) =>
        IsWithin(link, path) && !IsWithin(link, named);

    /// <summary>Warns if a command was given a path within them.</summary>
    public static void WarnIfNamed(CommandContext context, string path, Link? link = null)
    {
        if (IsWithin(link ?? context.Link, path))
        {
            context.Warn($"{path} is part of the cluster's own data, such as its silos, its grains' states, its "
                + "namespaces or its quotas. See docs/service/storage.md.");
        }
    }

    /// <summary>The znodes that a command may change in a subtree, parents first. Says what it leaves out.</summary>
    public static async Task<List<TreeNode>> ListUnsparedAsync(CommandContext context, string path, string work)
    {
        using ProgressLine progress = context.Progress(work);
        var reader = new TreeReader(context.Link, context.Cancellation)
        {
            SkipReserved = true,
            Spared = [],
            Progress = progress,
        };
        List<TreeNode> nodes = await reader.ReadAsync(path);
        progress.Dispose();
        NoteSpared(context, reader.Spared);
        return nodes;
    }

    /// <summary>Says what a command has left out.</summary>
    public static void NoteSpared(CommandContext context, IReadOnlyCollection<string> spared)
    {
        if (spared.Count > 0)
        {
            context.Note($"left alone, as the cluster's own data: {string.Join(", ", spared)}. To change one, name it");
        }
    }

    private static bool IsWithin(Link link, string path) =>
        Znodes.IsWithin(path, OfProviders) || SubtreeCalls.IsClusterData(link.Settings.Root + path);
}
