using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Cli;

/// <summary><c>coord snapshot inspect</c>.</summary>
internal sealed class SnapshotInspectCommand() : CliCommand("inspect", "Check a snapshot file, and show its contents")
{
    private const int UsualCount = 10;
    private const int UsualDepth = 2;

    private readonly Argument<string> _file = new("file")
    {
        Description = "A snapshot file, or a silo's data folder for its newest snapshot",
    };

    private readonly Option<int?> _count = new("--count", "-n")
    {
        Description = $"How many of the largest subtrees to show (default {UsualCount})", HelpName = "N",
    };

    private readonly Option<int?> _depth = new("--depth")
    {
        Description = $"Subtrees down to this depth (default {UsualDepth})", HelpName = "N",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord snapshot inspect monday.snap", "zxid, digest, numbers and the largest subtrees"),
        ("coord snapshot inspect data -q", "exit code 0 if the newest snapshot of a silo is valid"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_file, _count, _depth];

    /// <inheritdoc/>
    public override Task<int> RunAsync(CommandContext context)
    {
        string file = Path.GetFullPath(FileOf(context.Get(_file)!));
        CoordStateMachine machine = Read(file);
        var sizes = new SubtreeSizes(context.Get(_depth) ?? UsualDepth);
        long data = 0;
        long ephemerals = 0;
        machine.Visit((in VisitedZnode znode) =>
        {
            long bytes = znode.Data?.Length ?? 0;
            data += bytes;
            ephemerals += Znodes.IsEphemeral(znode.Stat) ? 1 : 0;
            sizes.Add(znode.Path, bytes);
        });
        (string Name, string Text, long? Number)[] facts =
        [
            ("file", file, null),
            ("size", Units.Size(new FileInfo(file).Length), new FileInfo(file).Length),
            ("zxid", Units.Hex(machine.LastApplied), null),
            ("digest", machine.Digest.ToString("x16", CultureInfo.InvariantCulture), null),
            ("znodes", Grouped(machine.ZnodeCount), machine.ZnodeCount),
            ("ephemerals", Grouped(ephemerals), ephemerals),
            ("data", Units.Size(data), data),
            ("sessions", Grouped(machine.Sessions.Count), machine.Sessions.Count),
            ("members", Members(machine), null),
            ("featureLevel", machine.FeatureLevel.ToString(CultureInfo.InvariantCulture), machine.FeatureLevel),
        ];
        Write(context, facts, [.. sizes.Largest(context.Get(_count) ?? UsualCount)]);
        return Task.FromResult(ExitCode.Ok);
    }

    private static string FileOf(string path) =>
        File.Exists(path) ? path
        : !Directory.Exists(path) ? throw CliException.Usage($"There is no file {path}.")
        // The names contain the zxid with leading zeros, so they sort by age.
        : Directory.EnumerateFiles(path, "snapshot-*.snap").Order(StringComparer.Ordinal).LastOrDefault()
            ?? throw new CliException(
                $"{path} has no snapshot. A silo takes the first one when its log has grown. `coord snapshot save` "
                + "takes one at once.");

    private static CoordStateMachine Read(string file)
    {
        try
        {
            return CoordStateMachine.Restore(SnapshotFile.ReadChunks(file, new NativeDisk()));
        }
        catch (StorageException e)
        {
            // The rest of the message is advice for a silo's own data folder.
            throw new CliException(
                $"{e.Message.Split(". ")[0]}. It is not a complete snapshot: use another copy.");
        }
        catch (Exception e) when (e is SnapshotFormatException or FeatureLevelException)
        {
            throw new CliException(e.Message);
        }
    }

    private static string Grouped(long value) => value.ToString("N0", CultureInfo.InvariantCulture);

    private static string Members(CoordStateMachine machine) => machine.Ensemble.IsEmpty
        ? "one silo alone"
        : string.Join(", ", machine.Ensemble.Members.Select(static one => one.Id));

    private static void Write(
        CommandContext context, (string Name, string Text, long? Number)[] facts,
        (string Path, long Bytes, long Znodes)[] largest)
    {
        if (context.Json)
        {
            var json = new JsonObject(facts.Select(static fact =>
                KeyValuePair.Create<string, JsonNode?>(fact.Name, (JsonNode?)fact.Number ?? fact.Text)));
            json["largest"] = largest.ToJson(
                static one => new JsonObject { ["path"] = one.Path, ["bytes"] = one.Bytes, ["znodes"] = one.Znodes });
            context.WriteJson(json);
            return;
        }

        if (context.Quiet)
        {
            return;
        }

        foreach ((string name, string text, _) in facts)
        {
            context.Out.WriteLine($"{context.Paint.Dim(name.PadRight(12))}  {text}");
        }

        context.Out.WriteLine();
        var table = new TextTable(">BYTES", ">ZNODES", "LARGEST SUBTREES");
        foreach ((string path, long bytes, long znodes) in largest)
        {
            table.Add(Units.Size(bytes), Grouped(znodes), path);
        }

        table.Write(context.Out, context.Paint, withHeadings: true);
    }
}
