using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client;

/// <summary>
/// Opens connections to a session's servers. It knows whose turn it is, how long to wait after a failure, and what went
/// wrong last. Its calls block (<see cref="OwnThread"/>).
/// </summary>
internal sealed class Dialer(CoordClientOptions options, ILogger log)
{
    private readonly ConcurrentDictionary<DnsEndPoint, AddressTurns> _addresses = new();

    // The last problem logged for each server since the last success. Otherwise an outage would fill the log.
    private readonly ConcurrentDictionary<string, string> _said = new();
    private readonly NamespaceCheck _check = new(options);
    private volatile ServerList _servers = ServerList.Parse(options.Servers, options.ShuffleServers);
    private volatile string? _trouble;
    private int _failures;

    /// <summary>The path after the servers; <c>/</c> if there is none.</summary>
    public string Root => _servers.Root;

    /// <summary>The servers that it may dial.</summary>
    public ServerList Servers => _servers;

    /// <summary>Why there is no connection.</summary>
    public string Trouble => _trouble ?? "no attempt has ended yet";

    /// <summary>Finds the addresses of a name. Tests replace it.</summary>
    public Func<string, IPAddress[]> Resolve { get; init; } = Dns.GetHostAddresses;

    /// <summary>Where the last connection was opened to; null with a connect callback.</summary>
    public IPEndPoint? LastAddress { get; private set; }

    /// <summary>The server to try next.</summary>
    public DnsEndPoint Next() => _servers.Next();

    /// <summary>Makes the next attempt go to the same server and address as the last one.</summary>
    public void Again(DnsEndPoint server)
    {
        _servers.Again();
        _addresses.GetValueOrDefault(server)?.Again();
    }

    /// <summary>Continues with other servers.</summary>
    /// <param name="servers">The new ones, as in a connection string.</param>
    /// <param name="present">The server of the current connection, if there is one.</param>
    /// <returns>
    /// Whether the client keeps its connection. It leaves a server that is not among the new ones. If there are more
    /// servers than before, it leaves with a certain probability, so that all clients spread evenly.
    /// </returns>
    /// <exception cref="ArgumentException">The root is different.</exception>
    public bool Replace(string servers, DnsEndPoint? present)
    {
        ServerList next = ServerList.Parse(servers, options.ShuffleServers);
        if (next.Root != "/" && next.Root != _servers.Root)
        {
            throw new ArgumentException($"The root of a session cannot change. It is {_servers.Root}", nameof(servers));
        }

        ServerList last = _servers;
        _servers = next.WithRoot(last.Root);
        return present is not null && next.Contains(present) && Random.Shared.Next(next.Count) < last.Count;
    }

    /// <summary>Connects to the server, with TLS if the options say so.</summary>
    /// <exception cref="OtherNamespaceException">The client's namespace was deleted.</exception>
    /// <exception cref="NoNamespaceException">There is none of its name.</exception>
    public Transport Open(DnsEndPoint server, Attempt attempt)
    {
        _check.ThrowIfMissing();
        if (options.GrainCallback is { } throughGrains)
        {
            return attempt.Limit(throughGrains(options.Namespace, attempt.Token).GetAwaiter().GetResult());
        }

        if (options.OwnServerCallback?.Invoke(server) is { } own)
        {
            return attempt.Limit(own);
        }

        Transport transport = Connect(server, attempt);
        if (options.Namespace is not { Length: > 0 } name)
        {
            return transport;
        }

        try
        {
            Handshake.Choose(transport, name, options.Pin?.Id ?? 0);
            return transport;
        }
        catch (Exception e)
        {
            transport.Dispose();
            if (e is IOException && !attempt.IsOver)
            {
                throw new IOException($"it hung up when asked for the namespace {name}. ZooKeeper has none", e);
            }

            throw;
        }
    }

    /// <summary>The server's name in messages. A connect callback does not say which server it reaches.</summary>
    public string NameOf(DnsEndPoint server) =>
        options.HasCallback ? "the server" : HostPort.Format(server.Host, server.Port);

    /// <summary>Notes that a server has accepted the session. The next failures are logged again.</summary>
    public void NoteSuccess() => _said.Clear();

    /// <summary>Makes the next wait short again, because a connection has worked.</summary>
    public void ResetBackOff() => _failures = 0;

    /// <summary>Notes a failed attempt, and logs the reason if it is new.</summary>
    public void NoteFailure(DnsEndPoint server, Attempt attempt, Exception error)
    {
        string reason = attempt.IsOver || error is OperationCanceledException or TimeoutException
            ? $"it did not answer within {options.AttemptTimeout.TotalSeconds:0.###} s"
            : error.Message;
        _check.NoteFailure(error);
        string name = NameOf(server);
        _trouble = $"no connection to {name}: {reason}";
        bool isNews = !_said.TryGetValue(name, out string? said) || said != reason;
        _said[name] = reason;
        Log.ConnectFailed(log, isNews ? LogLevel.Information : LogLevel.Debug, name, reason);
    }

    /// <summary>Notes why a connection has ended.</summary>
    public void NoteLoss(DnsEndPoint server, string reason) =>
        _trouble = $"the connection to {NameOf(server)} was lost: {reason}";

    /// <summary>Waits after a failure. The wait grows once all servers have failed.</summary>
    public void BackOff(CancellationToken cancellationToken)
    {
        int round = Math.Min(_failures++ / _servers.Count, 16);
        TimeSpan delay = options.ReconnectDelay * (1 << round);
        TimeSpan most = TimeSpan.FromTicks(Math.Min(options.MaxReconnectDelay.Ticks, options.SessionTimeout.Ticks / 4));
        Pause(delay < most ? delay : most, cancellationToken);
    }

    /// <summary>Waits for a random time, so that many clients do not connect at the same moment.</summary>
    public void Pause(TimeSpan most, CancellationToken cancellationToken)
    {
        OwnThread.Sleep(most * Random.Shared.NextDouble(), options.TimeProvider, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
    }

    private Transport Connect(DnsEndPoint server, Attempt attempt)
    {
        Socket socket = options.ConnectCallback is null
            ? Dial(server, attempt)
            : options.ConnectCallback(attempt.Token).AsTask().GetAwaiter().GetResult();
        Transport plain = attempt.Limit(new SocketTransport(socket));
        return options.Tls is { } tls ? attempt.Limit(TlsBridge.Open(socket, server.Host, tls)) : plain;
    }

    private Socket Dial(DnsEndPoint server, Attempt attempt)
    {
        // A look-up has no time limit of its own.
        IPAddress[] found = IPAddress.TryParse(server.Host, out IPAddress? literal)
            ? [literal]
            : attempt.Await(OwnThread.RunAsync(() => Resolve(server.Host)));
        if (found.Length == 0)
        {
            throw new SocketException((int)SocketError.HostNotFound);
        }

        AddressTurns turns = _addresses.GetOrAdd(server, static _ => new());
        turns.Update(found);
        for (int left = turns.Count - 1; ; left--)
        {
            IPAddress address = turns.Next();
            try
            {
                Socket socket = attempt.Connect(address, server.Port);
                LastAddress = new(address, server.Port);
                return socket;
            }
            catch (SocketException) when (left > 0 && !attempt.IsOver)
            {
                // A refusal takes no time, so the same attempt goes on with the next address.
            }
        }
    }
}
