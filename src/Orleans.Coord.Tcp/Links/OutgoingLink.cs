using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp;

/// <summary>
/// The link that carries this member's envelopes to one other member. This member opens it, and opens it again after
/// each break. The other side sends only heartbeats on it, so each side notices when the other is gone.
/// </summary>
internal sealed class OutgoingLink(ReplicaId peer, DnsEndPoint address, PeerContext context, IPeerObserver observer)
{
    private const int FirstBufferBytes = 16 * 1024;

    private readonly Backoff _backoff = new(
        context.Options.MinReconnectDelay, context.Options.MaxReconnectDelay, Random.Shared);
    private readonly string _address = $"{address.Host}:{address.Port}";
    private readonly HostLookup _lookup = new(
        () => context.Options.Resolve(address.Host), context.Options.HandshakeTimeout);
    private CancellationTokenSource? _ending;
    private Task _running = Task.CompletedTask;
    private TaskCompletionSource _awake = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private PeerConnection? _connection;
    private string? _lastFailure;

    // Used only in the turn: its queued frames, their number, and whether the queue is known to be full.
    private JuteWriter _turn = new(FirstBufferBytes);
    private int _turnEnvelopes;
    private bool _full;

    /// <summary>The member at the other end.</summary>
    public ReplicaId Peer => peer;

    /// <summary>The address to which this link connects.</summary>
    public DnsEndPoint Address => address;

    /// <summary>Whether the member only introduced itself.</summary>
    public bool IsGuest { get; init; }

    /// <summary>When the member last introduced itself, in <see cref="Environment.TickCount64"/>.</summary>
    public long HeardAt { get; set; } = Environment.TickCount64;

    /// <summary>Whether envelopes can leave.</summary>
    public bool IsUp => Volatile.Read(ref _connection) is not null;

    /// <summary>Queues an envelope, in the turn.</summary>
    public void Send(ReadOnlySpan<byte> envelope)
    {
        PeerConnection? connection = Volatile.Read(ref _connection);
        if (connection is null || context.Handshake.StaysOut)
        {
            context.Counters.EnvelopesDropped.Add();
            return;
        }

        long queued = connection.Sender.Unsent + _turn.Length;
        if (queued > 0 && queued + PeerFrame.HeaderBytes + envelope.Length > context.Options.MaxQueueBytes)
        {
            DropForFullQueue();
            return;
        }

        _full = _full && queued > context.Options.MaxQueueBytes / 2;
        PeerFrame.Write(_turn, envelope);
        _turnEnvelopes++;
    }

    /// <summary>Sends what the turn queued, in one write.</summary>
    public void Flush()
    {
        if (_turnEnvelopes == 0)
        {
            return;
        }

        if (Volatile.Read(ref _connection) is { } connection)
        {
            context.Counters.EnvelopesSent.Add(_turnEnvelopes);
            _turn = connection.Sender.Post(_turn);
        }
        else
        {
            context.Counters.EnvelopesDropped.Add(_turnEnvelopes);
            _turn.Clear();
        }

        _turnEnvelopes = 0;
    }

    /// <summary>Connects now instead of later, because the member has shown up.</summary>
    public void Wake() => Volatile.Read(ref _awake).TrySetResult();

    /// <summary>Called once in each interval of heartbeats.</summary>
    public void Tick() => Volatile.Read(ref _connection)?.Tick();

    /// <summary>Sends nothing more, and ends the stream after what was sent.</summary>
    public void Finish() => Volatile.Read(ref _connection)?.Sender.Finish();

    /// <summary>Closes at once.</summary>
    public void Abort() => Volatile.Read(ref _connection)?.Close("this member is stopping");

    /// <summary>Keeps the link up until the transport stops or the member leaves. The task never fails.</summary>
    public Task Start(CancellationToken stopping)
    {
        _ending = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        CancellationToken ending = _ending.Token;
        return _running = Task.Run(() => RunAsync(ending), CancellationToken.None);
    }

    /// <summary>
    /// Ends the link, because the member is no longer a peer. What was sent may still arrive for a moment. Never fails.
    /// </summary>
    public async Task LeaveAsync()
    {
        await _ending!.CancelAsync();
        Finish();
        await _running.WaitAsync(context.Options.StopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Abort();
        await _running;
        _ending.Dispose();
    }

    private async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await LinkOnceAsync(stopping);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                // An error of one link must not harm the others.
                PeerLog.Fault(context.Logger, exception, $"member {peer}");
            }

            await Task.WhenAny(_awake.Task, Task.Delay(_backoff.Next(), stopping));
            Volatile.Write(ref _awake, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }
    }

    // Returns when the link broke or could not be made.
    private async Task LinkOnceAsync(CancellationToken stopping)
    {
        try
        {
            if (await TryConnectAsync(stopping) is { } connection)
            {
                await UseAsync(connection, stopping);
            }
        }
        finally
        {
            Volatile.Write(ref _connection, null);
            if (!stopping.IsCancellationRequested)
            {
                observer.Unreachable(peer);
            }
        }
    }

    private async Task UseAsync(PeerConnection connection, CancellationToken stopping)
    {
        _lastFailure = null;
        PeerLog.Linked(context.Logger, peer, _address);
        Volatile.Write(ref _connection, connection);
        if (stopping.IsCancellationRequested)
        {
            connection.Close("this member is stopping");
        }

        string reason = await RunAsync(connection);
        if (connection.WasHeard)
        {
            _backoff.Reset();
        }

        if (!stopping.IsCancellationRequested)
        {
            PeerLog.Broke(context.Logger, peer, reason);
        }
    }

    private async Task<string> RunAsync(PeerConnection connection)
    {
        try
        {
            return await connection.RunAsync();
        }
        catch (InvalidDataException exception)
        {
            context.Counters.ConnectionsMalformed.Add();
            return exception.Message;
        }
    }

    // Each address gets its own socket and time limit, because a firewall may drop all packets to the first one.
    private async Task<PeerConnection?> TryConnectAsync(CancellationToken stopping)
    {
        var reasons = new SortedSet<string>(StringComparer.Ordinal);
        foreach (IPAddress host in await TryAsync(_lookup.FindAsync(stopping)) ?? [])
        {
            if (await TryAsync(ConnectAsync(host, stopping)) is { } connection)
            {
                _lookup.Worked(host);
                return connection;
            }
        }

        // Logs each new reason, not each attempt.
        string failure = string.Join("; ", reasons);
        if (failure != _lastFailure)
        {
            _lastFailure = failure;
            PeerLog.CannotLink(context.Logger, peer, _address, failure);
        }

        return null;

        async Task<T?> TryAsync<T>(Task<T> step)
        {
            try
            {
                return await step;
            }
            catch (Exception exception) when (ReasonOf(exception, stopping) is { } reason)
            {
                reasons.Add(reason);
                return default;
            }
        }
    }

    private async Task<PeerConnection> ConnectAsync(IPAddress host, CancellationToken stopping)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        deadline.CancelAfter(context.Options.HandshakeTimeout);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            PeerConnection.Prepare(socket);
            await socket.ConnectAsync(host, address.Port, deadline.Token);
            var connection = new NetworkStream(socket, ownsSocket: true);
            Stream stream = await context.Handshake.DialAsync(connection, peer, deadline.Token);
            return new PeerConnection(connection, stream, context.Options, context.Counters, received: null);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // Null for an exception that is no ordinary failure to connect.
    private string? ReasonOf(Exception exception, CancellationToken stopping) => exception switch
    {
        OperationCanceledException when !stopping.IsCancellationRequested =>
            $"no answer within {context.Options.HandshakeTimeout.TotalSeconds} s",
        AuthenticationException => $"TLS: {exception.Message.TrimEnd('.')}",
        // A machine without IPv6 does not support such an address.
        SocketException or IOException or InvalidDataException or PeerRefusedException or NotSupportedException =>
            exception.Message.TrimEnd('.'),
        _ => null,
    };

    private void DropForFullQueue()
    {
        context.Counters.EnvelopesDropped.Add();
        if (!_full)
        {
            _full = true;
            PeerLog.QueueFull(context.Logger, context.Options.MaxQueueBytes, peer);
            observer.Unreachable(peer);
        }
    }
}
