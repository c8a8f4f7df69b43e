using System.CommandLine;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Cli;

/// <summary><c>coord dashboard</c>.</summary>
internal sealed class DashboardCommand()
    : CliCommand("dashboard", "Show the servers, locks, jobs, sessions and the tree in a browser")
{
    private const int DefaultPort = 8089;

    private readonly Option<int> _port = new("--port")
    {
        Description = "The port for the browser, on this machine only",
        HelpName = "PORT",
        DefaultValueFactory = static _ => DefaultPort,
    };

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
    public override IReadOnlyList<Symbol> Parameters => [_port, AdminLink.Address, AdminLink.TokenFile];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        using AdminLink? admin = AdminLink.OpenIfNamed(context);
        ConnectionSettings settings = context.Link.Settings;
        await using Link? cluster = settings is { Namespace: null, Root: "" } ? null : new Link(settings.OfCluster());
        var dashboard = new EnsembleDashboard(context, admin, cluster ?? context.Link);
        await using WebApplication server = await ServeAsync(dashboard, context.Get(_port), context.Cancellation);

        // The token comes after the #, and browsers never send that part to a server.
        string address = $"{server.Urls.Single()}/dashboard/#login={dashboard.Token}";
        context.Out.WriteLine(context.Json ? JsonText.Compose(new JsonObject { ["url"] = address }) : address);
        context.Out.Flush();
        context.Note(
            "Open this address in a browser on this machine. Anybody who has it has your permissions. Ctrl-C ends the "
            + "dashboard.");
        await server.WaitForShutdownAsync(context.Cancellation);
        return ExitCode.Ok;
    }

    private static async Task<WebApplication> ServeAsync(
        EnsembleDashboard dashboard, int port, CancellationToken cancellation)
    {
        if (port is < IPEndPoint.MinPort or > IPEndPoint.MaxPort)
        {
            throw CliException.Usage($"--port is {port}. It must be between 0 and {IPEndPoint.MaxPort}.");
        }

        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        // Ctrl-C does not wait for a request whose servers do not answer.
        builder.Services.AddRoutingCore().Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.Zero);
        WebApplication server = builder.Build();
        dashboard.Map(server);
        try
        {
            await server.StartAsync(cancellation);
            return server;
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
        {
            await server.DisposeAsync();
            throw new CliException($"Port {port} is not available ({e.Message}). Choose another port with --port.");
        }
    }
}
