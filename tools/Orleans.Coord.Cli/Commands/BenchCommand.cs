using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord bench</c>.</summary>
internal sealed class BenchCommand() : CliCommand("bench", "Measure the throughput and latency of the servers")
{
    private readonly Option<string?> _time = new("--time")
    {
        Description = "The longest time for each kind of request (default 3s)", HelpName = "TIME",
    };

    private readonly Option<int?> _clients = Number("--clients", "Sessions on all servers together (default 8)");
    private readonly Option<int?> _depth = Number("--depth", "Outstanding requests of each session (default 8)");
    private readonly Option<int?> _size = Number("--size", "Bytes of data of each znode (default 100)");
    private readonly Option<int?> _znodes = Number("--znodes", "Total number of znodes (default 10000)");

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord bench --servers a:2181,b:2181,c:2181", "some ten seconds: create, set, get, delete"),
        ("coord bench --clients 1 --depth 1", "the latency of a single request"),
        ("coord bench --time 1m --size 4096 --json", "longer, with larger data, for a program"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_time, _clients, _depth, _size, _znodes];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        var options = new LoadOptions(
            Clients: Bounded(context, _clients, 8, 1, 1000),
            Depth: Bounded(context, _depth, 8, 1, 1000),
            Bytes: Bounded(context, _size, 100, 0, 1_000_000),
            Znodes: Bounded(context, _znodes, 10_000, 1, 1_000_000),
            Time: GlobalOptions.ParseTime(context.Get(_time) ?? "3s", "--time"));
        string root = $"/coord-bench-{Guid.NewGuid():N}"[..20];
        context.Note(
            $"loading {context.Link.Settings.ServerNames}: {Units.Count(options.Clients, "session")} with "
            + $"{Units.Count(options.Depth, "request")} each at a time. The znodes are below {root}, and are deleted "
            + "at the end");
        List<LoadResult> results;
        await using (var load = new Load(context, options, root))
        {
            await load.OpenAsync();
            results = await load.MeasureAsync();
        }

        Write(context, results);
        return results.Exists(static one => one.Failures > 0) ? ExitCode.Failed : ExitCode.Ok;
    }

    private static void Write(CommandContext context, List<LoadResult> results)
    {
        if (context.Json)
        {
            context.WriteJson(results.ToJson(ToJson));
            return;
        }

        var table = new TextTable("OPERATION", ">REQUESTS", ">PER SECOND", ">P50 MS", ">P99 MS", ">MAX MS", ">FAILED");
        foreach (LoadResult one in results)
        {
            table.Add(
                one.Operation, Text(one.Times.Length, "N0"), Text(one.PerSecond, "N0"), Ms(one, 0.5), Ms(one, 0.99),
                Ms(one, 1), new(Text(one.Failures, "N0"), one.Failures > 0 ? context.Paint.Bad : null));
        }

        table.Write(context.Out, context.Paint, !context.Quiet);
    }

    private static JsonObject ToJson(LoadResult one) => new()
    {
        ["operation"] = one.Operation,
        ["requests"] = one.Times.Length,
        ["failures"] = one.Failures,
        ["seconds"] = Math.Round(one.Elapsed.TotalSeconds, 3),
        ["perSecond"] = Math.Round(one.PerSecond, 1),
        ["p50Ms"] = Math.Round(one.Quantile(0.5).TotalMilliseconds, 3),
        ["p99Ms"] = Math.Round(one.Quantile(0.99).TotalMilliseconds, 3),
        ["maxMs"] = Math.Round(one.Quantile(1).TotalMilliseconds, 3),
    };

    private static string Ms(LoadResult one, double part) => Text(one.Quantile(part).TotalMilliseconds, "0.00");

    private static string Text(double value, string format) => value.ToString(format, CultureInfo.InvariantCulture);

    private static int Bounded(CommandContext context, Option<int?> option, int usual, int least, int most) =>
        (context.Get(option) ?? usual) is var value && value >= least && value <= most
            ? value
            : throw CliException.Usage($"{option.Name} {value} is out of range: {least} to {most}.");

    private static Option<int?> Number(string name, string description) =>
        new(name) { Description = description, HelpName = "N" };
}
