using System.CommandLine;
using Spectre.Console;

namespace Orleans.Coord.Cli;

/// <summary><c>coord top</c>.</summary>
internal sealed class TopCommand() : CliCommand("top", "Show the servers live, with requests per second; q ends it")
{
    private static readonly TimeSpan _keyInterval = TimeSpan.FromMilliseconds(50);

    private readonly Option<string?> _interval = new("--interval", "-i")
    {
        Description = "The interval between updates (default 2s)",
        HelpName = "TIME",
    };

    private readonly Option<int> _count = new("--count", "-n") { Description = "Number of updates", HelpName = "N" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord top --servers a:2181,b:2181,c:2181", "refreshed every two seconds"),
        ("coord top -i 10s -n 6 > minute.txt", "six screens, for a file"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_interval, _count];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        TimeSpan interval = GlobalOptions.ParseTime(context.Get(_interval) ?? "2s", "--interval");
        int count = context.Parsed.GetResult(_count) is null ? int.MaxValue : context.Get(_count);
        IAnsiConsole console = context.Terminal.Rich();
        if (!context.Terminal.OutIsTerminal || context.Json)
        {
            return await RunAsync(context, interval, count, (servers, before, findings) =>
            {
                if (context.Json)
                {
                    context.WriteJson(StatusScreen.ToJson(servers, findings));
                }
                else
                {
                    context.Out.WriteLine($"-- {Units.Time(DateTimeOffset.Now.ToUnixTimeMilliseconds())}");
                    console.Write(StatusScreen.Compose(servers, before, findings, context.Terminal.Width));
                }

                context.Out.Flush();
            });
        }

        return await console.Live(new Text("asking ...")).AutoClear(true).StartAsync(live =>
            RunAsync(context, interval, count, (servers, before, findings) =>
            {
                live.UpdateTarget(StatusScreen.Compose(servers, before, findings, context.Terminal.Width));
                live.Refresh();
            }));
    }

    private static async Task<int> RunAsync(
        CommandContext context, TimeSpan interval, int count,
        Action<ServerStatus[], ServerStatus[], List<Finding>> show)
    {
        // The first screen has no rates, because they need two measurements.
        ServerStatus[]? before = null;
        int code = ExitCode.Ok;
        for (int i = 0; i < count; i++)
        {
            ServerStatus[] servers = await StatusReader.ReadAsync(context.Link.Settings, context.Cancellation);
            List<Finding> findings = StatusChecks.Find(servers);
            show(servers, before ?? servers, findings);
            before = servers;
            code = StatusCommand.CodeOf(servers, findings);
            if (i + 1 < count && await IsEndedAsync(context, interval))
            {
                return ExitCode.Ok;
            }
        }

        return code;
    }

    /// <summary>Waits for one interval; true if the user has typed q.</summary>
    private static async Task<bool> IsEndedAsync(CommandContext context, TimeSpan interval)
    {
        if (!context.Terminal.InputIsTerminal || !context.Terminal.OutIsTerminal)
        {
            await Task.Delay(interval, context.Cancellation);
            return false;
        }

        for (TimeSpan waited = TimeSpan.Zero; waited < interval; waited += _keyInterval)
        {
            while (Console.KeyAvailable)
            {
                if (Console.ReadKey(intercept: true).Key is ConsoleKey.Q or ConsoleKey.Escape)
                {
                    return true;
                }
            }

            await Task.Delay(_keyInterval, context.Cancellation);
        }

        return false;
    }
}
