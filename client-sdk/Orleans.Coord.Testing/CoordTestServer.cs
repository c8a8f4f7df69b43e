using Orleans.Coord.Consensus;

namespace Orleans.Coord.Testing;

/// <summary>
/// A real server in the test's process, in memory unless told otherwise, on a free port. You can stop it and start it
/// again, freeze it, move its time ahead, cut its connections and expire sessions. Several tests may use it at the same
/// time, each below a path of its own.
/// </summary>
public sealed class CoordTestServer : IAsyncDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    private readonly CoordServerOptions _options;
    private readonly MemoryDisk _disk = new();
    private CoordServer? _server;

    private CoordTestServer(CoordServerOptions options) => _options = options;

    /// <summary>What clients connect to, <c>host:port</c>. It stays the same for the server's whole life.</summary>
    public string ConnectionString { get; private set; } = "";

    /// <summary>
    /// Whether it is running. False between <see cref="StopAsync"/> and <see cref="StartAgainAsync"/>.
    /// </summary>
    public bool IsRunning => _server is not null;

    /// <summary>Starts a server, and waits until it serves clients.</summary>
    /// <param name="configure">Sets options; null for a server in memory on a free port.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="CoordServerException">It cannot start.</exception>
    public static Task<CoordTestServer> StartAsync(
        Action<CoordServerOptions>? configure = null, CancellationToken cancellationToken = default)
    {
        var options = new CoordServerOptions();
        configure?.Invoke(options);
        return StartAsync(options, cancellationToken);
    }

    /// <inheritdoc cref="StartAsync(Action{CoordServerOptions}, CancellationToken)"/>
    public static Task<CoordTestServer> StartAsync(CancellationToken cancellationToken) =>
        StartAsync(configure: null, cancellationToken);

    /// <summary>Connects a client, whose time-outs are a minute long unless told otherwise. You dispose it.</summary>
    /// <param name="configure">Sets options; the servers are already set.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<CoordClient> ConnectAsync(
        Action<CoordClientOptions>? configure = null, CancellationToken cancellationToken = default) =>
        CoordClient.ConnectAsync(ClientOptions(ConnectionString, configure), cancellationToken);

    /// <inheritdoc cref="ConnectAsync(Action{CoordClientOptions}, CancellationToken)"/>
    public Task<CoordClient> ConnectAsync(CancellationToken cancellationToken) =>
        ConnectAsync(null, cancellationToken);

    /// <summary>Makes a data source. You dispose it.</summary>
    /// <param name="configure">Sets its clients' options; the servers are already set.</param>
    public CoordDataSource CreateDataSource(Action<CoordClientOptions>? configure = null) =>
        new(ClientOptions(ConnectionString, configure));

    /// <summary>Stops the server. Its data stays, even in memory.</summary>
    public async Task StopAsync()
    {
        CoordServer? server = _server;
        _server = null;
        if (server is not null)
        {
            await server.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Starts it again after <see cref="StopAsync"/>, with the same data and the same port.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="InvalidOperationException">It is running.</exception>
    /// <exception cref="CoordServerException">It cannot start.</exception>
    public async Task StartAgainAsync(CancellationToken cancellationToken = default)
    {
        if (_server is not null)
        {
            throw new InvalidOperationException("The server is running");
        }

        _options.InMemory |= _options.Folder is null;
        _options.Settings.TryAdd(nameof(CoordSettings.TemporaryData), "true");
        _server = await CoordServer.StartAsync(_options, _disk, cancellationToken).ConfigureAwait(false);
        _options.Port = _server.EndPoint.Port;
        ConnectionString = _server.ConnectionString;
    }

    /// <summary>
    /// Freezes the server until <see cref="Thaw"/>, like a paused process. Connections stay open, and nobody gets an
    /// answer.
    /// </summary>
    public void Freeze() => Running.Silo.Replica.Pump.Freeze();

    /// <summary>
    /// Lets the server continue after <see cref="Freeze"/>. The time between does not count against sessions.
    /// </summary>
    public void Thaw() => Running.Silo.Replica.Pump.Thaw();

    /// <summary>
    /// Moves the server's time ahead. Sessions whose clients are silent for their time-out expire, and so do znodes
    /// with a time to live, as after a real wait. The clients' own time does not change.
    /// </summary>
    /// <param name="time">How far.</param>
    /// <param name="cancellationToken">Stops waiting, for instance when the server is frozen.</param>
    /// <exception cref="InvalidOperationException">A <see cref="TimeProvider"/> controls its time.</exception>
    public async Task AdvanceAsync(TimeSpan time, CancellationToken cancellationToken = default)
    {
        await Running.Silo.Replica.AdvanceAsync(time).WaitAsync(cancellationToken).ConfigureAwait(false);
        await SettleAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Expires a session at once, as if its client had been silent for its time-out. Afterwards its ephemeral znodes
    /// are gone, and its client is told.
    /// </summary>
    /// <param name="sessionId">The session.</param>
    /// <param name="cancellationToken">Stops waiting, for instance when the server is frozen.</param>
    /// <returns>False if the session does not exist.</returns>
    public async Task<bool> ExpireSessionAsync(long sessionId, CancellationToken cancellationToken = default)
    {
        bool expired = await Running.Silo.Replica.AskAsync(replica => replica.EndSession(sessionId))
            .WaitAsync(cancellationToken).ConfigureAwait(false);
        await SettleAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        return expired;
    }

    /// <summary>Expires a client's session; see <see cref="ExpireSessionAsync(long, CancellationToken)"/>.</summary>
    /// <param name="client">The client.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<bool> ExpireSessionAsync(ICoordClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return ExpireSessionAsync(client.SessionId, cancellationToken);
    }

    /// <summary>Closes connections, as a failing network would. Clients return with their sessions.</summary>
    /// <param name="sessionId">The session whose connection to close; null for all.</param>
    /// <returns>How many were closed.</returns>
    public int DropConnections(long? sessionId = null) => Running.Silo.Gateway!.Drop(sessionId);

    /// <summary>Stops the server.</summary>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    internal static async Task<CoordTestServer> StartAsync(
        CoordServerOptions options, CancellationToken cancellationToken)
    {
        var server = new CoordTestServer(options.Clone());
        await server.StartAgainAsync(cancellationToken).ConfigureAwait(false);
        return server;
    }

    internal static CoordClientOptions ClientOptions(string servers, Action<CoordClientOptions>? configure)
    {
        // Machines that run tests are busy, so a slow answer is not a failure there.
        var options = new CoordClientOptions
        {
            ConnectionString = servers,
            ConnectTimeout = _patience,
            AttemptTimeout = _patience / 4,
            OperationTimeout = _patience,
        };
        configure?.Invoke(options);
        return options;
    }

    internal Task<bool> LeadsAsync() => Running.Silo.Replica.AskAsync(
        static replica => replica is { CanServe: true, Raft.Role: RaftRole.Leader });

    private CoordServer Running => _server ?? throw new InvalidOperationException("The server was stopped");

    // Waits until everything that was proposed before is applied.
    private async Task SettleAsync()
    {
        Runtime.Silo.ReplicaHost replica = Running.Silo.Replica;
        long last = await replica.AskAsync(static r => r.Raft.Log.LastIndex.Value).ConfigureAwait(false);
        while (await replica.AskAsync(static r => r.Machine.LastApplied).ConfigureAwait(false) < last)
        {
            await Task.Yield();
        }
    }
}
