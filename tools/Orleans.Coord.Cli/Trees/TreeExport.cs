using System.Globalization;

namespace Orleans.Coord.Cli;

/// <summary>Reads a complete subtree: data, kinds and access control lists.</summary>
internal static class TreeExport
{
    private const int MaxQueues = 10_000;

    // ZooKeeper hides a password's hash from callers without the permission `admin`.
    private const string HiddenHash = ":x";

    /// <summary>The znodes, parents before children; the server's own znodes are left out.</summary>
    /// <exception cref="CliException">The caller may not read one of them.</exception>
    public static async IAsyncEnumerable<(TreeNode Node, DumpedZnode Dumped)> WalkAsync(
        CommandContext context, string root, bool withAcl)
    {
        using ProgressLine progress = context.Progress("reading znodes");
        var reader = new TreeReader(context.Link, context.Cancellation)
        {
            WithData = true,
            WithAcl = withAcl,
            SkipReserved = true,
            Progress = progress,
        };
        await foreach (TreeNode node in reader.WalkAsync(root))
        {
            yield return node.IsDenied
                ? throw new CliException(
                    $"Permission denied: {node.Path} cannot be read. Pass credentials with --auth or COORD_AUTH.",
                    ExitCode.Denied)
                : (node, Make(node, root));
        }
    }

    /// <summary>All that <see cref="WalkAsync"/> finds, in memory.</summary>
    /// <exception cref="CliException">The caller may not read one of them.</exception>
    public static async Task<List<(TreeNode Node, DumpedZnode Dumped)>> ReadAsync(
        CommandContext context, string root, bool withAcl) =>
        await WalkAsync(context, root, withAcl).ToListAsync(context.Cancellation);

    /// <summary>Reads a subtree into a spool.</summary>
    /// <returns>How many ephemeral znodes were left out.</returns>
    /// <exception cref="CliException">It cannot be read to its end.</exception>
    public static async Task<int> SpoolAsync(
        CommandContext context, string root, bool withAcl, bool withEphemeral, Spool spool)
    {
        int leftOut = 0;
        try
        {
            await foreach ((TreeNode node, DumpedZnode dumped) in WalkAsync(context, root, withAcl))
            {
                if (withEphemeral || !Znodes.IsEphemeral(node.Stat))
                {
                    spool.Add(dumped);
                }
                else
                {
                    leftOut++;
                }
            }

            return leftOut;
        }
        catch (Exception e) when (spool.Count > 0 && Interruption.Explain(e) is var (cause, code))
        {
            throw new CliException(
                $"{cause} Stopped after reading {Units.Count(spool.Count, "znode")}. Nothing was written, so run the "
                + "same command again.",
                code);
        }
    }

    /// <summary>
    /// Warns if a copy has sequential names that its parent has yet to give out. A new parent counts from its number of
    /// children.
    /// </summary>
    /// <param name="context">Receives the warning.</param>
    /// <param name="root">The root of the copy.</param>
    /// <param name="znodes">They are read twice, so that only the parents of sequential names are remembered.</param>
    public static void WarnOfCounters(CommandContext context, string root, IEnumerable<DumpedZnode> znodes)
    {
        const int Digits = 10;
        var ahead = new Dictionary<string, int>(StringComparer.Ordinal);
        IEnumerable<string> paths = znodes.Select(static znode => znode.Below).Where(static below => below.Length > 0);
        foreach (string path in paths.TakeWhile(_ => ahead.Count < MaxQueues))
        {
            if (path.Length > Digits && path[^Digits] == '0'
                && int.TryParse(path.AsSpan(^Digits), NumberStyles.None, null, out int number))
            {
                ahead[Znodes.Parent(path)] = Math.Max(number, ahead.GetValueOrDefault(Znodes.Parent(path)));
            }
        }

        foreach (string parent in paths.TakeWhile(_ => ahead.Count > 0).Select(Znodes.Parent))
        {
            if (ahead.TryGetValue(parent, out int left) && (ahead[parent] = left - 1) < 0)
            {
                ahead.Remove(parent);
            }
        }

        if (ahead.Keys.Min(StringComparer.Ordinal) is { } first)
        {
            context.Note($"{Znodes.Under(root, first.TrimEnd('/'))} has sequential children, but its counter was not "
                + "copied. New ones may come before the old ones, or fail with NodeExists.");
        }
    }

    /// <summary>Whether a list has a hash that the server has hidden, so that it cannot be written back.</summary>
    public static bool IsHidden(IReadOnlyList<Acl>? acl) =>
        acl?.Any(static entry => entry.Scheme == "digest" && entry.Id.EndsWith(HiddenHash, StringComparison.Ordinal))
            == true;

    private static DumpedZnode Make(TreeNode node, string root) => new(
        Znodes.Below(node.Path, root), Znodes.Kind(node.Stat), node.Data, node.Acl, Znodes.TimeToLive(node.Stat));
}
