using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord sessions</c>.</summary>
internal sealed class SessionsCommand()
    : CliCommand("sessions", "Show the sessions with their clients, ephemeral znodes and watches; end one")
{
    private readonly Argument<string?> _session = new("session")
    {
        Description = "One session, 0x…: all of its ephemeral znodes and watches",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _end = new("--end")
    {
        Description = "End the session as if it had expired, which deletes its ephemeral znodes. Needs --auth of the "
            + "super user, or --admin",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord sessions --servers a:2181,b:2181,c:2181", "all sessions; pass all servers"),
        ("coord sessions 0x100001a2b3c0000", "one session, with its znodes and watches"),
        ("coord sessions 0x100001a2b3c0000 --end --auth super:PASSWORD", "ends it"),
        ("coord sessions 0x100001a2b3c0000 --end --admin a:8080 --token-file data/admin-token",
            "the same without a super user"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters =>
        [_session, _end, SharedOptions.Yes, AdminLink.Address, AdminLink.TokenFile];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        long? wanted = context.Get(_session) is { } text ? Units.ParseZxid(text, "session id") : null;
        if (context.Get(_end))
        {
            return await EndAsync(context, wanted ?? throw CliException.Usage("--end needs a session, 0x…."));
        }

        (List<SessionReport> found, bool isCutShort) =
            await SessionReader.ReadAsync(context.Link.Settings, context.Cancellation);
        if (isCutShort)
        {
            context.Note(
                "sessions or watches are missing, because a server has too many to list (MaxReportBytes). Its metrics "
                + "have the totals.");
        }

        if (wanted is { } id)
        {
            found = found.FindAll(one => one.Id == id);
            if (found.Count == 0)
            {
                throw new CliException($"None of these servers knows session {Units.Hex(id)}.");
            }
        }

        if (context.Json)
        {
            context.WriteJson(found.ToJson(ToJson));
        }
        else if (found.Count == 0)
        {
            context.Note("there are no sessions");
        }
        else
        {
            WriteTable(context, found);
        }

        if (wanted is not null && !context.Json)
        {
            WritePaths(context, "ephemeral", found[0].Ephemerals);
            WritePaths(context, "watches", found[0].Watches ?? []);
        }

        return ExitCode.Ok;
    }

    private static async Task<int> EndAsync(CommandContext context, long id)
    {
        using AdminLink? admin = AdminLink.OpenIfNamed(context);
        context.ConfirmUnlessYes(
            $"End session {Units.Hex(id)}? This deletes its ephemeral znodes and releases its locks.");
        await SessionEnd.RunAsync(context, admin, id, context.Cancellation);
        context.Note($"session {Units.Hex(id)} has ended");
        return ExitCode.Ok;
    }

    private static void WriteTable(CommandContext context, List<SessionReport> found)
    {
        const string Unknown = "?";
        var table = new TextTable(
            "SESSION", "FROM", "SERVER", "CONNECTED", ">TIME-OUT", ">EPHEMERAL", ">WATCHES", ">WAITING", "LAST");
        DateTimeOffset now = DateTimeOffset.UtcNow;
        foreach (SessionReport one in found)
        {
            table.Add(
                new(Units.Hex(one.Id), context.Paint.Name),
                one.From is { } from ? from : new Cell("not connected", context.Paint.Warn),
                one.Server ?? "",
                one.SinceMs is { } since ? Units.Ago(since, now) : Unknown,
                one.TimeoutMs is { } timeout ? Units.Duration(TimeSpan.FromMilliseconds(timeout)) : Unknown,
                $"{one.Ephemerals.Count}",
                one.Watches is { } watches ? $"{watches.Count}" : Unknown,
                one.Waiting is { } waiting ? $"{waiting}" : Unknown,
                one.LastOperation ?? Unknown);
        }

        table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
        if (found.TrueForAll(static one => one.Watches is null))
        {
            context.Note(
                "no server reports watches, because the four-letter word wchc is not allowed. To allow all words, set "
                + "Coord:FourLetterWords=* on a silo, or 4lw.commands.whitelist=* on ZooKeeper.");
        }
    }

    private static void WritePaths(CommandContext context, string heading, IReadOnlyList<string> paths)
    {
        foreach (string path in paths)
        {
            context.Out.WriteLine($"  {context.Paint.Dim(heading)}  {path}");
        }
    }

    private static JsonObject ToJson(SessionReport one) => new JsonObject
    {
        ["session"] = Units.Hex(one.Id),
        ["from"] = one.From,
        ["server"] = one.Server,
        ["timeoutMs"] = one.TimeoutMs,
        ["connectedSince"] = one.SinceMs is { } since ? DateTimeOffset.FromUnixTimeMilliseconds(since) : null,
        ["waiting"] = one.Waiting,
        ["lastOperation"] = one.LastOperation,
        ["ephemerals"] = one.Ephemerals.ToJson(),
        ["watches"] = one.Watches?.ToJson(),
    }.WithoutNulls(except: ["from", "server", "lastOperation"]);
}
