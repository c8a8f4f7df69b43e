using System.CommandLine;
using System.IO.Compression;

namespace Orleans.Coord.Cli;

/// <summary><c>coord dump</c>.</summary>
internal sealed class DumpCommand()
    : CliCommand("dump", "Write a subtree as JSON lines, or as a tar file with one file for each znode")
{
    private readonly Argument<string> _path =
        PathArgument("path", "The subtree (default /)", optional: true);
    private readonly Option<string?> _output = new("--output", "-o")
    {
        Description = "The file (default standard output). A name that ends in .tar, .tar.gz or .tgz makes a tar file, "
            + "and .gz compresses",
        HelpName = "FILE",
    };

    private readonly Option<bool> _ephemeral = new("--ephemeral") { Description = "Ephemeral znodes too" };
    private readonly Option<bool> _noAcl = new("--no-acl") { Description = "Without access control lists" };

    /// <inheritdoc/>
    public override IReadOnlyList<string> Aliases => ["export"];

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord dump /config > config.jsonl", "a subtree with data and access control lists"),
        ("coord dump / -o all.jsonl", "the whole tree"),
        ("coord dump /config -o config.tar.gz", "a file for each znode"),
        ("coord load config.jsonl /copy", "restores it, here to another place"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _output, _ephemeral, _noAcl];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string root = context.Path(_path);
        string? file = context.Get(_output);
        if (file is not null)
        {
            PrivateFile.RequireFolder(file);
        }

        // The first line has the number of znodes, so nothing can be written before all are read.
        using var spool = new Spool();
        int leftOut = await TreeExport.SpoolAsync(context, root, !context.Get(_noAcl), context.Get(_ephemeral), spool);
        long zxid = (await context.Link.OpenAsync(context.Cancellation)).LastZxid;
        string heading = DumpFile.Heading(root, zxid, spool.Count);
        using ProgressLine progress = context.Progress("writing", spool.Count, besideOutput: file is null);
        IEnumerable<DumpedZnode> znodes = progress.Over(spool, context.Cancellation);
        if (file is null)
        {
            DumpFile.Write(context.Out, heading, znodes);
        }
        else
        {
            await WriteFileAsync(file, heading, znodes);
        }

        progress.Dispose();
        context.Note(Units.Count(spool.Count, "znode") + " written"
            + (leftOut > 0 ? $", {Units.Count(leftOut, "ephemeral znode")} left out" : ""));
        if (spool.HiddenCount is > 0 and var hidden)
        {
            context.Note($"{Units.Count(hidden, "list")} with hidden password hashes cannot be loaded again. "
                + "To include them, pass credentials with the permission `admin`.");
        }

        return ExitCode.Ok;
    }

    private static async Task WriteFileAsync(string file, string heading, IEnumerable<DumpedZnode> znodes)
    {
        bool Ends(params string[] ends) => ends.Any(end => file.EndsWith(end, StringComparison.OrdinalIgnoreCase));

        string stays = PrivateFile.IsReplacedWhole(file) ? "is as it was" : "is not complete, and cannot be loaded";
        try
        {
            await PrivateFile.ReplaceAsync(file, async output =>
            {
                await using Stream? zip =
                    Ends(".gz", ".tgz") ? new GZipStream(output, CompressionLevel.Optimal, leaveOpen: true) : null;
                if (Ends(".tar", ".tar.gz", ".tgz"))
                {
                    TarDump.Write(zip ?? output, heading, znodes);
                    return;
                }

                await using var writer = new StreamWriter(zip ?? output, leaveOpen: true);
                DumpFile.Write(writer, heading, znodes);
            });
        }
        catch (Exception e) when (File.Exists(file) && Interruption.Explain(e) is var (cause, code))
        {
            throw new CliException($"{cause.TrimEnd('.')}. {file} {stays}.", code);
        }
    }
}
