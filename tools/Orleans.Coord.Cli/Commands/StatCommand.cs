using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord stat</c>.</summary>
internal sealed class StatCommand() : CliCommand("stat", "Show a znode's metadata")
{
    private readonly Argument<string> _path = PathArgument("path", "The znode");

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord stat /config/db", "versions, zxids, times, size, owner"),
        ("coord stat /config/db -q && echo there", "whether it exists, for scripts"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        Stat stat = await context.AskAsync((client, limit) => client.ExistsAsync(path, limit))
            ?? throw new CliException($"There is no znode {path}.");
        if (context.Json)
        {
            context.WriteJson(JsonText.Of(path, stat));
        }
        else if (!context.Quiet)
        {
            Describe(stat, DateTimeOffset.UtcNow).Write(context.Out, context.Paint, withHeadings: false);
        }

        return ExitCode.Ok;
    }

    /// <summary>The metadata, with one fact per line.</summary>
    internal static TextTable Describe(Stat stat, DateTimeOffset now)
    {
        var table = new TextTable("FACT", "VALUE", "MORE");
        table.Add("kind", Kind(stat), "");
        table.Add("data", Units.Size(stat.DataLength), $"version {stat.Version}");
        table.Add(
            "children", $"{stat.NumChildren}", $"version {stat.Cversion}, last change zxid {Units.Hex(stat.Pzxid)}");
        table.Add("acl", $"version {stat.Aversion}", "");
        table.Add("created", Units.Time(stat.Ctime), When(stat.Ctime, stat.Czxid, now));
        table.Add("modified", Units.Time(stat.Mtime), When(stat.Mtime, stat.Mzxid, now));
        return table;
    }

    private static string When(long unixMs, long zxid, DateTimeOffset now) =>
        (unixMs == 0 ? "" : Units.Ago(unixMs, now) + " ago, ") + $"zxid {Units.Hex(zxid)}";

    private static string Kind(Stat stat) => Znodes.Kind(stat) switch
    {
        "ephemeral" => $"ephemeral of session {Units.Hex(stat.EphemeralOwner)}",
        "ttl" => $"ttl {Units.Duration(Znodes.TimeToLive(stat) ?? default)}",
        var kind => kind,
    };
}
