using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord ls</c>.</summary>
internal sealed class ListCommand() : CliCommand("ls", "List a znode's children")
{
    private const int ColumnGap = 2;

    // A terminal gets columns, for which a whole block of names must be known.
    private const int NamesInBlock = 10_000;

    private readonly Argument<string> _path = PathArgument("path", "The parent (default /)", optional: true);
    private readonly Option<bool> _long = new("--long", "-l")
    {
        Description = "One line each, with size, version and age",
    };
    private readonly Option<bool> _recursive = new("--recursive", "-R")
    {
        Description = "List everything below it, as whole paths",
    };
    private readonly Option<string?> _after = new("--after")
    {
        Description = "Only the children whose names sort after this one",
        HelpName = "NAME",
    };
    private readonly Option<int?> _limit = new("--limit", "-n") { Description = "At most so many", HelpName = "N" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord ls /services", "the names of the children"),
        ("coord ls -l /services", "with kind, size, version, age and owner"),
        ("coord ls /jobs --after job-0000000999 -n 1000", "a page of a large znode"),
        ("coord ls -R / | wc -l", "all paths, one per line"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _long, _recursive, _after, _limit];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        bool withStats = context.Get(_long) || context.Json;
        int most = context.Get(_limit) ?? int.MaxValue;
        if (most < 1)
        {
            throw CliException.Usage("--limit must be at least 1.");
        }

        if (!context.Get(_recursive) && !withStats)
        {
            await ListNamesAsync(context, path, most);
            return ExitCode.Ok;
        }

        using ProgressLine progress = context.Progress("reading znodes", besideOutput: !withStats);
        var reader = new TreeReader(context.Link, context.Cancellation)
        {
            Depth = context.Get(_recursive) ? int.MaxValue : 1,
            After = context.Get(_after),
            Progress = progress,
        };
        // With -R the znode itself is part of the tree. Otherwise only its children are listed.
        IAsyncEnumerable<TreeNode> nodes = reader.WalkAsync(path).Skip(context.Get(_recursive) ? 0 : 1).Take(most);
        if (!withStats)
        {
            await foreach (TreeNode node in nodes)
            {
                context.Out.WriteLine(node.Path);
            }

            return ExitCode.Ok;
        }

        List<TreeNode> shown = await nodes.ToListAsync(context.Cancellation);
        progress.Dispose();
        if (context.Json)
        {
            context.Out.WriteLine(TreeJson.Compose(shown, withData: false));
        }
        else
        {
            WriteTable(context, path, shown);
        }

        return ExitCode.Ok;
    }

    private async Task ListNamesAsync(CommandContext context, string path, int most)
    {
        ZnodeChildrenPage first =
            await ChildPages.ReadAsync(context.Link, path, context.Get(_after), most, context.Cancellation)
            ?? throw new CliException($"There is no znode {path}.");
        IAsyncEnumerable<string> names = ChildPages.NamesAsync(context.Link, path, first, context.Cancellation);
        await foreach (string[] some in names.Take(most).Chunk(NamesInBlock))
        {
            WriteNames(context, some);
        }
    }

    private static void WriteNames(CommandContext context, string[] names)
    {
        int column = names.Select(static name => name.Length).DefaultIfEmpty().Max() + ColumnGap;
        int columns = context.Terminal.OutIsTerminal ? Math.Max(1, context.Terminal.Width / column) : 1;
        int rows = (names.Length + columns - 1) / columns;
        for (int row = 0; row < rows; row++)
        {
            string line = "";
            for (int i = row; i < names.Length; i += rows)
            {
                // A name may end in blanks, so the last one is neither padded nor trimmed.
                line += i + rows < names.Length ? names[i].PadRight(column) : names[i];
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
