using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord history</c>.</summary>
internal sealed class HistoryCommand() : CliCommand("history", "Print past changes in order (Orleans.Coord only)")
{
    // This znode never changes, so asking for its history only shows how far back the server's history goes.
    private const string Still = "/zookeeper/coord";

    private readonly Argument<string> _path =
        PathArgument("path", "The subtree (default /)", optional: true);
    private readonly Option<string?> _since = new("--since")
    {
        Description = "Changes after this zxid (by default all that the server still has)",
        HelpName = "ZXID",
    };

    private readonly Option<bool> _follow = new("--follow", "-f") { Description = "Then continue with new changes" };
    private readonly Option<int> _last = new("--last", "-n")
    {
        Description = "Show only this many of the newest",
        HelpName = "N",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord history /config -n 20", "the last twenty changes of the subtree"),
        ("coord history / --since 0x1f4", "all changes after that zxid"),
        ("coord history /jobs --follow --json", "and new ones, one object per line"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _since, SharedOptions.Znode, _follow, _last];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        CoordClient client = await context.Link.OpenAsync(context.Cancellation);
        if (!client.HasChangeHistory)
        {
            throw new CliException(
                "This server keeps no history. Only Orleans.Coord does. `coord watch` shows changes from now on.");
        }

        WatchScope scope = context.Get(SharedOptions.Znode) ? WatchScope.Znode : WatchScope.Subtree;
        long? given = context.Get(_since) is { } zxid ? Units.ParseZxid(zxid) : null;
        long since = given ?? await FindOldestAsync(context, client);
        bool mayStartLater = given is null;
        while (true)
        {
            try
            {
                long listed = client.LastZxid;
                await foreach (WatchEvent change in ListAsync(context, client, path, since, scope))
                {
                    (mayStartLater, listed) = (false, Math.Max(listed, change.Zxid));
                    Show(context, change);
                }

                (mayStartLater, since) = (false, Math.Max(since, listed));
                if (context.Get(_follow))
                {
                    await foreach (WatchEvent change in client.WatchSinceAsync(
                        path, since, scope, context.Cancellation))
                    {
                        since = change.Zxid;
                        Show(context, change);
                    }
                }

                return ExitCode.Ok;
            }
            catch (HistoryLostException) when (mayStartLater)
            {
                // Others write, so the oldest changes are gone before they are read. This start leaves more time.
                since += (client.LastZxid - since + 1) / 2;
            }
            catch (HistoryLostException)
            {
                long oldest = await FindOldestAsync(context, client);
                throw new CliException(
                    $"The server no longer has all changes since zxid {Units.Hex(since)}. It has those after "
                    + $"{Units.Hex(oldest)}: use --since {Units.Hex(oldest)}, or leave --since out.");
            }
        }
    }

    private async IAsyncEnumerable<WatchEvent> ListAsync(
        CommandContext context, CoordClient client, string path, long since, WatchScope scope)
    {
        int last = context.Parsed.GetResult(_last) is null ? int.MaxValue : context.Get(_last);
        var kept = new Queue<WatchEvent>();
        long count = 0;
        await foreach (WatchEvent change in client.ReadChangesAsync(path, since, scope, context.Cancellation))
        {
            count++;
            kept.Enqueue(change);
            if (kept.Count > last)
            {
                kept.Dequeue();
            }
            else if (last == int.MaxValue)
            {
                yield return kept.Dequeue();
            }
        }

        foreach (WatchEvent change in kept)
        {
            yield return change;
        }

        if (count == 0)
        {
            context.Note($"no changes since zxid {Units.Hex(since)}");
        }
    }

    /// <summary>The zxid after which the server remembers everything, found by bisection.</summary>
    private static async Task<long> FindOldestAsync(CommandContext context, CoordClient client)
    {
        long forgotten = -1;
        long remembered = client.LastZxid;
        while (remembered - forgotten > 1)
        {
            long middle = forgotten + ((remembered - forgotten) / 2);
            if (await IsRememberedAsync(context, client, middle))
            {
                remembered = middle;
            }
            else
            {
                forgotten = middle;
            }
        }

        return remembered;
    }

    private static async Task<bool> IsRememberedAsync(CommandContext context, CoordClient client, long since)
    {
        try
        {
            await client.ReadChangesAsync(Still, since, WatchScope.Znode, context.Cancellation)
                .AnyAsync(context.Cancellation);
            return true;
        }
        catch (HistoryLostException)
        {
            return false;
        }
    }

    // With zone and milliseconds, as `backup restore --to-time` takes it.
    private static string TimeOf(WatchEvent change) => change.Time == 0
        ? "-"
        : DateTimeOffset.FromUnixTimeMilliseconds(change.Time)
            .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", System.Globalization.CultureInfo.InvariantCulture);

    private static void Show(CommandContext context, WatchEvent change)
    {
        if (context.Json)
        {
            context.WriteJson(new JsonObject
            {
                ["zxid"] = Units.Hex(change.Zxid),
                ["time"] = change.Time > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(change.Time) : null,
                ["event"] = WatchCommand.WordOf(change.Kind),
                ["path"] = change.Path,
            }.WithoutNulls());
        }
        else
        {
            context.Out.WriteLine(
                $"{context.Paint.Dim(TimeOf(change))}  {Units.Hex(change.Zxid).PadLeft(10)}  "
                + $"{WatchCommand.Coloured(context.Paint, change.Kind)}  {context.Paint.Name(change.Path)}");
        }
    }
}
