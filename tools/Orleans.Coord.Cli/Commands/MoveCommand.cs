using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord mv</c>: one transaction, so that nobody ever sees a half-moved subtree.</summary>
internal sealed class MoveCommand() : CliCommand("mv", "Move a znode or a subtree in one transaction")
{
    // Servers refuse requests above 1 MiB. Each znode needs some room for its paths, list and versions besides its
    // data.
    private const int MaxBytes = 900_000;
    private const int BytesPerZnode = 210;

    private readonly Argument<string> _from = PathArgument("from", "What to move");
    private readonly Argument<string> _to = PathArgument("to", "Its new path");

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord mv /config/new /config/current", "in one transaction: all or nothing"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_from, _to];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string from = context.Path(_from);
        string to = context.Path(_to);
        if (Znodes.IsWithin(to, from))
        {
            throw CliException.Usage($"{to} is within {from}: a subtree cannot be moved into itself.");
        }

        ClusterData.WarnIfNamed(context, from);
        List<(TreeNode Node, DumpedZnode Dumped)> read = await TreeExport.ReadAsync(context, from, withAcl: true);
        List<SequenceCounter> counters =
            await SequenceCounter.ReadAsync(context, from, read.Select(static pair => pair.Dumped));
        Check(from, to, read, counters);
        await context.AskAsync((client, limit) => Build(client, to, read, counters).CommitAsync(limit));
        context.Report(
            new JsonObject { ["path"] = to, ["moved"] = read.Count }, $"{Units.Count(read.Count, "znode")} moved");

        return ExitCode.Ok;
    }

    private static void Check(
        string from, string to, List<(TreeNode Node, DumpedZnode Dumped)> read, List<SequenceCounter> counters)
    {
        if (read.Find(static pair => Znodes.IsEphemeral(pair.Node.Stat)).Node is { } ephemeral)
        {
            throw new CliException($"{ephemeral.Path} is ephemeral: it belongs to a session, and cannot be moved.");
        }

        if (read.Find(static pair => TreeExport.IsHidden(pair.Dumped.Acl)).Node is { } hidden)
        {
            throw new CliException(
                $"The server hides part of the access control list of {hidden.Path}, so it cannot be moved. Pass "
                + "credentials with the permission `admin` there, with --auth or COORD_AUTH.",
                ExitCode.Denied);
        }

        long bytes = read.Sum(static pair => (long)pair.Node.Data.Length + (3 * pair.Node.Path.Length) + BytesPerZnode);
        if (bytes + counters.Sum(counter => counter.Steps * counter.BytesPerStep(to)) > MaxBytes)
        {
            throw new CliException(
                (bytes > MaxBytes
                    ? $"{Units.Count(read.Count, "znode")} with {Units.Size(bytes)} are too large for one transaction. "
                    : $"The counters of sequential names in {from} are too high for one transaction. ")
                + $"Use two steps, which others can see separately: coord cp -r {from} {to}, then coord rm -r {from}.");
        }
    }

    // If somebody has changed or replaced a znode, or created a child meanwhile, the server refuses the transaction.
    private static CoordTransaction Build(
        CoordClient client, string to, List<(TreeNode Node, DumpedZnode Dumped)> read, List<SequenceCounter> counters)
    {
        CoordTransaction transaction = client.CreateTransaction();
        foreach ((TreeNode _, DumpedZnode dumped) in read)
        {
            transaction = transaction.Create(
                Znodes.Under(to, dumped.Below), dumped.Data, dumped.Mode, dumped.Acl, dumped.TimeToLive);
        }

        counters.ForEach(counter => counter.Raise(transaction, to, counter.Steps));
        for (int i = read.Count - 1; i >= 0; i--)
        {
            TreeNode node = read[i].Node;
            transaction = transaction.IfCreatedAt(node.Path, node.Stat.Czxid).Delete(node.Path, node.Stat.Version);
        }

        return transaction;
    }
}
