using System.Globalization;

namespace Orleans.Coord.Cli;

/// <summary>Reads a complete subtree: data, kinds and access control lists.</summary>
internal static class TreeExport
{
    private const int Batch = 256;

    // ZooKeeper hides a password's hash from callers without the permission `admin`.
    private const string HiddenHash = ":x";

    /// <summary>The znodes, parents before children; the server's own znodes are left out.</summary>
    /// <exception cref="CliException">The caller may not read one of them.</exception>
    public static async Task<List<(TreeNode Node, DumpedZnode Dumped)>> ReadAsync(
        CommandContext context, string root, bool withAcl)
    {
        using ProgressLine progress = context.Progress("reading znodes");
        List<TreeNode> nodes = await new TreeReader(context.Link, context.Cancellation)
        {
            WithData = true,
            SkipReserved = true,
            Progress = progress,
        }.ReadAsync(root);
        if (nodes.Find(static node => node.IsDenied) is { } denied)
        {
            throw new CliException(
                $"Permission denied: {denied.Path} cannot be read. Pass credentials with --auth or COORD_AUTH.",
                ExitCode.Denied);
        }

        var whole = new List<(TreeNode, DumpedZnode)>(nodes.Count);
        HashSet<string> gone = [];
        foreach (TreeNode[] some in nodes.Chunk(Batch))
        {
            IReadOnlyList<Acl>?[] lists = withAcl
                ? await Task.WhenAll(some.Select(node => ReadAclAsync(context, node.Path, root)))
                : new IReadOnlyList<Acl>?[some.Length];
            foreach ((TreeNode node, IReadOnlyList<Acl>? acl) in some.Zip(lists))
            {
                // A znode that was deleted meanwhile has no list. Its copy would be open to everybody.
                if ((withAcl && acl is null) || gone.Contains(Znodes.Parent(node.Path)))
                {
                    gone.Add(node.Path);
                }
                else
                {
                    whole.Add((node, Make(node, root, acl)));
                }
            }
        }

        return whole;
    }

    /// <summary>
    /// Warns if a copy has sequential names that its parent has yet to give out. A new parent counts from its number of
    /// children.
    /// </summary>
    public static void WarnOfCounters(CommandContext context, string root, IEnumerable<DumpedZnode> znodes)
    {
        const int Digits = 10;
        IEnumerable<IGrouping<string, string>> families = znodes.Where(static znode => znode.Below.Length > 0)
            .Select(znode => Znodes.Under(root, znode.Below)).GroupBy(Znodes.Parent);
        foreach (IGrouping<string, string> children in families)
        {
            int count = children.Count();
            if (children.Any(path => path.Length > Digits && path[^Digits] == '0'
                && int.TryParse(path.AsSpan(^Digits), NumberStyles.None, null, out int number) && number >= count))
            {
                context.Note($"{children.Key} has sequential children, but its counter was not copied. New ones may "
                    + "come before the old ones, or fail with NodeExists.");
                return;
            }
        }
    }

    /// <summary>Whether a list has a hash that the server has hidden, so that it cannot be written back.</summary>
    public static bool IsHidden(IReadOnlyList<Acl>? acl) =>
        acl?.Any(static entry => entry.Scheme == "digest" && entry.Id.EndsWith(HiddenHash, StringComparison.Ordinal))
            == true;

    private static DumpedZnode Make(TreeNode node, string root, IReadOnlyList<Acl>? acl) => new(
        Znodes.Below(node.Path, root), Znodes.Kind(node.Stat), node.Data, acl, Znodes.TimeToLive(node.Stat));

    private static async Task<IReadOnlyList<Acl>?> ReadAclAsync(CommandContext context, string path, string root)
    {
        try
        {
            return (await context.AskAsync((client, limit) => client.GetAclAsync(path, limit))).Entries;
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoNode && path != root)
        {
            return null;
        }
    }
}
