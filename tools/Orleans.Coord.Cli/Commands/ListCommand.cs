using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord ls</c>.</summary>
internal sealed class ListCommand : CliCommand
{
    private const int ColumnGap = 2;

    private readonly Argument<string> _path = PathArgument("path", "The parent (default /)", optional: true);
    private readonly Option<bool> _long = new("--long", "-l")
    {
        Description = "One line each, with size, version and age",
    };
    private readonly Option<bool> _recursive = new("--recursive", "-R")
    {
        Description = "List everything below it, as whole paths",
    };

    /// <inheritdoc/>
    public override string Name => "ls";

    /// <inheritdoc/>
    public override string Summary => "List a znode's children";

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord ls /services", "the names of the children"),
        ("coord ls -l /services", "with kind, size, version, age and owner"),
        ("coord ls -R / | wc -l", "all paths, one per line"),
    ];

    /// <inheritdoc/>
    public override void Define(Command command)
    {
        command.Arguments.Add(_path);
        command.Options.Add(_long);
        command.Options.Add(_recursive);
    }

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        bool withStats = context.Get(_long) || context.Json;
        if (!context.Get(_recursive) && !withStats)
        {
            ZnodeChildren children =
                await context.FindAsync(path, (client, limit) => client.TryGetChildrenAsync(path, limit));
            WriteNames(context, [.. children.Names.Order(StringComparer.Ordinal)]);
            return ExitCode.Ok;
        }

        using ProgressLine progress = context.Progress("reading znodes", besideOutput: !withStats);
        var reader = new TreeReader(context.Link, context.Cancellation)
        {
            Depth = context.Get(_recursive) ? int.MaxValue : 1,
            Progress = progress,
        };
        if (!withStats)
        {
            await foreach (TreeNode node in reader.WalkAsync(path))
            {
                context.Out.WriteLine(node.Path);
            }

            return ExitCode.Ok;
        }

        List<TreeNode> nodes = await reader.ReadAsync(path);
        progress.Dispose();
        // With -R the znode itself is part of the tree. Otherwise only its children are listed.
        IEnumerable<TreeNode> shown = context.Get(_recursive) ? nodes : nodes.Skip(1);
        if (context.Json)
        {
            context.WriteJson(json => TreeJson.Write(json, shown, withData: false));
        }
        else
        {
            WriteTable(context, path, shown);
        }

        return ExitCode.Ok;
    }

    private static void WriteNames(CommandContext context, List<string> names)
    {
        int column = names.Select(static name => name.Length).DefaultIfEmpty().Max() + ColumnGap;
        int columns = context.Terminal.OutIsTerminal ? Math.Max(1, context.Terminal.Width / column) : 1;
        int rows = (names.Count + columns - 1) / columns;
        for (int row = 0; row < rows; row++)
        {
            string line = "";
            for (int i = row; i < names.Count; i += rows)
            {
                // A name may end in blanks, so the last one is neither padded nor trimmed.
                line += i + rows < names.Count ? names[i].PadRight(column) : names[i];
            }

            context.Out.WriteLine(line);
        }
    }

    private void WriteTable(CommandContext context, string root, IEnumerable<TreeNode> nodes)
    {
        var table = new TextTable("KIND", ">CHILDREN", ">SIZE", ">VERSION", "MODIFIED", "OWNER", "NAME");
        bool whole = context.Get(_recursive);
        foreach (TreeNode node in nodes)
        {
            var name = new Cell(whole ? node.Path : Znodes.Name(node.Path), context.Paint.Name);
            if (node.IsHidden)
            {
                table.Add(new("denied", context.Paint.Warn), "?", "?", "?", "?", "", name);
                continue;
            }

            string owner = Znodes.IsEphemeral(node.Stat) ? Units.Hex(node.Stat.EphemeralOwner)
                : Znodes.TimeToLive(node.Stat) is { } ttl ? "ttl " + Units.Duration(ttl) : "";
            table.Add(
                new(Znodes.Kind(node.Stat), Znodes.IsEphemeral(node.Stat) ? context.Paint.Warn : null),
                $"{node.Stat.NumChildren}",
                Units.Size(node.Stat.DataLength),
                $"{node.Stat.Version}",
                Units.Time(node.Stat.Mtime),
                owner,
                name);
        }

        if (table.Count == 0)
        {
            context.Note($"{root} has no children");
            return;
        }

        table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
    }
}
