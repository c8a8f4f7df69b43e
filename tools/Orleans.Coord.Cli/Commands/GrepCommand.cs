using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Cli;

/// <summary><c>coord grep</c>.</summary>
internal sealed class GrepCommand() : CliCommand("grep", "Find znodes by their data")
{
    private readonly Argument<string> _pattern = new("pattern") { Description = "A regular expression" };
    private readonly Argument<string> _path = PathArgument("path", "The subtree (default /)", optional: true);
    private readonly Option<bool> _fixed = new("--fixed", "-F") { Description = "The pattern is plain text" };
    private readonly Option<bool> _names = new("--names", "-l") { Description = "Print only the paths" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord grep 'db[0-9]+' /config", "lines of data that match, with their paths"),
        ("coord grep -l -F 10.0.0.7", "the znodes that contain this address"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_pattern, _path, SharedOptions.IgnoreCase, _fixed, _names];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        Regex regex = Compile(context);
        using ProgressLine progress = context.Progress("reading znodes", besideOutput: true);
        var reader = new TreeReader(context.Link, context.Cancellation) { WithData = true, Progress = progress };
        (int found, int denied) = (0, 0);
        await foreach (TreeNode node in reader.WalkAsync(context.Path(_path)))
        {
            found += Show(context, regex, node);
            denied += node.IsDenied ? 1 : 0;
        }

        progress.Dispose();
        if (denied > 0)
        {
            context.Note($"{Units.Count(denied, "znode")} could not be read: permission denied");
        }

        return found > 0 ? ExitCode.Ok : ExitCode.Failed;
    }

    private Regex Compile(CommandContext context)
    {
        string pattern = context.Get(_pattern)!;
        RegexOptions options = RegexOptions.CultureInvariant | RegexOptions.NonBacktracking
            | (context.Get(SharedOptions.IgnoreCase) ? RegexOptions.IgnoreCase : RegexOptions.None);
        try
        {
            return new Regex(context.Get(_fixed) ? Regex.Escape(pattern) : pattern, options);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw CliException.Usage($"'{pattern}' is not a regular expression: {e.Message} With -F it is plain text.");
        }
    }

    private int Show(CommandContext context, Regex regex, TreeNode node)
    {
        if (DataText.AsText(node.Data.Span) is not { } text || !regex.IsMatch(text))
        {
            return 0;
        }

        IEnumerable<string> lines = text.Split('\n').Where(line => regex.IsMatch(line));
        if (context.Json)
        {
            context.WriteJson(new JsonObject { ["path"] = node.Path, ["lines"] = lines.ToJson() });
        }
        else if (context.Get(_names))
        {
            context.Out.WriteLine(node.Path);
        }
        else
        {
            foreach (string line in lines)
            {
                string marked = regex.Replace(line.TrimEnd('\r'), match => context.Paint.Bad(match.Value));
                context.Out.WriteLine($"{context.Paint.Name(node.Path)}: {marked}");
            }
        }

        return 1;
    }
}
