using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord watch</c>.</summary>
internal sealed class WatchCommand() : CliCommand("watch", "Print changes as they happen, with what changed")
{
    private readonly Argument<string> _path =
        PathArgument("path", "The root of what to watch (default /)", optional: true);
    private readonly Option<int> _count = new("--count", "-n")
    {
        Description = "Stop after this many changes",
        HelpName = "N",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord watch /services", "all changes of the subtree"),
        ("coord watch /config/db --znode", "this znode and the list of its children"),
        ("coord watch /jobs -n 1 && next", "wait for one change"),
        ("coord watch / --json", "one object per line, for programs"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, SharedOptions.Znode, _count];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        WatchScope scope = context.Get(SharedOptions.Znode) ? WatchScope.Znode : WatchScope.Subtree;
        int left = context.Parsed.GetResult(_count) is null ? int.MaxValue : context.Get(_count);
        CoordClient client = await context.Link.OpenAsync(context.Cancellation);
        var known = new KnownTree();
        bool first = true;
        await foreach (WatchEvent what in client.WatchAsync(path, scope, context.Cancellation))
        {
            if (what.Kind == WatchEventKind.Resync)
            {
                List<(WatchEventKind, string, string)> missed = known.Replace(await ReadAsync(context, path, scope));
                if (first)
                {
                    context.Note($"watching {path}; Ctrl-C ends it");
                    missed = [];
                }

                first = false;
                foreach ((WatchEventKind kind, string where, string change) in missed.Take(left))
                {
                    Show(context, new(kind, where, -1), change);
                }

                left -= missed.Count;
            }
            else
            {
                Show(context, what, await LearnAsync(context, known, what));
                left--;
            }

            if (left <= 0)
            {
                return ExitCode.Ok;
            }
        }

        return ExitCode.Ok;
    }

    private static async Task<IReadOnlyList<TreeNode>> ReadAsync(CommandContext context, string path, WatchScope scope)
    {
        bool exists = await context.AskAsync((client, limit) => client.ExistsAsync(path, limit)) is not null;
        return exists
            ? await new TreeReader(context.Link, context.Cancellation)
            {
                WithData = true,
                Depth = scope == WatchScope.Znode ? 0 : int.MaxValue,
            }.ReadAsync(path)
            : [];
    }

    private static async Task<string> LearnAsync(CommandContext context, KnownTree known, WatchEvent what)
    {
        try
        {
            switch (what.Kind)
            {
                case WatchEventKind.Deleted:
                    return known.Forget(what.Path);
                case WatchEventKind.ChildrenChanged:
                    ZnodeChildren? children =
                        await context.AskAsync((client, limit) => client.TryGetChildrenAsync(what.Path, limit));
                    return children is null ? "gone by now"
                        : children.Names.Count == 1 ? "1 child now" : $"{children.Names.Count:N0} children now";
                default:
                    ZnodeData? node = await context.AskAsync((client, limit) => client.TryGetAsync(what.Path, limit));
                    return node is null ? "gone by now" : known.Learn(what.Path, node);
            }
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return "permission denied";
        }
    }

    private static void Show(CommandContext context, WatchEvent what, string change)
    {
        if (context.Json)
        {
            context.WriteJson(new JsonObject
            {
                ["time"] = DateTimeOffset.UtcNow,
                ["event"] = WordOf(what.Kind),
                ["path"] = what.Path,
                ["zxid"] = what.Zxid > 0 ? Units.Hex(what.Zxid) : null,
                ["what"] = change,
            }.WithoutNulls());
        }
        else
        {
            string time = DateTimeOffset.Now.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);
            context.Out.WriteLine(
                $"{context.Paint.Dim(time)}  {Coloured(context.Paint, what.Kind)}  {context.Paint.Name(what.Path)}"
                + (change.Length > 0 ? $"  {change}" : ""));
        }

        context.Out.Flush();
    }

    /// <summary>The kind of change, in one word.</summary>
    internal static string WordOf(WatchEventKind kind) => kind switch
    {
        WatchEventKind.Created => "created",
        WatchEventKind.Deleted => "deleted",
        WatchEventKind.ChildrenChanged => "children",
        _ => "changed",
    };

    /// <summary>The same word, padded and coloured.</summary>
    internal static string Coloured(Paint paint, WatchEventKind kind)
    {
        string word = WordOf(kind).PadRight("children".Length);
        return kind switch
        {
            WatchEventKind.Created => paint.Good(word),
            WatchEventKind.Deleted => paint.Bad(word),
            _ => paint.Warn(word),
        };
    }
}
