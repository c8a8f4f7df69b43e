using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord dump</c>.</summary>
internal sealed class DumpCommand : CliCommand
{
    private readonly Argument<string> _path =
        PathArgument("path", "The subtree (default /)", optional: true);
    private readonly Option<string?> _output = new("--output", "-o")
    {
        Description = "The file (default standard output). A name that ends in .tar, .tar.gz or .tgz makes a tar file",
        HelpName = "FILE",
    };

    private readonly Option<bool> _ephemeral = new("--ephemeral") { Description = "Ephemeral znodes too" };
    private readonly Option<bool> _noAcl = new("--no-acl") { Description = "Without access control lists" };

    /// <inheritdoc/>
    public override string Name => "dump";

    /// <inheritdoc/>
    public override string Summary => "Write a subtree as JSON lines, or as a tar file with one file for each znode";

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord dump /config > config.jsonl", "a subtree with data and access control lists"),
        ("coord dump / -o all.jsonl", "the whole tree"),
        ("coord dump /config -o config.tar.gz", "a file for each znode"),
        ("coord load config.jsonl /copy", "restores it, here to another place"),
    ];

    /// <inheritdoc/>
    public override void Define(Command command)
    {
        command.Aliases.Add("export");
        command.Arguments.Add(_path);
        command.Options.Add(_output);
        command.Options.Add(_ephemeral);
        command.Options.Add(_noAcl);
    }

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string root = context.Path(_path);
        List<(TreeNode Node, DumpedZnode Dumped)> read =
            await TreeExport.ReadAsync(context, root, withAcl: !context.Get(_noAcl));
        int all = read.Count;
        if (!context.Get(_ephemeral))
        {
            read.RemoveAll(static pair => Znodes.IsEphemeral(pair.Node.Stat));
        }

        long zxid = (await context.Link.OpenAsync(context.Cancellation)).LastZxid;
        if (context.Get(_output) is { } file)
        {
            await PrivateFile.ReplaceAsync(file, output => WriteFileAsync(context, output, file, root, zxid, read));
        }
        else
        {
            await WriteAsync(context.Out, root, zxid, read);
        }

        int hidden = read.Count(static pair => TreeExport.IsHidden(pair.Dumped.Acl));
        context.Note(Units.Count(read.Count, "znode") + " written"
            + (all > read.Count ? $", {Units.Count(all - read.Count, "ephemeral znode")} left out" : ""));
        if (hidden > 0)
        {
            context.Note($"{Units.Count(hidden, "list")} with hidden password hashes cannot be loaded again. "
                + "To include them, pass credentials with the permission `admin`.");
        }

        return ExitCode.Ok;
    }

    private static async Task WriteFileAsync(
        CommandContext context, Stream output, string file, string root, long zxid,
        List<(TreeNode Node, DumpedZnode Dumped)> read)
    {
        if (TarDump.FormOf(file) is (true, var compress))
        {
            await TarDump.WriteAsync(
                output, compress, DumpFile.Heading(root, zxid, read.Count), read.ConvertAll(static pair => pair.Dumped),
                context.Cancellation);
            return;
        }

        await using var writer = new StreamWriter(output, leaveOpen: true);
        await WriteAsync(writer, root, zxid, read);
    }

    private static async Task WriteAsync(
        TextWriter writer, string root, long zxid, List<(TreeNode Node, DumpedZnode Dumped)> read)
    {
        await writer.WriteLineAsync(DumpFile.Heading(root, zxid, read.Count));
        foreach ((TreeNode _, DumpedZnode dumped) in read)
        {
            await writer.WriteLineAsync(dumped.ToLine());
        }
    }
}
