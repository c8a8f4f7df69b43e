using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord cp</c>.</summary>
internal sealed class CopyCommand() : CliCommand("cp", "Copy a znode, with -r a subtree, also to another ensemble")
{
    private readonly Argument<string> _from = PathArgument("from", "What to copy");
    private readonly Argument<string> _to = PathArgument("to", "The path of the copy");
    private readonly Option<bool> _recursive = new("--recursive", "-r") { Description = "Include everything below it" };
    private readonly Option<string?> _servers = new("--to-servers")
    {
        Description = "Copy to another ensemble",
        HelpName = "HOST:PORT,...",
    };

    private readonly Option<bool> _overwrite = new("--overwrite")
    {
        Description = "Replace the data and the access control lists of znodes that exist",
    };
    private readonly Option<bool> _skip = new("--skip") { Description = "Leave znodes that exist as they are" };
    private readonly Option<bool> _noCounters = NoCountersOption();

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord cp /config/db /config/db.old", "one znode"),
        ("coord cp -r /config /backup/config", "a subtree"),
        ("coord cp -r /config /config --to-servers other:2181", "to another ensemble"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters =>
        [_from, _to, _recursive, _servers, _overwrite, _skip, _noCounters];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string from = context.Path(_from);
        string to = context.Path(_to);
        Existing existing = ExistingOf(context.Get(_overwrite), context.Get(_skip));
        if (context.Get(_servers) is null && Znodes.IsWithin(to, from))
        {
            throw CliException.Usage($"{to} is within {from}: a subtree cannot be copied into itself.");
        }

        if (!context.Get(_recursive)
            && await context.AskAsync((client, limit) => client.ExistsAsync(from, limit)) is { NumChildren: > 0 })
        {
            throw CliException.Usage($"{from} has znodes below it. Use -r to copy them too.");
        }

        using var persistent = new Spool();
        int leftOut = await TreeExport.SpoolAsync(context, from, withAcl: true, withEphemeral: false, persistent);
        if (leftOut > 0)
        {
            context.Note($"{Units.Count(leftOut, "ephemeral znode")} left out: sessions do not move");
        }

        if (persistent.Count == 0)
        {
            throw new CliException($"{from} is ephemeral. It belongs to a session, and cannot be copied.");
        }

        await using Link? other = context.Get(_servers) is { } servers ? context.LinkTo(servers) : null;
        ClusterData.WarnIfNamed(context, to, other);
        var writer = new TreeWriter(other ?? context.Link, to, existing, context.Cancellation)
        {
            Counters = context.Get(_noCounters) ? [] : await SequenceCounter.ReadAsync(context, from, persistent),
        };
        using ProgressLine progress = context.Progress("copying", persistent.Count);
        await writer.WriteAsync(persistent, persistent.FirstHidden, progress);
        progress.Dispose();
        Report(context, writer);
        return ExitCode.Ok;
    }

    /// <summary>The option to write sequential children without their parents' counters.</summary>
    internal static Option<bool> NoCountersOption() => new("--no-counters")
    {
        Description = "Do not raise the counters of sequential names, so new children may sort before the old ones",
    };

    /// <summary>What to do with existing znodes, according to the two options.</summary>
    /// <exception cref="CliException">They contradict each other.</exception>
    internal static Existing ExistingOf(bool overwrite, bool skip) => (overwrite, skip) switch
    {
        (true, true) => throw CliException.Usage("--overwrite and --skip contradict each other."),
        (true, _) => Existing.Overwrite,
        (_, true) => Existing.Skip,
        _ => Existing.Refuse,
    };

    /// <summary>Prints what was written.</summary>
    internal static void Report(CommandContext context, TreeWriter writer)
    {
        ClusterData.NoteSpared(context, writer.Spared);
        var counts = new JsonObject
        {
            ["created"] = writer.Created,
            ["overwritten"] = writer.Overwritten,
            ["skipped"] = writer.Skipped,
        };
        context.Report(counts, writer.Summary);
    }
}
