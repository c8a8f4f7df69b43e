using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Orleans.Coord.Cli;

/// <summary>The one session that a command, or a whole shell, uses. It is opened when first needed.</summary>
internal sealed class Link(ConnectionSettings settings) : IAsyncDisposable
{
    // Most connections are open by then. Only if not is it worth finding out why.
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan _between = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly NamespacePin _pin = new();
    private Task<CoordClient>? _opening;

    /// <summary>The servers and how to connect to them.</summary>
    public ConnectionSettings Settings => settings;

    /// <summary>Whether the answers come from one server that has no quorum, and may be old.</summary>
    public bool IsReadOnly => _opening is { IsCompletedSuccessfully: true } opened && opened.Result.IsReadOnly;

    /// <summary>Whether a session has been opened.</summary>
    public bool IsOpen => _opening is { IsCompletedSuccessfully: true };

    /// <summary>The connected session, or a new one if the last was lost.</summary>
    /// <exception cref="CliException">No server answers in time.</exception>
    public Task<CoordClient> OpenAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            bool isUseless = _opening is { IsCompleted: true }
                && (!_opening.IsCompletedSuccessfully
                    || _opening.Result.State is SessionState.Expired or SessionState.Closed);
            return _opening = _opening is null || isUseless ? ConnectAsync(cancellation) : _opening;
        }
    }

    /// <summary>Sends one request, with a time limit.</summary>
    /// <exception cref="CliException">No answer came in time.</exception>
    public async Task<T> AskAsync<T>(
        Func<CoordClient, CancellationToken, Task<T>> ask, CancellationToken cancellation)
    {
        CoordClient client = await OpenAsync(cancellation);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(settings.Timeout);
        try
        {
            while (true)
            {
                try
                {
                    return await ask(client, limit.Token);
                }
                catch (CoordException e) when (e.Code == CoordErrorCode.NotReadOnly)
                {
                    // An election may be under way.
                    await Task.Delay(_patience, limit.Token);
                }
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CliException(
                $"No answer within {Units.Duration(settings.Timeout)}. The servers may have lost their quorum; `coord "
                + "status` shows it. Use --timeout to wait longer.",
                ExitCode.Unreachable);
        }
    }

    /// <summary>The same for a request without a result.</summary>
    public Task AskAsync(Func<CoordClient, CancellationToken, Task> ask, CancellationToken cancellation) =>
        AskAsync<bool>(
            async (client, limit) =>
            {
                await ask(client, limit);
                return true;
            },
            cancellation);

    /// <summary>Asks whether a znode exists, even if the caller may not read it.</summary>
    /// <returns>Its stat; all zeros if the server hides it from this caller; null if there is no such znode.</returns>
    public async Task<Stat?> StatOrBlankAsync(string path, CancellationToken cancellation)
    {
        try
        {
            return await AskAsync((client, limit) => client.ExistsAsync(path, limit), cancellation);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return default(Stat);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_opening is { IsCompletedSuccessfully: true } opened)
        {
            await opened.Result.DisposeAsync();
        }
    }

    private async Task<CoordClient> ConnectAsync(CancellationToken cancellation)
    {
        CoordClientOptions options = settings.ToClientOptions();
        // The library's own limit must not end a request before --timeout does.
        options.OperationTimeout = TimeSpan.FromMilliseconds(
            Math.Min(int.MaxValue, (options.OperationTimeout + settings.Timeout).TotalMilliseconds));
        options.Pin = _pin;
        var client = new CoordClient(options);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(settings.Timeout);
        bool connected = false;
        try
        {
            Task connecting = client.WaitForConnectedAsync(limit.Token);
            Task<bool> refusing = AreAllRefusingAsync(connecting, limit.Token);
            if (await Task.WhenAny(connecting, refusing) == connecting || !await refusing)
            {
                await connecting;
                connected = true;
                return client;
            }

            throw await UnreachableAsync();
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw await UnreachableAsync();
        }
        finally
        {
            if (!connected)
            {
                await client.DisposeAsync();
            }
        }
    }

    /// <summary>Whether each server is down, or does not take the key. Waiting is then useless.</summary>
    private async Task<bool> AreAllRefusingAsync(Task connecting, CancellationToken cancellation)
    {
        TimeSpan wait = _patience;
        while (settings.Route is null && await Task.WhenAny(connecting, Task.Delay(wait, cancellation)) != connecting
            && !cancellation.IsCancellationRequested)
        {
            string?[] states = await Task.WhenAll(settings.Servers.Select(async server =>
                await Probe.WhyDeadAsync(server, _between) ?? await Probe.WhyNotKeyAsync(server, settings.Key)));
            if (states.All(state => state is not null))
            {
                return true;
            }

            wait = _between;
        }

        return false;
    }

    private async Task<CliException> UnreachableAsync()
    {
        if (settings.Route is not null)
        {
            return new(
                $"The replica at {settings.ServerNames}, which owns the log, does not answer through the database. It "
                + "may have crashed, be of release 0.6.0, or lack the rights to the table coord_message.",
                ExitCode.Unreachable);
        }

        string?[] states = await Task.WhenAll(settings.Servers.Select(
            server => Probe.WhyAsync(server, _between)));
        string?[] ofKey = await Task.WhenAll(settings.Servers.Select(
            server => Probe.WhyNotKeyAsync(server, settings.Key)));
        if (ofKey.Any(static why => why is not null))
        {
            IEnumerable<string> refusals = settings.Servers.Select(
                (server, i) => $"{server} {ofKey[i] ?? states[i] ?? "starts no session"}");
            return new(
                $"No server takes --key: {string.Join("; ", refusals)}. It must be the key of these members.",
                ExitCode.Denied);
        }

        IEnumerable<string> each = settings.Servers.Zip(
            states, (server, state) => $"{server} {state ?? "accepts connections but starts no session"}");
        string advice = states.All(state => state is not null)
            ? "Start a silo there (`coord up` in the repository), or pass the right servers with --servers or "
                + "COORD_SERVERS."
            : settings.Key is not null ? "It may have no quorum. `coord status` shows more."
            : settings.Tls is null
                ? "It may have no quorum, or require TLS (--ca, --cert). `coord status` shows more. If it is at a "
                    + "limit on connections or sessions, its log says so."
                : "It may have no quorum, no TLS on that port, or a certificate that --ca does not trust. `coord "
                    + "status` shows more.";
        return new($"No server answers: {string.Join("; ", each)}. {advice}", ExitCode.Unreachable);
    }
}

/// <summary>Checks whether a server listens at an address.</summary>
internal static class Probe
{
    /// <summary>Null if a connection can be made, otherwise the reason why not.</summary>
    public static async Task<string?> WhyAsync(ServerAddress server, TimeSpan timeout) =>
        await TryAsync(server, timeout) switch
        {
            null => null,
            SocketError.ConnectionRefused => "refuses connections: no server listens on that port",
            SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData => "is not a known host name",
            SocketError.TimedOut => "does not answer",
            { } error => $"cannot be reached ({error})",
        };

    /// <summary>Like <see cref="WhyAsync"/>, but also null if waiting longer may help.</summary>
    public static async Task<string?> WhyDeadAsync(ServerAddress server, TimeSpan timeout) =>
        await TryAsync(server, timeout) is { } error && error != SocketError.TimedOut ? error.ToString() : null;

    /// <summary>Why a server refuses the login with a key; null if it does not, or if that is not known.</summary>
    public static async Task<string?> WhyNotKeyAsync(ServerAddress server, EnsembleCertificate? key)
    {
        if (key is null)
        {
            return null;
        }

        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        try
        {
            using Socket socket = await Dialling.ConnectAsync(server.Host, server.Port, limit.Token);
            await using var stream = new SslStream(new NetworkStream(socket));
            await stream.AuthenticateAsClientAsync(EnsembleLogin.AsClient(key), limit.Token);
            return null;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return null;
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return e is IOException ? "has no key, or is older" : "has another key, or none";
        }
    }

    private static async Task<SocketError?> TryAsync(ServerAddress server, TimeSpan timeout)
    {
        using var limit = new CancellationTokenSource(timeout);
        try
        {
            using Socket socket = await Dialling.ConnectAsync(server.Host, server.Port, limit.Token);
            return null;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
        catch (OperationCanceledException)
        {
            return SocketError.TimedOut;
        }
    }
}
