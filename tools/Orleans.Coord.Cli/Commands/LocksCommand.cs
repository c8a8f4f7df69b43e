using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Cli;

/// <summary><c>coord locks</c>.</summary>
internal sealed partial class LocksCommand()
    : CliCommand("locks", "Show locks, elections, semaphores, queues and groups; free a stuck one")
{
    private readonly Argument<string> _path = PathArgument("path", "Where to look (default /)", optional: true);
    private readonly Option<bool> _waited = new("--waited") { Description = "Only those with waiters" };

    private readonly Option<long?> _free = new("--free")
    {
        Description = "Take the lock from the holder with this fencing token",
        HelpName = "TOKEN",
    };

    private readonly Option<bool> _force = new("--force")
    {
        Description = "With --free: also if the holder would not notice, because you know that it has stopped",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord locks", "everything in the tree"),
        ("coord locks /locks/invoices", "one lock"),
        ("coord locks --waited", "only those that somebody waits for"),
        ("coord locks /locks/invoices --free 4711", "frees the holder whose token is 4711, and never a later one"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _waited, _free, _force];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string root = context.Path(_path);
        // Starts first, because a server that hangs would delay it.
        Task<Dictionary<long, string>> asking =
            EphemeralPaths.ReadOriginsAsync(context.Link.Settings, context.Cancellation);
        if (await context.Link.StatOrBlankAsync(root, context.Cancellation) is null)
        {
            throw new CliException($"There is no znode {root}.");
        }

        var tree = new LinkTree(context);
        List<LockReport> found = await new LockFinder(tree).ReadAsync((await tree.FindEphemeralsAsync(root)).Paths);
        Dictionary<long, string> origins = await asking;
        if (context.Get(_free) is { } token)
        {
            return await FreeAsync(context, tree, found, token);
        }

        foreach (LockReport report in found.Where(static one => one.All().Any(who => NearWrap().IsMatch(who.Path))))
        {
            context.Warn($"the sequence numbers of {report.Path} are near 2^31, or have passed it. From then on, "
                + "kazoo's locks can have two holders. Delete the lock's znode while nobody uses it, to begin at 0.");
        }

        if (context.Get(_waited))
        {
            found.RemoveAll(static report => report.Waiters.Count == 0);
        }

        if (context.Json)
        {
            context.WriteJson(found.ToJson(report => ToJson(report, origins)));
        }
        else if (found.Count == 0)
        {
            context.Note($"nobody holds a lock at or below {root}");
        }
        else
        {
            WriteTable(context, found, origins);
        }

        return ExitCode.Ok;
    }

    // One transaction may have taken several locks, which then share a token.
    private async Task<int> FreeAsync(CommandContext context, LinkTree tree, List<LockReport> found, long token)
    {
        List<LockReport> freed = [];
        foreach (LockReport report in found)
        {
            if (report.Holders.FirstOrDefault(holder => holder.FencingToken == token) is not { } holder)
            {
                continue;
            }

            if (!LockFinder.WouldNotice(report, holder) && !context.Get(_force))
            {
                throw new CliException(
                    $"{holder.Who} is not known to watch its znode. It might not notice, and work on "
                    + "beside the next holder. End its session instead, with `coord sessions "
                    + $"{Units.Hex(holder.Session)} --end`. If you know that it has stopped, add --force.");
            }

            try
            {
                await tree.ChangeAsync(LockFinder.Freeing(holder));
                freed.Add(report with { Holders = [holder], Waiters = [] });
            }
            catch (CoordException e) when (e.Code is CoordErrorCode.NoNode or CoordErrorCode.BadVersion)
            {
                // It has left meanwhile.
            }
        }

        if (freed.Count == 0)
        {
            throw new CliException(
                $"No holder has the token {token}, so nothing was freed. It may have released its lock meanwhile.",
                ExitCode.Conflict);
        }

        if (context.Json)
        {
            context.WriteJson(freed.ToJson(static report => ToJson(report, [])));
        }
        else if (!context.Quiet)
        {
            freed.ForEach(report => context.Out.WriteLine($"{report.Holders[0].Who} no longer holds {report.Path}."));
        }

        return ExitCode.Ok;
    }

    // kazoo sorts these numbers as text, so negative ones come in the wrong order.
    [GeneratedRegex("__r?lock__(-[0-9]+|2[0-9]{9})$")]
    private static partial Regex NearWrap();

    private static void WriteTable(CommandContext context, List<LockReport> found, Dictionary<long, string> origins)
    {
        var table = new TextTable("PATH", "KIND", "STATE", "WHO", "FOR", ">TOKEN", "SESSION", "FROM");
        DateTimeOffset now = DateTimeOffset.UtcNow;
        foreach (LockReport report in found)
        {
            bool isFirst = true;
            foreach (LockPerson person in report.All())
            {
                // People see the path once. Programs get it on each line.
                bool named = isFirst || !context.Terminal.OutIsTerminal;
                string kind = report.Places is { } places ? $"{report.Kind} of {places}" : report.Kind;
                table.Add(
                    new(named ? report.Path : "", context.Paint.Name),
                    named ? kind : "",
                    State(context.Paint, report, person),
                    person.Who,
                    person.SinceMs == 0 ? "(not readable)" : Units.Ago(person.SinceMs, now),
                    $"{person.FencingToken}",
                    Units.Hex(person.Session),
                    origins.GetValueOrDefault(person.Session, "?"));
                isFirst = false;
            }
        }

        table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
    }

    private static Cell State(Paint paint, LockReport report, LockPerson person)
    {
        if (!report.Holders.Contains(person))
        {
            return new(person.IsReader ? "waits to read" : "waits", paint.Warn);
        }

        string word = report.Kind switch
        {
            "group" => "member",
            "double barrier" => "inside",
            "election" or "election (Curator)" => "leads",
            _ => person.IsReader ? "reads" : "holds",
        };
        return new(word, paint.Good);
    }

    private static JsonObject ToJson(LockReport report, Dictionary<long, string> origins) => new JsonObject
    {
        ["path"] = report.Path,
        ["kind"] = report.Kind,
        ["places"] = report.Places,
        ["holders"] = report.Holders.ToJson(person => ToJson(person, origins)),
        ["waiters"] = report.Waiters.ToJson(person => ToJson(person, origins)),
    }.WithoutNulls();

    private static JsonObject ToJson(LockPerson person, Dictionary<long, string> origins) => new JsonObject
    {
        ["who"] = person.Who,
        ["znode"] = person.Path,
        ["reader"] = person.IsReader,
        ["since"] = DateTimeOffset.FromUnixTimeMilliseconds(person.SinceMs),
        ["fencingToken"] = person.FencingToken,
        ["session"] = Units.Hex(person.Session),
        ["from"] = origins.GetValueOrDefault(person.Session),
        ["behind"] = person.Behind,
    }.WithoutNulls();
}
