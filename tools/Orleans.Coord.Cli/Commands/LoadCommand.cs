using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord load</c>.</summary>
internal sealed class LoadCommand : CliCommand
{
    private readonly Argument<string> _file = new("file")
    {
        Description = "A file that `coord dump` wrote, or a tar file; - reads standard input",
    };
    private readonly Argument<string> _path =
        PathArgument("path", "The new root of the subtree (default the old one)", optional: true);

    private readonly Option<bool> _overwrite = new("--overwrite")
    {
        Description = "Replace the data of znodes that exist, and their access control lists if the dump has some",
    };
    private readonly Option<bool> _skip = new("--skip") { Description = "Leave znodes that exist as they are" };
    private readonly Option<bool> _noAcl = new("--no-acl") { Description = "Without the dump's access control lists" };
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Only read the dump, and show what would be written",
    };

    /// <inheritdoc/>
    public override string Name => "load";

    /// <inheritdoc/>
    public override string Summary => "Restore a subtree from `coord dump`, or create one from the files in a tar file";

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord load config.jsonl", "to its old place; refused if that exists"),
        ("coord load config.jsonl /copy", "to another place"),
        ("coord load config.jsonl --overwrite", "replaces the data of existing znodes"),
        ("tar cz conf | coord load - /config", "a znode for each file and folder"),
    ];

    /// <inheritdoc/>
    public override void Define(Command command)
    {
        command.Aliases.Add("import");
        command.Arguments.Add(_file);
        command.Arguments.Add(_path);
        command.Options.Add(_overwrite);
        command.Options.Add(_skip);
        command.Options.Add(_noAcl);
        command.Options.Add(_dryRun);
    }

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        Existing existing = CopyCommand.ExistingOf(context.Get(_overwrite), context.Get(_skip));
        (string root, List<DumpedZnode> znodes) = await ReadAsync(context);
        string target = context.Get(_path) is null ? root : context.Path(_path);
        if (context.Get(_noAcl))
        {
            znodes = znodes.ConvertAll(static znode => znode with { Acl = null });
        }

        if (context.Get(_dryRun))
        {
            foreach (DumpedZnode znode in znodes)
            {
                context.Out.WriteLine(Znodes.Under(target, znode.Below));
            }

            context.Note($"{Units.Count(znodes.Count, "znode")} would be written");
            return ExitCode.Ok;
        }

        var writer = new TreeWriter(context.Link, target, existing, context.Cancellation);
        using ProgressLine progress = context.Progress("loading");
        await writer.WriteAsync(znodes, progress);
        progress.Dispose();
        TreeExport.WarnOfCounters(context, target, znodes);
        CopyCommand.Report(context, writer);
        return ExitCode.Ok;
    }

    private async Task<(string Root, List<DumpedZnode> Znodes)> ReadAsync(CommandContext context)
    {
        const byte StartOfGzip = 0x1f;
        string file = context.Get(_file)!;
        await using Stream input = file == "-" ? context.Terminal.OpenInput() : File.OpenRead(file);
        var whole = new MemoryStream();
        await input.CopyToAsync(whole, context.Cancellation);
        whole.Position = 0;
        int first = whole.Length == 0 ? -1 : whole.GetBuffer()[0];
        return first is '{' or -1
            ? await DumpFile.ReadAsync(new StreamReader(whole), context.Cancellation)
            : await TarDump.ReadAsync(whole, first == StartOfGzip, context.Cancellation);
    }
}
