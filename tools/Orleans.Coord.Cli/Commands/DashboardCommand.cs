using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord dashboard</c>.</summary>
internal sealed class DashboardCommand : CliCommand
{
    private const int DefaultPort = 8089;

    private readonly Option<int> _port = new("--port")
    {
        Description = "The port for the browser, on this machine only",
        HelpName = "PORT",
        DefaultValueFactory = static _ => DefaultPort,
    };

    private readonly Option<string?> _admin = AdminLink.AddressOption();
    private readonly Option<string?> _token = AdminLink.TokenOption();

    /// <inheritdoc/>
    public override string Name => "dashboard";

    /// <inheritdoc/>
    public override string Summary => "Show the servers, locks, sessions and the tree in a browser";

    /// <inheritdoc/>
    public override bool InShell => false;

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord dashboard --servers a:2181,b:2181,c:2181", "works with any ensemble, also with ZooKeeper"),
        ("coord dashboard --auth digest:ann:secret", "reads and writes znodes as ann"),
        ("coord dashboard --auth super:PASSWORD", "can also end sessions"),
        ("coord dashboard --admin a:8080 --token-file data/admin-token", "the same, and shows all elections"),
    ];

    /// <inheritdoc/>
    public override void Define(Command command)
    {
        command.Options.Add(_port);
        command.Options.Add(_admin);
        command.Options.Add(_token);
    }

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        using AdminLink? admin = AdminLink.OpenIfNamed(context, _admin, _token);
        ConnectionSettings settings = context.Link.Settings;
        await using Link? cluster = settings is { Namespace: null, Root: "" } ? null : new Link(settings.OfCluster());
        using var server =
            DashboardServer.Start(context.Get(_port), new EnsembleView(context, admin, cluster ?? context.Link));
        if (context.Json)
        {
            context.WriteJson(json =>
            {
                json.WriteStartObject();
                json.WriteString("url", server.Address);
                json.WriteEndObject();
            });
        }
        else
        {
            context.Out.WriteLine(server.Address);
        }

        context.Out.Flush();
        context.Note(
            "Open this address in a browser on this machine. Anybody who has it has your permissions. Ctrl-C ends the "
            + "dashboard.");
        await server.ServeAsync(context.Cancellation);
        return ExitCode.Ok;
    }
}
