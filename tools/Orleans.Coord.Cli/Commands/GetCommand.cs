using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord get</c>.</summary>
internal sealed class GetCommand() : CliCommand("get", "Print a znode's data: indented JSON, plain text, or a hex dump")
{
    private readonly Argument<string> _path = PathArgument("path", "The znode");
    private readonly Option<bool> _raw = new("--raw") { Description = "Print the bytes unchanged, without a newline" };
    private readonly Option<bool> _hex = new("--hex") { Description = "Print a hex dump, even of text" };
    private readonly Option<bool> _watch = new("--watch", "-w") { Description = "Print it again after each change" };
    private readonly Option<bool> _latest = new("--linearizable")
    {
        Description = "Catch up with the leader first, so that the result includes every earlier write",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord get /config/db", "the data"),
        ("coord get /config/db --watch", "and again whenever it changes"),
        ("coord get /keys/private --raw > key", "the bytes as they are"),
        ("coord get /config/db --json", "with all metadata, for programs"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _raw, _hex, _watch, _latest];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        if (context.Get(_watch))
        {
            return await WatchAsync(context, path);
        }

        ReadMode mode = context.Get(_latest) ? ReadMode.Linearizable : ReadMode.Local;
        ZnodeData node = await context.FindAsync(path, (client, limit) => client.TryGetAsync(path, mode, limit));
        await WriteAsync(context, path, node);
        return ExitCode.Ok;
    }

    private async Task<int> WatchAsync(CommandContext context, string path)
    {
        CoordClient client = await context.Link.OpenAsync(context.Cancellation);
        await foreach (ZnodeData? node in client.WatchDataAsync(path, context.Cancellation))
        {
            if (node is null)
            {
                context.Note($"-- {Now()}  {path} does not exist");
                continue;
            }

            context.Note($"-- {Now()}  version {node.Stat.Version}, written {Units.Time(node.Stat.Mtime)}");
            await WriteAsync(context, path, node);
            await context.Out.FlushAsync(context.Cancellation);
        }

        return ExitCode.Ok;
    }

    private async Task WriteAsync(CommandContext context, string path, ZnodeData node)
    {
        if (context.Get(_raw))
        {
            await context.Out.FlushAsync(context.Cancellation);
            await using Stream output = context.Terminal.OpenOutput();
            await output.WriteAsync(node.Data, context.Cancellation);
        }
        else if (context.Json)
        {
            context.WriteJson(JsonText.Of(path, node.Stat).WithData(node.Data.Span));
        }
        else if (node.Data.IsEmpty)
        {
            context.Note($"{path} has no data");
        }
        else
        {
            context.Out.WriteLine(context.Get(_hex) ? DataText.HexDump(node.Data.Span) : DataText.Pretty(node.Data));
        }
    }

    private static string Now() => Units.Time(DateTimeOffset.Now.ToUnixTimeMilliseconds());
}
