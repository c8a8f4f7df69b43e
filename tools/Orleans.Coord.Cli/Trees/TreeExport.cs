namespace Orleans.Coord.Cli;

/// <summary>Reads a complete subtree: data, kinds and access control lists.</summary>
internal static class TreeExport
{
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

    /// <summary>Whether a list has a hash that the server has hidden, so that it cannot be written back.</summary>
    public static bool IsHidden(IReadOnlyList<Acl>? acl) =>
        acl?.Any(static entry => entry.Scheme == "digest" && entry.Id.EndsWith(HiddenHash, StringComparison.Ordinal))
            == true;

    private static DumpedZnode Make(TreeNode node, string root) => new(
        Znodes.Below(node.Path, root), Znodes.Kind(node.Stat), node.Data, node.Acl, Znodes.TimeToLive(node.Stat));
}
