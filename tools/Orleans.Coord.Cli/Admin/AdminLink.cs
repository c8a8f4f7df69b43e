using System.CommandLine;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary>A connection to a silo's admin server, for requests that the client port does not support.</summary>
internal sealed class AdminLink : IDisposable
{
    private readonly HttpClient _http;
    private readonly string _address;
    private readonly string _prefix;

    private AdminLink(HttpClient http, string address, string prefix) =>
        (_http, _address, _prefix) = (http, address, prefix);

    /// <summary>The option with the server's address.</summary>
    public static readonly Option<string?> Address = new("--admin")
    {
        Description = "The silo's admin server, HOST:PORT, or https://HOST:PORT with TLS (Coord:AdminPort; or "
            + "COORD_ADMIN)",
        HelpName = "HOST:PORT",
    };

    /// <summary>The option with the file of the admin token.</summary>
    public static readonly Option<string?> TokenFile = new("--token-file")
    {
        Description = "The file of the silo's admin token (Coord:AdminTokenFile; or COORD_ADMIN_TOKEN_FILE). Without "
            + "it, --auth is used",
        HelpName = "FILE",
    };

    /// <summary>Opens a connection if the caller names a server; otherwise returns null.</summary>
    /// <exception cref="CliException">The token cannot be read.</exception>
    public static AdminLink? OpenIfNamed(CommandContext context) =>
        (context.Get(Address) ?? context.Variable("COORD_ADMIN")) is { } where
            ? new(ClientFor(where, context.Link.Settings, TokenFileOf(context)), where, PrefixOf(context))
            : null;

    /// <summary>Opens a connection.</summary>
    /// <exception cref="CliException">No address is given, or the token cannot be read.</exception>
    public static AdminLink Open(CommandContext context) => OpenIfNamed(context) ?? throw CliException.Usage(
        "--admin HOST:PORT is missing: the silo's admin server, which Coord:AdminPort opens.");

    /// <summary>The file of the admin token; null if the caller names none.</summary>
    public static string? TokenFileOf(CommandContext context) =>
        context.Get(TokenFile) ?? context.Variable("COORD_ADMIN_TOKEN_FILE");

    /// <summary>What comes before each route: nothing, or the path of the silo's member of a namespace.</summary>
    public static string PrefixOf(CommandContext context) =>
        context.Link.Settings.Namespace is { } name ? "/namespaces/" + Uri.EscapeDataString(name) : "";

    /// <summary>A client for an admin server: with TLS if its address or the options ask for it.</summary>
    /// <param name="where">HOST:PORT, http://HOST:PORT or https://HOST:PORT.</param>
    /// <param name="settings">TLS and identities.</param>
    /// <param name="tokenFile">The file of a token; null to send the caller's digest credentials.</param>
    /// <exception cref="CliException">The address or the token cannot be read.</exception>
    public static HttpClient ClientFor(string where, ConnectionSettings settings, string? tokenFile)
    {
        bool isWhole = where.Contains("://", StringComparison.Ordinal);
        string scheme = settings.Tls is null ? "http" : "https";
        bool isReadable = Uri.TryCreate(isWhole ? where : $"{scheme}://{where}", UriKind.Absolute, out Uri? address);
        if (!isReadable || address!.Scheme is not ("http" or "https"))
        {
            throw CliException.Usage($"--admin {where} cannot be read. Write HOST:PORT, or https://HOST:PORT.");
        }

        // The admin port knows no other scheme. And SASL's password must never cross the network.
        CoordAuth? auth = settings.Auth.FirstOrDefault(static each => each.Scheme == "digest");
        if ((tokenFile is not null || auth is not null) && !isWhole && settings is { Tls: null, AllowsPlainText: false }
            && !ServerList.IsLoopbackName(address.IdnHost))
        {
            throw CliException.Usage(
                $"The {(tokenFile is null ? "password" : "token")} would go to {where} in plain text. Write "
                + $"https://{where} if the silo has Coord:AdminTls. If nobody else can read that network, write "
                + $"http://{where}.");
        }

        var handler = new SocketsHttpHandler { ConnectCallback = Dialling.ConnectAsync };
        if (settings.Tls is { } tls)
        {
            handler.SslOptions = tls;
        }

        var http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan, BaseAddress = address };
        http.DefaultRequestHeaders.Authorization = tokenFile is not null
            ? new AuthenticationHeaderValue("Bearer", ReadToken(tokenFile))
            : auth is not null
            ? new AuthenticationHeaderValue(auth.Scheme, Encoding.UTF8.GetString(auth.Secret.Span))
            : null;
        return http;
    }

    /// <summary>Sends a GET or POST, and reads only the answer's headers.</summary>
    /// <exception cref="CliException">
    /// The server does not answer, or refuses the request. The message says why.
    /// </exception>
    public Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, HttpContent? content, CancellationToken cancellation) =>
        SendToSiloAsync(method, _prefix + path, content, cancellation);

    /// <summary>Posts a file.</summary>
    /// <exception cref="CliException">The server does not answer, or refuses it.</exception>
    public async Task<HttpResponseMessage> UploadAsync(string path, string file, CancellationToken cancellation)
    {
        using var content = new StreamContent(File.OpenRead(file));
        content.Headers.ContentType = new MediaTypeHeaderValue("application/octet-stream");
        return await SendAsync(HttpMethod.Post, path, content, cancellation);
    }

    /// <summary>The silo's id. Only administrators learn it, and only from a silo that can carry namespaces.</summary>
    /// <exception cref="CliException">The server does not answer, or refuses.</exception>
    public async Task<int> ReadSiloAsync(CancellationToken cancellation)
    {
        using HttpResponseMessage answer = await SendToSiloAsync(HttpMethod.Get, "/namespaces", null, cancellation);
        return (int)JsonNode.Parse(await answer.Content.ReadAsStringAsync(cancellation))!["silo"]!;
    }

    private async Task<HttpResponseMessage> SendToSiloAsync(
        HttpMethod method, string path, HttpContent? content, CancellationToken cancellation)
    {
        HttpResponseMessage answer;
        try
        {
            using var request = new HttpRequestMessage(method, path) { Content = content };
            answer = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
        }
        catch (HttpRequestException e)
        {
            throw new CliException(Unreachable(_address, e), ExitCode.Unreachable);
        }

        if (answer.IsSuccessStatusCode)
        {
            return answer;
        }

        using (answer)
        {
            bool denied = answer.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden;
            string why = ErrorOf(await answer.Content.ReadAsStringAsync(cancellation));
            throw new CliException(
                $"The admin server at {_address} refused the request: {why}."
                + (denied ? " Pass --token-file, or --auth digest:super:PASSWORD." : ""),
                denied ? ExitCode.Denied : ExitCode.Failed);
        }
    }

    /// <summary>Why no answer came, and what to try.</summary>
    internal static string Unreachable(string address, HttpRequestException exception)
    {
        string why = (exception.InnerException ?? exception).Message.TrimEnd('.');
        return exception.HttpRequestError switch
        {
            HttpRequestError.SecureConnectionError =>
                $"The admin server at {address} and this command do not agree on TLS ({why}). Trust its authority with "
                + "--ca FILE, and use a name from its certificate. Write http:// if Coord:AdminTls is not set there.",
            HttpRequestError.ResponseEnded or HttpRequestError.InvalidResponse =>
                $"The admin server at {address} does not answer in HTTP ({why}). If Coord:AdminTls is set there, write "
                + "https:// and pass --ca FILE.",
            _ => $"The admin server at {address} does not answer ({why}). Is Coord:AdminPort set there?",
        };
    }

    /// <summary>The <c>error</c> of an answer, or the whole answer if it is not JSON.</summary>
    internal static string ErrorOf(string body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            return json.RootElement.TryGetProperty("error", out JsonElement error)
                ? error.GetString()?.TrimEnd('.') ?? "no reason is given"
                : body.Trim();
        }
        catch (JsonException)
        {
            return body.Length == 0 ? "no reason is given" : body.Trim();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private static string ReadToken(string file)
    {
        try
        {
            return InputText.ReadAll(file).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage($"--token-file cannot be read: {e.Message}");
        }
    }
}
