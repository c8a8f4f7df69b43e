using System.Buffers;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The four-letter words over HTTP, like ZooKeeper's admin server. <c>GET /commands</c> lists the commands, and <c>GET
/// /commands/NAME</c> runs one and answers in JSON. <c>GET /metrics</c> has the figures for Prometheus. <c>GET
/// /livez</c> and <c>GET /readyz</c> are for probes; they answer 200, or 503 with the reason. There are also <c>GET
/// /dashboard</c>, <c>POST /commands/restore</c>, and <c>POST /commands/close_session?session_id=0x…</c>, which ends a
/// session. Commands that change anything need POST and a login (<see cref="AdminAccess"/>).
/// </summary>
internal sealed class AdminServer : IHttpApplication<HttpContext>, IAsyncDisposable
{
    private const string CommandsPath = "/commands";

    // The longest headers fit. Kestrel's default would keep a megabyte of each caller's pipeline.
    private const int ReadAheadBytes = 128 << 10;

    // Kestrel reads an unwanted body to its end. Megabytes of tiny chunks would keep the thread pool busy.
    private const int ChunkedBytes = 1024;

    private static readonly JsonWriterOptions _indented = new() { Indented = true };

    private readonly AdminAnswers _answers;
    private readonly AdminCommands _commands;
    private readonly AdminSnapshots? _snapshots;
    private readonly Dashboard? _dashboard;
    private readonly AdminAccess _access;
    private readonly KestrelServer _server;
    private readonly IPEndPoint _endPoint;

    public AdminServer(
        IPEndPoint endPoint, AdminWire wire, AdminAnswers answers, AdminCommands commands, AdminSnapshots? snapshots,
        Dashboard? dashboard, AdminAccess access, ILoggerFactory loggers)
    {
        _answers = answers;
        _commands = commands;
        _snapshots = snapshots;
        _dashboard = dashboard;
        _access = access;
        _endPoint = endPoint;
        var options =
            new KestrelServerOptions { AddServerHeader = false, Limits = { MaxRequestBodySize = ChunkedBytes } };
        options.Listen(endPoint, listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            EndPointOf = () => (IPEndPoint)listen.EndPoint;
            listen.Use(next => connection => wire.ServeAsync(connection, next));
        });
        var transport = new SocketTransportFactory(
            Options.Create(new SocketTransportOptions { MaxReadBufferSize = ReadAheadBytes }), loggers);
        _server = new KestrelServer(Options.Create(options), new PacedListeners(transport), loggers);
    }

    /// <summary>Where it listens. It has the real port once started.</summary>
    public IPEndPoint EndPoint => EndPointOf();

    private Func<IPEndPoint> EndPointOf { get; set; } = () => new IPEndPoint(IPAddress.None, 0);

    /// <summary>Starts to serve.</summary>
    /// <exception cref="GatewayBindException">The port is not available; the message tells the operator
    /// why.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _server.StartAsync(this, cancellationToken);
        }
        catch (IOException exception)
        {
            throw GatewayBindException.For(_endPoint, exception);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        using var now = new CancellationTokenSource(TimeSpan.Zero);
        await _server.StopAsync(now.Token);
        _server.Dispose();
    }

    /// <inheritdoc/>
    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    /// <inheritdoc/>
    public void DisposeContext(HttpContext context, Exception? exception)
    {
        // There is nothing to dispose.
    }

    /// <inheritdoc/>
    public async Task ProcessRequestAsync(HttpContext context)
    {
        // A pipeline of requests must not keep a thread of the pool. New clients need those threads too.
        await Task.Yield();
        if (context.RequestAborted.IsCancellationRequested)
        {
            context.Abort();
            return;
        }

        // A body of a known length is cheap to skip. Its sender can then read why it was refused.
        if (context.Request.ContentLength is not null)
        {
            AllowBody(context, CoordLimits.MaxAdminBodyBytes);
        }

        string path = context.Request.Path.Value?.TrimEnd('/') ?? "";
        string? command = path.StartsWith(CommandsPath + "/", StringComparison.Ordinal)
            ? path[(CommandsPath.Length + 1)..]
            : null;
        // Probes can use any host name, and get nothing but the state.
        bool isProbe = path is "/livez" or "/readyz" && HttpMethods.IsGet(context.Request.Method);
        if (!isProbe && _access.WhyForeign(context.Request) is { } why)
        {
            await AdminAccess.AnswerAsync(context, command ?? "", StatusCodes.Status403Forbidden, why);
        }
        else if (_dashboard is not null && Dashboard.Has(path))
        {
            // Its page has a login of its own, and shows nothing without one.
            await AnswerDashboardAsync(_dashboard, context, path);
        }
        else if (isProbe || !await _access.RefuseStrangerAsync(context, command))
        {
            await AnswerAsync(context, path, command);
        }
    }

    private Task AnswerAsync(HttpContext context, string path, string? command) =>
        HttpMethods.IsPost(context.Request.Method) ? PostAsync(context, command)
        : !HttpMethods.IsGet(context.Request.Method) ? RefuseMethod(context)
        : command is "snapshot" or "snap" && _snapshots is not null ? _snapshots.TakeAsync(context)
        : command is not null && AdminCommands.Changes(command) ? MustPostAsync(context, command)
        : command is not null ? RunAsync(context, command)
        : GetAsync(context, path);

    /// <summary>Lets a caller send a body of so many bytes; null for any size.</summary>
    public static void AllowBody(HttpContext context, long? bytes)
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = bytes;
        }
    }

    /// <summary>Answers in JSON.</summary>
    public static Task WriteAsync(HttpContext context, JsonObject answer)
    {
        // Not pooled, because .NET's pool would keep the buffers of a long list once for each thread.
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, _indented))
        {
            answer.WriteTo(json);
        }

        context.Response.ContentType = "application/json; charset=utf-8";
        return context.Response.Body.WriteAsync(bytes.WrittenMemory).AsTask();
    }

    private static Task AnswerDashboardAsync(Dashboard dashboard, HttpContext context, string path) =>
        HttpMethods.IsPost(context.Request.Method) ? dashboard.ChangeAsync(context, path)
        : HttpMethods.IsGet(context.Request.Method) ? dashboard.AnswerAsync(context, path)
        : RefuseMethod(context);

    private async Task PostAsync(HttpContext context, string? command)
    {
        if (command is "restore" or "rest" && _snapshots is not null)
        {
            await _snapshots.RestoreAsync(context);
        }
        else if (command is "snapshot" or "snap" && _snapshots is not null)
        {
            await _snapshots.TakeAsync(context);
        }
        else if (command is null || !AdminCommands.Changes(command))
        {
            await RefuseMethod(context);
        }
        else if (!await _access.RefuseAsync(context, command))
        {
            await (command == "close_session"
                ? WriteAsync(context, await _commands.EndSessionAsync(context.Request.Query))
                : RunAsync(context, command));
        }
    }

    private static Task MustPostAsync(HttpContext context, string command)
    {
        context.Response.Headers.Allow = HttpMethods.Post;
        return AdminAccess.AnswerAsync(
            context, command, StatusCodes.Status405MethodNotAllowed,
            "This command changes something. Send it with POST and the header Authorization");
    }

    private async Task RunAsync(HttpContext context, string command)
    {
        Task<JsonObject> Compose() => _commands.RunAsync(command, context.Request.Query);
        await (AllReports.Find(command) switch
        {
            { IsLong: true } => _answers.SendListAsync(context, command, Compose),
            { HasAllFigures: true } => _answers.SendFiguresAsync(context, Compose, json => WriteAsync(context, json)),
            _ => WriteAsync(context, await Compose()),
        });
    }

    private async Task GetAsync(HttpContext context, string path)
    {
        switch (path)
        {
            case "/metrics":
                await _answers.SendFiguresAsync(
                    context, _commands.MetricsAsync,
                    text => WriteAsync(context, "text/plain; version=0.0.4; charset=utf-8", text));
                break;
            case "/livez":
                await WriteHealthAsync(context, await _commands.WhyNotLiveAsync());
                break;
            case "/readyz":
                bool excludesSpace = context.Request.Query["exclude"] == "space";
                await WriteHealthAsync(context, await _commands.WhyNotReadyAsync(excludesSpace));
                break;
            case CommandsPath:
                await WriteAsync(context, "text/html; charset=utf-8", string.Concat(AdminCommands.Names.Select(
                    static name => $"<a href=\"{CommandsPath}/{name}\">{name}</a>\n<br/>\n")));
                break;
            default:
                context.Response.StatusCode = StatusCodes.Status404NotFound;
                await WriteAsync(context, "text/plain", $"There are {CommandsPath}, /metrics, /livez and /readyz.\n");
                break;
        }
    }

    private static Task WriteHealthAsync(HttpContext context, string? complaint)
    {
        context.Response.StatusCode =
            complaint is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        return WriteAsync(context, "text/plain; charset=utf-8", (complaint ?? "ok") + "\n");
    }

    private static Task RefuseMethod(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
        return Task.CompletedTask;
    }

    private static Task WriteAsync(HttpContext context, string type, string text)
    {
        context.Response.ContentType = type;
        return context.Response.WriteAsync(text);
    }
}
