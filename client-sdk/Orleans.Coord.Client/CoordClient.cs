namespace Orleans.Coord.Client;

/// <summary>
/// A session with Orleans.Coord or any ZooKeeper server. Safe for concurrent use. It sends requests in the order of the
/// calls, many at a time, and their answers come in that order.
/// </summary>
/// <remarks>
/// <para>
/// A client is one session. When its connection is lost, it connects to another server and resumes the session.
/// Requests that were not sent yet wait, reads are repeated, and watches are set again. Writes that were sent but not
/// answered are sent again too. Orleans.Coord runs each of them once and gives the original answer. Plain ZooKeeper
/// cannot do this, so there they fail with <see cref="OutcomeUnknownException"/>. If eight connections in a row are
/// lost while the same read is unanswered, that read may be the cause. So it fails with
/// <see cref="CoordErrorCode.ConnectionLoss"/>; streams continue. When the session itself is lost
/// (<see cref="SessionLost"/>), everything fails with <see cref="SessionLostException"/>. Then create a new client.
/// </para>
/// <para>
/// In addition to its documented exceptions, every operation can throw <see cref="CoordException"/> with the server's
/// code, <see cref="CoordTimeoutException"/>, <see cref="SessionLostException"/>,
/// <see cref="ObjectDisposedException"/>, <see cref="ArgumentException"/> for a path that is not valid, and
/// <see cref="OperationCanceledException"/>. A write that is cancelled after it was sent may still happen. So may
/// one that is under way when the client is disposed.
/// </para>
/// </remarks>
public sealed partial class CoordClient : ICoordClient
{
    /// <summary>The name of the meter and of the activity source of all clients.</summary>
    public const string TelemetryName = "Orleans.Coord";

    private readonly Session _session;
    private readonly Chroot _root;

    /// <summary>Creates a client that starts to connect at once. Calls wait until it is connected.</summary>
    /// <param name="options">The options. Later changes have no effect.</param>
    /// <exception cref="FormatException">The connection string is not valid.</exception>
    /// <exception cref="ArgumentException">An option is not valid.</exception>
    public CoordClient(CoordClientOptions options)
        : this(options, after: null)
    {
    }

    internal CoordClient(CoordClientOptions options, Task? after)
        : this(Begin(options, after))
    {
    }

    private CoordClient(Session session)
        : this(session, session.Root)
    {
    }

    private CoordClient(Session session, Chroot root)
    {
        _session = session;
        _root = root;
    }

    internal Session Session => _session;

    internal Chroot Root => _root;

    /// <inheritdoc/>
    public SessionState State => _session.StateNow;

    /// <inheritdoc/>
    public CancellationToken SessionLost => _session.Lost;

    /// <inheritdoc/>
    public long SessionId => _session.SessionId;

    /// <inheritdoc/>
    public TimeSpan SessionTimeout => _session.Timeout;

    /// <inheritdoc/>
    public long LastZxid => _session.LastZxid;

    /// <inheritdoc/>
    public bool IsReadOnly => _session.IsReadOnly;

    /// <inheritdoc/>
    public string? EndReason => _session.EndReason;

    /// <inheritdoc/>
    public bool HasKnownOutcomes => _session.Has(ServerExtensions.NumberedWrites);

    /// <inheritdoc/>
    public bool HasChangeHistory => _session.Has(ServerExtensions.ChangeHistory);

    /// <summary>Whether the server can tell a contender for a lock who is before it.</summary>
    internal bool HasLockTurns => _session.Has(ServerExtensions.LockTurns);

    /// <summary>
    /// Creates a client and waits until it is connected, at most <see cref="CoordClientOptions.ConnectTimeout"/>.
    /// </summary>
    /// <param name="options">The options.</param>
    /// <param name="cancellationToken">Stops waiting and disposes the client.</param>
    /// <exception cref="CoordTimeoutException">No server accepted the client in time. The message says why.</exception>
    /// <exception cref="SessionLostException">The new session expired, and no time is left for another.</exception>
    /// <exception cref="CoordException">The server refused the session or a credential.</exception>
    public static async Task<CoordClient> ConnectAsync(
        CoordClientOptions options, CancellationToken cancellationToken = default)
    {
        var client = new CoordClient(options);
        options = client._session.Options;
        using var limit = new TimeLimit(options.ConnectTimeout, options.TimeProvider, cancellationToken);
        while (true)
        {
            try
            {
                client.ThrowUnlessConnected(await client._session.WaitForConnectedAsync(limit).ConfigureAwait(false));
                return client;
            }
            catch (Exception e)
            {
                await client.DisposeAsync().ConfigureAwait(false);
                if (e is not SessionLostException || client.SessionId == 0 || limit.IsOver)
                {
                    throw;
                }
            }

            // The session expired while it began. Nobody has used it, so another one can take its place.
            client = new(options, after: Task.Delay(options.ReconnectDelay, cancellationToken));
        }
    }

    /// <summary>Creates a client with default options and waits until it is connected, at most 5 s.</summary>
    /// <param name="connectionString">Servers and an optional root: <c>host:port,host:port/root</c>.</param>
    /// <param name="cancellationToken">Stops waiting and disposes the client.</param>
    /// <exception cref="CoordTimeoutException">No server accepted the client in time. The message says why.</exception>
    /// <exception cref="CoordException">The server refused the session.</exception>
    public static Task<CoordClient> ConnectAsync(
        string connectionString, CancellationToken cancellationToken = default) =>
        ConnectAsync(new CoordClientOptions { ConnectionString = connectionString }, cancellationToken);

    /// <inheritdoc/>
    public async Task WaitForConnectedAsync(CancellationToken cancellationToken = default) => ThrowUnlessConnected(
        await _session.State.WaitAsync(SessionState.Connected, cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Like <see cref="WaitForConnectedAsync"/>, but waits at most <see cref="CoordClientOptions.ConnectTimeout"/>.
    /// </summary>
    internal async Task ConnectAsync(CancellationToken cancellationToken)
    {
        CoordClientOptions options = _session.Options;
        using var limit = new TimeLimit(options.ConnectTimeout, options.TimeProvider, cancellationToken);
        ThrowUnlessConnected(await _session.WaitForConnectedAsync(limit).ConfigureAwait(false));
    }

    /// <inheritdoc/>
    public Task<SessionState> WaitForStateAsync(SessionState state, CancellationToken cancellationToken = default) =>
        _session.State.WaitAsync(state, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<SessionState> WatchStateAsync(CancellationToken cancellationToken = default) =>
        _session.State.ReadAllAsync(cancellationToken);

    /// <inheritdoc/>
    public CancellationTokenSource LinkSessionLost() => _session.LostSources.New();

    /// <inheritdoc/>
    public async Task AddAuthAsync(CoordAuth auth, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(auth);
        if (auth.Scheme == SaslLogin.Scheme)
        {
            throw new ArgumentException(
                "SASL must come first on a connection. Add the user to CoordClientOptions.Auth instead", nameof(auth));
        }

        _session.RefusePlainPassword(auth);
        var request = new Request<AuthOperation, Nothing>(new(auth, OnLoss.Repeat))
        {
            Answered = (code, _) =>
            {
                if (code == CoordErrorCode.Ok)
                {
                    _session.Credentials.Add(auth);
                }
            },
        };
        (await SendRequestAsync(request, cancellationToken).ConfigureAwait(false)).OrThrow(null);
    }

    /// <inheritdoc cref="ICoordClient.WithRoot(string)"/>
    public CoordClient WithRoot(string path) => new(_session, new Chroot(_root.ToServer(path)));

    ICoordClient ICoordClient.WithRoot(string path) => WithRoot(path);

    /// <inheritdoc cref="CoordDataSource.UsingReserve"/>
    internal CoordClient UsingReserve(Jute.ReserveLevel level, string subtree = "/") =>
        new(_session, new Chroot(_root.ToServer("/")) { Reserve = new(level, _root.ToServer(subtree)) });

    /// <inheritdoc/>
    public void UpdateServers(string servers) => _session.UpdateServers(servers);

    /// <summary>
    /// Cancels <see cref="SessionLost"/>, and then ends the session, which deletes its ephemeral znodes. Waits briefly
    /// for the server's confirmation (<see cref="CoordClientOptions.CloseTimeout"/>). Without a connection, the server
    /// deletes the znodes when the session times out.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (_root == _session.Root)
        {
            await _session.CloseAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Like <see cref="DisposeAsync"/>, but blocks the thread. Use it only where you cannot await.</summary>
    public void Dispose() => Blocking.Finish(DisposeAsync(), _session.Options.OperationTimeout);

    /// <summary>Sends an operation. Its paths are the server's.</summary>
    internal Task<CoordResult<T>> SendAsync<TOperation, T>(TOperation operation, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T> =>
        SendRequestAsync(new Request<TOperation, T>(operation), cancellationToken);

    /// <summary>Sends a request. Errors name paths as the caller knows them.</summary>
    private Task<CoordResult<T>> SendRequestAsync<TOperation, T>(
        Request<TOperation, T> request, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T>
    {
        request.Root = _root;
        return _session.SendAsync(request, cancellationToken);
    }

    /// <summary>Sends an operation and returns its result.</summary>
    /// <exception cref="CoordException">The server answered with an error.</exception>
    private async Task<T> SendOrThrowAsync<TOperation, T>(
        TOperation operation, string? path, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T> =>
        (await SendAsync<TOperation, T>(operation, cancellationToken).ConfigureAwait(false)).OrThrow(path).Value!;

    private static Session Begin(CoordClientOptions options, Task? after)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        return new Session(options.Clone(), after);
    }

    private void ThrowUnlessConnected(SessionState state)
    {
        if (state != SessionState.Connected)
        {
            throw _session.EndError(null, sent: false);
        }
    }
}
