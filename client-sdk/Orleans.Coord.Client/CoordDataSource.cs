using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client;

/// <summary>
/// One session after another, for programs that outlive their sessions. It hands out the current client, and creates a
/// new one when the session is lost. Everything that belonged to the lost session (ephemeral znodes, locks, watches) is
/// gone. To get it back, take the next client and start again. Recipes made from a data source do that by themselves.
/// An application has one data source for each ensemble. Safe for concurrent use.
/// </summary>
public sealed class CoordDataSource : IAsyncDisposable, IDisposable
{
    private readonly Lock _gate = new();
    private readonly CoordClientOptions _options;
    private readonly List<CoordClient> _leaving = [];
    private readonly CoordDataSource? _whole;
    private readonly Func<CoordClient, CoordClient>? _view;
    private CoordClient? _current;
    private bool _disposed;
    private bool _hasConnected;
    private bool _hasLeft;

    /// <summary>Creates a data source. It sends nothing before you ask for the first client.</summary>
    /// <param name="options">The options. Later changes have no effect.</param>
    /// <exception cref="ArgumentException">An option is not valid.</exception>
    /// <exception cref="FormatException">The connection string is not valid.</exception>
    public CoordDataSource(CoordClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _options = options.Clone();
        _options.Pin = new();
    }

    private CoordDataSource(CoordDataSource whole, Func<CoordClient, CoordClient> view) =>
        (_whole, _view, _options) = (whole, view, whole._options);

    /// <summary>Creates the loggers of the clients and of everything built on them; null for no logging.</summary>
    public ILoggerFactory? LoggerFactory => _options.LoggerFactory;

    /// <summary>The clock for schedules: that of the options, or else that of the application's services.</summary>
    public TimeProvider TimeProvider => _options.ScheduleClock;

    internal CoordClientOptions Options => _options;

    internal bool IsDisposed => Volatile.Read(ref _disposed);

    /// <summary>Whether the servers are known to exist, so that it is worth waiting for their return.</summary>
    internal bool KnowsServers => _whole?.KnowsServers ?? (!Volatile.Read(ref _hasLeft)
        && (_options.HasGuestSilo || Volatile.Read(ref _hasConnected) || _current is { SessionId: not 0 }));

    /// <summary>The current session's state; <see cref="SessionState.Connecting"/> before the first one.</summary>
    public SessionState State
    {
        get
        {
            if (_whole is not null)
            {
                return _whole.State;
            }

            lock (_gate)
            {
                return _disposed ? SessionState.Closed : _current?.State ?? SessionState.Connecting;
            }
        }
    }

    /// <summary>
    /// Creates a data source with default options. It sends nothing before you ask for the first client.
    /// </summary>
    /// <param name="connectionString">Servers and an optional root: <c>host:port,host:port/root</c>.</param>
    /// <exception cref="FormatException">The connection string is not valid.</exception>
    public static CoordDataSource Create(string connectionString) =>
        new(new CoordClientOptions { ConnectionString = connectionString });

    /// <summary>
    /// The current client, or a new one if its session was lost. It may not be connected yet; then its calls wait. This
    /// source owns it; do not dispose it.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The source was disposed.</exception>
    public CoordClient Current
    {
        get
        {
            CoordClient? whole = _whole?.Current;
            lock (_gate)
            {
                if (whole is not null)
                {
                    // Callers get the same object for the whole life of a session.
                    return _current?.Session == whole.Session ? _current : _current = _view!(whole);
                }

                ObjectDisposedException.ThrowIf(_disposed, this);
                return _current is { State: not (SessionState.Expired or SessionState.Closed) }
                    ? _current
                    : Renew();
            }
        }
    }

    /// <summary>
    /// The current client once it is connected, which may take <see cref="CoordClientOptions.ConnectTimeout"/>.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordTimeoutException">No server accepted the client in time. The message says why.</exception>
    /// <exception cref="CoordException">The server refused a credential.</exception>
    /// <exception cref="ObjectDisposedException">The source was disposed.</exception>
    public ValueTask<CoordClient> GetAsync(CancellationToken cancellationToken = default) =>
        GetWhenAsync(static (client, token) => client.ConnectAsync(token), cancellationToken);

    /// <summary>
    /// Streams each client once it is connected, however long that takes: first the current one, then the next one
    /// whenever a session is lost. In the loop's body, stop using a client when its
    /// <see cref="CoordClient.SessionLost"/> is cancelled.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="CoordException">The server refused a credential.</exception>
    /// <exception cref="ObjectDisposedException">The source was disposed.</exception>
    public async IAsyncEnumerable<CoordClient> WatchAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        while (true)
        {
            CoordClient client = await WaitForConnectedAsync(cancellationToken).ConfigureAwait(false);
            yield return client;
            await client.WaitForStateAsync(SessionState.Expired, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Like <see cref="GetAsync"/>, however long it takes.</summary>
    internal ValueTask<CoordClient> WaitForConnectedAsync(CancellationToken cancellationToken) =>
        GetWhenAsync(static (client, token) => client.WaitForConnectedAsync(token), cancellationToken);

    /// <summary>
    /// Returns a data source for the same sessions with another root. All paths of its clients and recipes are below
    /// that root. Disposing the returned source does nothing: the sessions end with this source.
    /// </summary>
    /// <param name="path">The new root, below this source's own.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public CoordDataSource WithRoot(string path)
    {
        _ = new Chroot(path);
        return new(this, client => client.WithRoot(path));
    }

    /// <summary>
    /// A view on the same sessions for what a cluster itself needs. Its writes to a subtree pass a full tree and a low
    /// disk, if the session is an administrator's or a silo's. Otherwise they are ordinary writes.
    /// </summary>
    /// <param name="level">How much of the reserve they may use.</param>
    /// <param name="subtree">The subtree. Creating its ancestors counts too.</param>
    internal CoordDataSource UsingReserve(Jute.ReserveLevel level, string subtree = "/") =>
        new(this, client => client.UsingReserve(level, subtree));

    /// <summary>
    /// Ends the session because its way to the servers is about to close. Later sessions never connect. So a service
    /// that stops a moment later is cancelled while it waits, where a disposed source would make it fail.
    /// </summary>
    /// <inheritdoc cref="Session.LeaveAsync" path="/param"/>
    internal Task LeaveAsync(bool hasWorkEnded)
    {
        CoordClient? last;
        lock (_gate)
        {
            (_hasLeft, last) = (true, _current);
        }

        return last?.Session.LeaveAsync(hasWorkEnded) ?? Task.CompletedTask;
    }

    /// <summary>Ends the current session, if there is one.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_whole is not null)
        {
            return;
        }

        CoordClient[] clients;
        lock (_gate)
        {
            _disposed = true;
            clients = _current is null ? [.. _leaving] : [.. _leaving, _current];
        }

        await Task.WhenAll(clients.Select(static client => client.DisposeAsync().AsTask())).ConfigureAwait(false);
    }

    /// <summary>Like <see cref="DisposeAsync"/>, but blocks the thread. Use it only where you cannot await.</summary>
    public void Dispose() => Blocking.Finish(DisposeAsync(), _options.OperationTimeout);

    private async ValueTask<CoordClient> GetWhenAsync(
        Func<CoordClient, CancellationToken, Task> connect, CancellationToken cancellationToken)
    {
        while (true)
        {
            CoordClient client = Current;
            try
            {
                await connect(client, cancellationToken).ConfigureAwait(false);
                return client;
            }
            catch (SessionLostException)
            {
                // The next session takes over. Callers get any other exception: the server refused a credential, or
                // this source was disposed.
            }
        }
    }

    private CoordClient Renew()
    {
        CoordClient? last = _current;
        _hasConnected |= last is { SessionId: not 0 };
        CoordClientOptions options = _options;
        if (_hasLeft)
        {
            options = _options.Clone();
            options.ConnectTimeout = new CoordClientOptions().ConnectTimeout;
            options.GrainCallback = static (_, _) => throw new IOException(Session.Stopping);
        }

        _current = new CoordClient(options, last?.Session.Settled);
        if (last is not null)
        {
            _leaving.Add(last);
            _ = Background.RunAsync(() => RetireAsync(last));
        }

        return _current;
    }

    // Waits, because the session may still have to be closed on the server.
    private async Task RetireAsync(CoordClient last)
    {
        await last.Session.Settled.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await last.DisposeAsync().ConfigureAwait(false);
        lock (_gate)
        {
            _leaving.Remove(last);
        }
    }
}
