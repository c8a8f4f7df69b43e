using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Listens for clients and connects them to the replica. It binds nothing before
/// <see cref="StartAsync"/>. The host calls that when the replica can serve, so no client is accepted too early.
/// </summary>
public sealed partial class GatewayServer : IAsyncDisposable
{
    private const int AcceptsInARow = 32;
    private static readonly TimeSpan _acceptRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly GatewayContext _context;
    private readonly ClientConnectionHandler _handler;
    private readonly ILogger _logger;
    private readonly AdminServer? _admin;
    private readonly Func<AdminFront, AdminRoutes> _makeRoutes;
    private readonly Lock _gate = new();
    private readonly List<Socket> _listeners = [];

    [SuppressMessage("Usage", "CA2213", Justification = "It has no timer, and late connections ask for its token.")]
    private readonly CancellationTokenSource _stopping = new();

    private Task _accepting = Task.CompletedTask;
    private Task? _adminStarted;
    private AdminRoutes? _routes;
    private bool _isDisposed;
    private Task _recording = Task.CompletedTask;
    private Task? _sweeping;

    /// <summary>Creates a gateway that does not listen yet.</summary>
    /// <param name="options">Its settings.</param>
    /// <param name="frontend">The replica's mailbox.</param>
    /// <param name="loggers">Makes the logger <c>Orleans.Coord.Gateway</c>.</param>
    /// <param name="report">The replica's figures. Without it the four-letter words say that nothing is served.</param>
    /// <param name="snapshots">Its snapshots. Without it the admin server takes and restores none.</param>
    /// <param name="authority">
    /// Checks who can change anything through the admin server. Without it, all changes are refused.
    /// </param>
    /// <param name="dashboard">Makes the dashboard. Without it there is none.</param>
    internal GatewayServer(
        GatewayOptions options, ICoordFrontend frontend, ILoggerFactory loggers, IServerReport? report = null,
        ISnapshotAdmin? snapshots = null, IAdminAuthority? authority = null,
        IAdminDashboard.Factory? dashboard = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        EndPoint = options.EndPoint;
        _logger = loggers.CreateLogger("Orleans.Coord.Gateway");
        var counters = new GatewayCounters();
        var connections = new ConnectionTable(options.MaxConnections, options.MaxConnectionsPerAddress);
        (int, int) Ports() => (EndPoint.Port, TlsEndPoint?.Port ?? -1);
        // A carrier has no budgets, because the replica's silo counts what its connections hold.
        ClientBudgets budgets = (frontend as IBudgetedFrontend)?.Budgets ?? new(requestBytes: 0, replyBytes: 0);
        var reports = new ReportSource(options, counters, connections, budgets, report, Ports);
        var pools = new BufferPools();
        _context = new GatewayContext(
            options,
            frontend,
            pools,
            counters,
            _logger,
            connections,
            new FourLetterAnswers(reports),
            TlsAcceptor.Of(options, why => GatewayLog.OldCertificates(_logger, why)),
            budgets,
            new TokenBucket(options.MaxConnectsPerSecond, static () => Environment.TickCount64));
        Reports = reports;
        _makeRoutes = front => new AdminRoutes(
            front.Access,
            // The dashboard needs a login. It has its own line for lists, so that strangers cannot block it.
            front.HasDashboard ? dashboard?.Invoke(reports, new(AnswerLine.ForLists(), front.Wire), frontend) : null,
            routes =>
            {
                new AdminProbes(reports).Map(routes);
                new AdminCommands(reports, new AdminAnswers(reports.Lists, front.Wire)).Map(routes);
                new AdminNamespaces(() => Namespaces(), front).Map(routes);
                if (snapshots is not null)
                {
                    new AdminSnapshots(snapshots, options.AdminSnapshotInterval, counters).Map(routes);
                }
            });
        if (options.AdminEndPoint is { } admin)
        {
            var wire = new AdminWire(options, _context.Log, counters, why => GatewayLog.OldCertificates(_logger, why));
            var access = new AdminAccess(authority, options.AdminHosts, options.AdminLogin);
            var front = new AdminFront(wire, access, options.Dashboard);
            _routes = _makeRoutes(front);
            RequestDelegate own = _routes.AnswerAsync;
            _admin = new AdminServer(
                admin, wire, report is IMovingReplica moving ? Follow(moving, front, own) : own, loggers);
        }

        _handler = new ClientConnectionHandler(_context, () => Namespaces());
    }

    /// <summary>Where clients connect. It has the real port once started.</summary>
    public IPEndPoint EndPoint { get; internal set; }

    /// <summary>The silo's namespaces, for clients and the admin port; null while it carries none.</summary>
    internal Func<INamespaceAdmin?> Namespaces { get; init; } = static () => null;

    /// <summary>What reports are made from.</summary>
    internal ReportSource Reports { get; }

    /// <summary>Where TLS clients connect, once started; null if they have no port of their own.</summary>
    public IPEndPoint? TlsEndPoint { get; private set; }

    /// <summary>Where the admin server listens; null for none.</summary>
    public IPEndPoint? AdminEndPoint => _admin?.EndPoint;

    /// <summary>What the gateway has counted since it was made.</summary>
    internal GatewayCounters Counters => _context.Counters;

    /// <summary>How many clients are connected.</summary>
    public int Connections => _context.Connections.Count;

    /// <summary>Reads the figures of <c>/metrics</c> for exporters, without the histograms.</summary>
    public async Task<IReadOnlyList<Figure>> ReadFiguresAsync() => (await SiloReading.TakeAsync(
        (Reports.Replica as IMovingReplica)?.Here?.Reports ?? Reports, ReportParts.Quotas)).Exported;

    /// <summary>
    /// Starts the admin server, if there is one. It answers before clients are accepted, so that probes can tell a silo
    /// that recovers or waits for the others from a dead one.
    /// </summary>
    /// <exception cref="BindException">The port is not available; the message tells the operator
    /// why.</exception>
    public Task StartAdminAsync(CancellationToken cancellationToken = default) =>
        _adminStarted ??= _admin?.StartAsync(cancellationToken) ?? Task.CompletedTask;

    /// <summary>Binds the port and starts to accept clients. Starts the admin server too.</summary>
    /// <exception cref="BindException">The port is not available; the message tells the operator
    /// why.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        Invariant.Check(_listeners.Count == 0);
        EndPoint = Listen(EndPoint, tls: _context.Options.Tls is { Only: true });
        if (_context.Options.Tls?.EndPoint is { } endPoint)
        {
            TlsEndPoint = Listen(endPoint, tls: true);
        }

        await StartAdminAsync(cancellationToken);
        _recording = _admin is null ? Task.CompletedTask : _routes!.RecordAsync(_stopping.Token);
        BeginSweeping();
    }

    /// <summary>Stops accepting clients and closes all connections. Their sessions live until they expire.</summary>
    public async Task StopAsync()
    {
        if ((_listeners.Count == 0 && _sweeping is null) || _stopping.IsCancellationRequested)
        {
            return;
        }

        await _stopping.CancelAsync();
        await _accepting;
        _listeners.ForEach(static listener => listener.Dispose());
        int open = Connections;
        while (Connections > 0)
        {
            // Repeated, because a connection accepted just before may show up late.
            foreach (ClientConnection connection in _context.Connections.All)
            {
                connection.Stop();
            }

            await Task.Delay(10);
        }

        await Task.WhenAll(_sweeping ?? Task.CompletedTask, _recording);
        if (_listeners.Count > 0)
        {
            GatewayLog.Stopped(_logger, EndPoint, open);
        }
    }

    /// <summary>Closes open connections, as a failing network would. Their sessions live on.</summary>
    /// <param name="sessionId">The session whose connection to close; null for all.</param>
    /// <returns>How many were closed.</returns>
    public int Drop(long? sessionId = null)
    {
        int dropped = 0;
        foreach (ClientConnection connection in _context.Connections.All)
        {
            if (sessionId is null || connection.Statistics.SessionId == sessionId)
            {
                connection.Stop();
                dropped++;
            }
        }

        return dropped;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await (_admin?.DisposeAsync() ?? default);
        AdminRoutes? routes;
        lock (_gate)
        {
            (routes, _routes, _isDisposed) = (_routes, null, true);
        }

        await (routes?.DisposeAsync() ?? default);
        // A connection may have been handed over meanwhile.
        await _stopping.CancelAsync();
    }

    /// <summary>
    /// Serves a connection that somebody else has accepted, as if its client had connected here, and then disposes the
    /// wire. The gateway need not listen.
    /// </summary>
    internal async Task ServeAsync(ClientWire wire, IPEndPoint client)
    {
        using (wire)
        {
            BeginSweeping();
            await _handler.ServeAsync(wire, client, _stopping.Token);
        }
    }

    /// <summary>
    /// The admin routes of a namespace's member, for the admin port of its silo; null once it has stopped. They are
    /// made at the first request, so a member that nobody asks pays nothing for them.
    /// </summary>
    internal RequestDelegate? AdminBehind(AdminFront front)
    {
        lock (_gate)
        {
            if (_routes is null && !_isDisposed)
            {
                _routes = _makeRoutes(front);
                _ = _routes.RecordAsync(CancellationToken.None);
            }

            return _routes is { } routes ? routes.AnswerAsync : null;
        }
    }

    // Without the replica, commands and the dashboard would show an empty tree.
    private static RequestDelegate Follow(IMovingReplica replica, AdminFront front, RequestDelegate own) => context =>
        replica.Here?.AdminBehind(front) is { } ofReplica ? ofReplica(context)
        : context.Request.Path.Value is "/livez" or "/readyz" or "/healthz" or "/metrics" ? own(context)
        : context.WriteTextAsync(replica.Elsewhere + "\n", StatusCodes.Status503ServiceUnavailable);

    private void BeginSweeping()
    {
        lock (_gate)
        {
            _sweeping ??= SweepAsync();
        }
    }

    private IPEndPoint Listen(IPEndPoint endPoint, bool tls)
    {
        IPEndPoint bound;
        try
        {
            bound = Accept(endPoint, tls);
        }
        catch (SocketException exception)
        {
            throw new BindException("clients", endPoint, exception);
        }

        GatewayLog.Listening(_logger, bound);
        ListenOnSecondLoopback(bound.Port, tls);
        return bound;
    }

    // Clients that connect to "localhost" may try ::1 first, and some pause before they try the other address.
    private void ListenOnSecondLoopback(int port, bool tls)
    {
        if (!_context.Options.AlsoOnIPv6Loopback || !Socket.OSSupportsIPv6)
        {
            return;
        }

        var endPoint = new IPEndPoint(IPAddress.IPv6Loopback, port);
        try
        {
            Accept(endPoint, tls);
        }
        catch (SocketException exception)
        {
            // This machine does not have the address, or another program uses it. The first address serves.
            GatewayLog.NoSecondLoopback(_logger, endPoint, exception.Message);
        }
    }

    private IPEndPoint Accept(IPEndPoint endPoint, bool tls)
    {
        Socket listener = FreePorts.Listen(endPoint, _context.Options.Backlog);
        _listeners.Add(listener);
        _accepting = Task.WhenAll(
            _accepting, Task.Run(() => AcceptAsync(listener, tls), CancellationToken.None));
        return (IPEndPoint)listener.LocalEndPoint!;
    }

    private async Task AcceptAsync(Socket listener, bool tls)
    {
        for (uint accepted = 1; !_stopping.IsCancellationRequested; accepted++)
        {
            try
            {
                _ = _handler.ServeAsync(await listener.AcceptAsync(_stopping.Token), tls, _stopping.Token);
                if (accepted % AcceptsInARow == 0)
                {
                    // A flood of connections must not keep the thread that polls other clients' sockets.
                    await Task.Yield();
                }
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (SocketException exception) when (
                exception.SocketErrorCode is SocketError.ConnectionAborted or SocketError.ConnectionReset)
            {
                // The client left before it was accepted.
            }
            catch (SocketException exception)
            {
                // Most likely this process has no file descriptors left. That passes when clients leave.
                GatewayLog.AcceptFailed(_logger, exception, listener.LocalEndPoint!);
                await Task.Delay(_acceptRetryDelay);
            }
        }
    }

    private async Task SweepAsync()
    {
        try
        {
            while (true)
            {
                await Task.Delay(Beat.Until(TimeSpan.FromSeconds(1)), _stopping.Token);
                long now = Environment.TickCount64;
                foreach (ClientConnection connection in _context.Connections.All)
                {
                    connection.EnforceDeadline(now);
                    connection.ReportReading();
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The gateway stops.
        }
    }
}
