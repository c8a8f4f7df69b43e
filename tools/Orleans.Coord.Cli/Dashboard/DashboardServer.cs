using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary>
/// Serves the dashboard's page to a browser on this machine. Other users of the machine can reach the port too, so the
/// address contains a token, and the server answers only requests with that token. It uses the base library's listener,
/// so the tool needs only the plain .NET runtime.
/// </summary>
internal sealed class DashboardServer : IDisposable
{
    private const string Root = "/dashboard";
    private const string Api = Root + "/api/";
    private const int TokenBytes = 32;

    private readonly HttpListener _listener = new();
    private readonly string _token = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(TokenBytes));
    private readonly string _self;
    private readonly EnsembleView _view;

    private DashboardServer(int port, EnsembleView view)
    {
        _self = $"http://127.0.0.1:{port}";
        _view = view;
        _listener.Prefixes.Add(_self + "/");
    }

    /// <summary>
    /// The address for the browser. The token comes after the #, and browsers never send that part to a server.
    /// </summary>
    public string Address => $"{_self}{Root}/#login={_token}";

    /// <summary>Listens on a port of this machine.</summary>
    /// <exception cref="CliException">The port is not available.</exception>
    public static DashboardServer Start(int port, EnsembleView view)
    {
        var server = new DashboardServer(port, view);
        try
        {
            server._listener.Start();
            return server;
        }
        catch (HttpListenerException e)
        {
            server.Dispose();
            throw new CliException($"Port {port} is not available ({e.Message}). Choose another port with --port.");
        }
    }

    /// <summary>Answers requests until it is cancelled.</summary>
    public async Task ServeAsync(CancellationToken cancellation)
    {
        using CancellationTokenRegistration stop = cancellation.Register(_listener.Stop);
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                HttpListenerContext context = await _listener.GetContextAsync();
                _ = Task.Run(() => AnswerAsync(context, cancellation), CancellationToken.None);
            }
            catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
            {
                // The listener was stopped, or a browser disconnected in the middle of its first line.
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => ((IDisposable)_listener).Dispose();

    private async Task AnswerAsync(HttpListenerContext context, CancellationToken cancellation)
    {
        HttpListenerRequest request = context.Request;
        HttpListenerResponse response = context.Response;
        try
        {
            foreach ((string name, string value) in DashboardFiles.Headers)
            {
                response.Headers[name] = value;
            }

            string path = request.Url?.AbsolutePath ?? "";
            if (!IsOwn(request))
            {
                response.StatusCode = (int)HttpStatusCode.Forbidden;
            }
            else if (path.StartsWith(Api, StringComparison.Ordinal)
                || path.StartsWith("/commands/", StringComparison.Ordinal))
            {
                await AnswerDataAsync(request, response, path[(path.LastIndexOf('/') + 1)..], cancellation);
            }
            else if (path is "/" or Root)
            {
                response.Redirect(_self + Root + "/");
            }
            else
            {
                await SendFileAsync(response, path[Math.Min(path.Length, Root.Length + 1)..], cancellation);
            }

            response.Close();
        }
        catch (Exception e) when (e is HttpListenerException or IOException or ObjectDisposedException
            or OperationCanceledException)
        {
            // The browser has disconnected, or the command is ending.
            response.Abort();
        }
    }

    private bool IsOwn(HttpListenerRequest request) =>
        request.UserHostName == _self["http://".Length..]
        && PageOrigin.IsOwn(_self, request.Headers["Origin"] ?? "", request.Headers["Sec-Fetch-Site"] ?? "");

    private async Task AnswerDataAsync(
        HttpListenerRequest request, HttpListenerResponse response, string name, CancellationToken cancellation)
    {
        bool isKnown = CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes(request.Headers["Authorization"] ?? ""), Encoding.UTF8.GetBytes("Bearer " + _token));
        JsonObject? answer = null;
        try
        {
            answer = isKnown ? await _view.AnswerAsync(name, request, cancellation) : null;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && Failures.Explain(e) is { } explained)
        {
            answer = new JsonObject { ["error"] = explained.Message };
        }

        response.StatusCode = (int)(!isKnown ? HttpStatusCode.Unauthorized
            : answer is null ? HttpStatusCode.NotFound : HttpStatusCode.OK);
        response.ContentType = "application/json; charset=utf-8";
        response.Headers["Cache-Control"] = "no-store";
        await response.OutputStream.WriteAsync(
            Encoding.UTF8.GetBytes(answer?.ToJsonString() ?? "{}"), cancellation);
    }

    private static async Task SendFileAsync(
        HttpListenerResponse response, string name, CancellationToken cancellation)
    {
        if (DashboardFiles.Open(name) is not var (content, type))
        {
            response.StatusCode = (int)HttpStatusCode.NotFound;
            return;
        }

        await using (content)
        {
            response.ContentType = type;
            response.Headers["Cache-Control"] = "no-cache";
            response.ContentLength64 = content.Length;
            await content.CopyToAsync(response.OutputStream, cancellation);
        }
    }
}
