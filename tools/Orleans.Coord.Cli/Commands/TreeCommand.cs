using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord tree</c>.</summary>
internal sealed class TreeCommand() : CliCommand("tree", "Draw a subtree")
{
    private const int PreviewColumns = 40;

    private readonly Argument<string> _path = PathArgument("path", "The subtree (default /)", optional: true);
    private readonly Option<int> _depth = new("--depth", "-d")
    {
        Description = "How many levels to show (default all)",
        HelpName = "N",
    };

    private readonly Option<bool> _data = new("--data") { Description = "Show the beginning of each znode's data" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord tree", "the whole tree"),
        ("coord tree /services --depth 2", "two levels of it"),
        ("coord tree /config --data", "with the beginning of the data"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _depth, _data];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string root = context.Path(_path);
        int depth = context.Parsed.GetResult(_depth) is null ? int.MaxValue : context.Get(_depth);
        using ProgressLine progress = context.Progress("reading znodes");
        List<TreeNode> nodes = await new TreeReader(context.Link, context.Cancellation)
        {
            Depth = depth,
            WithData = context.Get(_data),
            Progress = progress,
        }.ReadAsync(root);
        progress.Dispose();
        if (context.Json)
        {
            context.Out.WriteLine(TreeJson.Compose(nodes, context.Get(_data)));
            return ExitCode.Ok;
        }

        foreach ((string branch, TreeNode node) in TreeLines.Draw(nodes))
        {
            context.Out.WriteLine(context.Paint.Dim(branch) + Describe(context, node, branch.Length == 0, depth, root));
        }

        context.Note(Units.Count(nodes.Count, "znode"));
        return ExitCode.Ok;
    }

    private string Describe(CommandContext context, TreeNode node, bool isRoot, int depth, string root)
    {
        string name = context.Paint.Name(isRoot ? node.Path : Znodes.Name(node.Path));
        List<string> facts = [];
        if (Znodes.Kind(node.Stat) is not "persistent" and var kind)
        {
            facts.Add(kind);
        }

        if (node.IsDenied)
        {
            facts.Add("permission denied");
        }

        // Shows how many children the depth hides.
        if (Znodes.Depth(node.Path) - Znodes.Depth(root) == depth && node.Stat.NumChildren > 0)
        {
            facts.Add($"{Units.Count(node.Stat.NumChildren, "znode")} below");
        }

        string noted = facts.Count > 0 ? context.Paint.Warn($" ({string.Join(", ", facts)})") : "";
        return context.Get(_data) && !node.Data.IsEmpty
            ? $"{name}{noted} = {DataText.Preview(node.Data, PreviewColumns)}"
            : name + noted;
    }
}
