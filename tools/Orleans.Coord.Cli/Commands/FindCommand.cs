using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord find</c>.</summary>
internal sealed class FindCommand() : CliCommand("find", "Find znodes by name, kind or age")
{
    private readonly Argument<string> _pattern = new("pattern")
    {
        Description = "A pattern for names, with * and ?. With a slash, a pattern for whole paths, where ** matches "
            + "several levels",
    };

    private readonly Argument<string> _path = PathArgument("path", "The subtree (default /)", optional: true);
    private readonly Option<string?> _kind = new Option<string?>("--kind") { Description = "Only this kind of znode" }
        .AcceptOnlyFromAmong("persistent", "ephemeral");
    private readonly Option<string?> _newer = new("--newer")
    {
        Description = "Only znodes written within this time: 10m, 2h, 3d",
        HelpName = "TIME",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord find '*.json' /config", "names that end in .json"),
        ("coord find '/services/*/db-?'", "by whole path"),
        ("coord find '*' --kind ephemeral", "all ephemeral znodes"),
        ("coord find '*' --newer 10m", "what was written in the last ten minutes"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_pattern, _path, SharedOptions.IgnoreCase, _kind, _newer];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        var glob = new Glob(context.Get(_pattern)!, context.Get(SharedOptions.IgnoreCase));
        string? kind = context.Get(_kind);
        long after = context.Get(_newer) is { } newer
            ? (DateTimeOffset.UtcNow - GlobalOptions.ParseTime(newer, "--newer")).ToUnixTimeMilliseconds()
            : long.MinValue;
        using ProgressLine progress = context.Progress("reading znodes");
        var reader = new TreeReader(context.Link, context.Cancellation) { Progress = progress };
        List<TreeNode> found = await reader.WalkAsync(context.Path(_path))
            .Where(node => glob.Matches(node.Path)
                && (kind is null || Znodes.Kind(node.Stat) == kind) && node.Stat.Mtime >= after)
            .ToListAsync(context.Cancellation);
        progress.Dispose();
        if (context.Json)
        {
            context.Out.WriteLine(TreeJson.Compose(found, withData: false));
        }
        else
        {
            found.ForEach(node => context.Out.WriteLine(node.Path));
        }

        return found.Count > 0 ? ExitCode.Ok : ExitCode.Failed;
    }
}
