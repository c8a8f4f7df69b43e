using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord diff</c>.</summary>
internal sealed class DiffCommand() : CliCommand("diff", "Compare two subtrees, or one subtree in two ensembles")
{
    private const int PreviewColumns = 36;

    private readonly Argument<string> _left = PathArgument("path", "The first subtree");
    private readonly Argument<string> _right =
        PathArgument("other", "The second subtree (by default the same path, with --with)", optional: true);

    private readonly Option<string?> _servers = new("--with")
    {
        Description = "The second subtree is in this ensemble",
        HelpName = "HOST:PORT,...",
    };

    private readonly Option<bool> _acl = new("--acl") { Description = "Compare access control lists too" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord diff /config /config.old", "what is new (+), missing (-) or different (~) in the second"),
        ("coord diff / --with other:2181", "the same tree in another ensemble"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_left, _right, _servers, _acl];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string left = context.Path(_left);
        string right = context.Get(_right) is null ? left : context.Path(_right);
        if (context.Get(_servers) is null && left == right)
        {
            throw CliException.Usage("Pass a second path, or another ensemble with --with.");
        }

        await using Link? other = context.Get(_servers) is { } servers ? context.LinkTo(servers) : null;
        List<DumpedZnode> one = await ReadAsync(context, left, "first");
        var there = new CommandContext(
            context.Parsed, other ?? context.Link, context.Terminal, "/", context.InShell, context.Cancellation);
        List<TreeDifference> found =
            TreeDifference.Between(one, await ReadAsync(there, right, "second"), context.Get(_acl));
        found.ForEach(difference => Show(context, difference, left, right));
        if (found.Count == 0)
        {
            context.Note("no differences");
        }

        return found.Count == 0 ? ExitCode.Ok : ExitCode.Failed;
    }

    private async Task<List<DumpedZnode>> ReadAsync(CommandContext context, string root, string side)
    {
        try
        {
            return (await TreeExport.ReadAsync(context, root, context.Get(_acl))).ConvertAll(static one => one.Dumped);
        }
        catch (CliException e) when (e.Code == ExitCode.Failed)
        {
            throw new CliException(
                $"The {side} subtree, at {context.Link.Settings.ServerNames}, cannot be read. {e.Message}");
        }
    }

    private static void Show(CommandContext context, TreeDifference difference, string left, string right)
    {
        if (context.Json)
        {
            context.WriteJson(new JsonObject
            {
                ["path"] = difference.Below.Length == 0 ? "/" : difference.Below,
                ["difference"] = difference.Word,
            });
            return;
        }

        string path = Znodes.Under(difference.Right is null ? left : right, difference.Below);
        context.Out.WriteLine(difference switch
        {
            { Left: null } => context.Paint.Good($"+ {path}"),
            { Right: null } => context.Paint.Bad($"- {path}"),
            { Left: { } one, Right: { } two } => context.Paint.Warn($"~ {path}") + Change(one, two),
        });
    }

    private static string Change(DumpedZnode one, DumpedZnode two) =>
        !one.Data.Span.SequenceEqual(two.Data.Span)
            ? $"  {DataText.Preview(one.Data, PreviewColumns)} -> {DataText.Preview(two.Data, PreviewColumns)}"
        : one.Kind != two.Kind ? $"  {one.Kind} -> {two.Kind}"
        : $"  {Entries(one)} -> {Entries(two)}";

    private static string Entries(DumpedZnode znode) => string.Join(',', (znode.Acl ?? []).Select(AclText.Show));
}
