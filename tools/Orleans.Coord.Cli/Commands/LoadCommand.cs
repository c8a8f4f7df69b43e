using System.Buffers;
using System.CommandLine;
using System.IO.Compression;
using System.IO.Pipelines;

namespace Orleans.Coord.Cli;

/// <summary><c>coord load</c>.</summary>
internal sealed class LoadCommand()
    : CliCommand("load", "Restore a subtree from `coord dump`, or create one from the files in a tar file")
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
    private readonly Option<bool> _noCounters = CopyCommand.NoCountersOption();
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Only read the dump, and show what would be written",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<string> Aliases => ["import"];

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord load config.jsonl", "to its old place; refused if that exists"),
        ("coord load config.jsonl /copy", "to another place"),
        ("coord load config.jsonl --overwrite", "replaces the data of existing znodes"),
        ("tar cz conf | coord load - /config", "a znode for each file and folder"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_file, _path, _overwrite, _skip, _noAcl, _noCounters, _dryRun];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        Existing existing = CopyCommand.ExistingOf(context.Get(_overwrite), context.Get(_skip));
        using var tree = new LoadedTree();
        // Reading blocks, for instance on a pipe, and Ctrl-C must still end the command.
        await Task.Run(() => Read(context, tree)).WaitAsync(context.Cancellation);
        string target = context.Get(_path) is null ? tree.Root : context.Path(_path);
        IEnumerable<DumpedZnode> znodes =
            context.Get(_noAcl) ? tree.Select(static znode => znode with { Acl = null }) : tree;
        if (context.Get(_dryRun))
        {
            foreach (DumpedZnode znode in znodes)
            {
                context.Out.WriteLine(Znodes.Under(target, znode.Below));
            }

            context.Note($"{Units.Count(tree.Count, "znode")} would be written");
            return ExitCode.Ok;
        }

        ClusterData.WarnIfNamed(context, target);
        var writer = new TreeWriter(context.Link, target, existing, context.Cancellation)
        {
            Counters = context.Get(_noCounters) ? [] : SequenceCounter.Of(znodes),
        };
        using ProgressLine progress = context.Progress("loading", tree.Count);
        await writer.WriteAsync(znodes, context.Get(_noAcl) ? null : tree.FirstHidden, progress);
        progress.Dispose();
        CopyCommand.Report(context, writer);
        return ExitCode.Ok;
    }

    private void Read(CommandContext context, LoadedTree tree)
    {
        string file = context.Get(_file)!;
        string name = file == "-" ? "standard input" : file;
        using ProgressLine progress = context.Progress("checking znodes");
        void Step()
        {
            context.Cancellation.ThrowIfCancellationRequested();
            progress.Show(tree.Count);
        }

        try
        {
            using Stream stored = file == "-" ? context.Terminal.OpenInput() : InputText.OpenFile(file);
            using Stream raw = Peek(stored, out byte[] start);
            using Stream input = start is [0x1f, 0x8b, ..]
                ? Peek(new GZipStream(raw, CompressionMode.Decompress), out start)
                : raw;
            if (TarDump.IsTar(start))
            {
                TarDump.Read(input, name, tree, Step);
                return;
            }

            using var text = new InputText(input, name);
            tree.Root = DumpFile.Read(text, znode =>
            {
                Step();
                return tree.Set(znode);
            });
        }
        catch (InputException e)
        {
            throw new CliException($"{e.Message} Nothing was changed.");
        }
        catch (InvalidDataException)
        {
            // .NET notices a missing end only with UseStrictValidation, which Directory.Build.props sets.
            throw new CliException(
                $"{name}: it is compressed with gzip, but damaged or cut short. Nothing was changed.");
        }
    }

    // Returns all the bytes again, which a pipe cannot do by seeking.
    private static Stream Peek(Stream source, out byte[] start)
    {
        var reader = PipeReader.Create(source, new StreamPipeReaderOptions(bufferSize: 1 << 16));
        ReadOnlySequence<byte> first =
            reader.ReadAtLeastAsync(TarDump.HeaderBytes).AsTask().GetAwaiter().GetResult().Buffer;
        start = first.ToArray();
        reader.AdvanceTo(first.Start);
        return reader.AsStream();
    }
}
