using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp;

/// <summary>
/// Links the members of an ensemble over TCP. Each member dials every other one to send its own envelopes. So two
/// members have two connections between them; each carries envelopes one way and heartbeats both ways. The members may
/// change at any time.
/// </summary>
public sealed partial class TcpPeerTransport : IPeerTransport, IAsyncDisposable
{
    private static readonly TimeSpan _acceptRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly PeerContext _context;
    private readonly CancellationTokenSource _stopping = new();
    private readonly OutgoingLink?[] _linkOf = new OutgoingLink?[byte.MaxValue + 1];
    private readonly bool[] _isReported = new bool[byte.MaxValue + 1];
    private volatile OutgoingLink[] _outgoing = [];
    private IPeerObserver? _observer;
    private IncomingLinks? _incoming;
    private Socket? _listener;
    private IPEndPoint? _endPoint;
    private Task _accepting = Task.CompletedTask;
    private Task _ticking = Task.CompletedTask;

    /// <summary>Creates a transport that neither listens nor dials yet, and drops what is sent.</summary>
    /// <param name="options">Its settings.</param>
    /// <param name="registry">Remembers what the members have shown about their data.</param>
    /// <param name="loggers">Makes the logger <c>Orleans.Coord.Tcp</c>.</param>
    /// <exception cref="ArgumentException">A setting makes no sense; the message is for the operator.</exception>
    public TcpPeerTransport(PeerTransportOptions options, IPeerRegistry registry, ILoggerFactory loggers)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _wanted = options.Peers;
        if (options.Tls is { } tls)
        {
            tls.Logger = loggers.CreateLogger("Orleans.Coord.Tcp");
        }

        _context = new PeerContext(
            options,
            new Handshake(options, registry, AdmissionOf) { LinkedAs = id => _incoming?.LinkedAs(id) },
            new PeerCounters(),
            loggers.CreateLogger("Orleans.Coord.Tcp"));
    }

    /// <summary>Where the other members connect. It has the real port once the transport has started.</summary>
    public IPEndPoint EndPoint => _endPoint ?? _context.Options.Listen;

    /// <summary>What the transport has counted since it was made.</summary>
    internal PeerCounters Counters => _context.Counters;

    internal int Connections => _incoming?.Connections ?? 0;

    /// <summary>Whether envelopes for a member can be sent right now.</summary>
    public bool IsLinkedTo(ReplicaId peer) => Volatile.Read(ref _linkOf[peer.Value]) is { IsUp: true };

    /// <summary>Binds the port, connects to the other members, and passes on what they send.</summary>
    /// <exception cref="BindException">The port is not available; the message tells the operator why.</exception>
    public void Start(IPeerObserver observer)
    {
        Invariant.Check(_listener is null && !_stopping.IsCancellationRequested);
        try
        {
            _listener = FreePorts.Listen(_context.Options.Listen);
        }
        catch (SocketException exception)
        {
            throw new BindException("the other members", _context.Options.Listen, exception);
        }

        _endPoint = (IPEndPoint)_listener.LocalEndPoint!;
        _context.Handshake.Port = (ushort)_endPoint.Port;
        PeerLog.Listening(_context.Logger, _context.Options.Self, _context.Options.Cluster, _endPoint);
        _incoming = new IncomingLinks(_context, observer, HeardOf);
        lock (_changing)
        {
            _observer = observer;
            Link(_wanted);
        }

        _accepting = Task.Run(() => AcceptAsync(_listener, _incoming), CancellationToken.None);
        _ticking = Task.Factory.StartNew(
            () => Tick(_incoming), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <inheritdoc/>
    public void Send(ReplicaId to, ReadOnlySpan<byte> envelope)
    {
        Invariant.Check(envelope.Length > 0);
        if (envelope.Length > _context.Options.MaxEnvelopeBytes)
        {
            _context.Counters.EnvelopesDropped.Add();
            PeerLog.TooLarge(_context.Logger, envelope.Length, to, _context.Options.MaxEnvelopeBytes);
            _observer?.Unreachable(to);
        }
        else if (Volatile.Read(ref _linkOf[to.Value]) is { } link)
        {
            link.Send(envelope);
        }
        else
        {
            DropUnlinked(to);
        }
    }

    /// <inheritdoc/>
    public void Blame(ReplicaId peer, string reason) => _incoming?.Blame(peer, reason);

    /// <inheritdoc/>
    public void Dropped(ReplicaId peer, string reason)
    {
        _context.Counters.EnvelopesDropped.Add();
        PeerLog.NoRoom(_context.Logger, peer, reason);
    }

    /// <inheritdoc/>
    public void Flush()
    {
        foreach (OutgoingLink link in _outgoing)
        {
            link.Flush();
        }
    }

    /// <summary>
    /// Closes all links after sending what was flushed, and signals nothing more. May be called again.
    /// </summary>
    public async Task StopAsync()
    {
        if (_listener is null || _stopping.IsCancellationRequested)
        {
            return;
        }

        await _stopping.CancelAsync();
        _listener.Dispose();
        await _accepting;
        await _ticking;
        Task[] running;
        lock (_changing)
        {
            running = [.. _running];
        }

        foreach (OutgoingLink link in _outgoing)
        {
            link.Finish();
        }

        await Task.WhenAll(running).WaitAsync(_context.Options.StopTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (OutgoingLink link in _outgoing)
        {
            link.Abort();
        }

        await Task.WhenAll(running);
        await _incoming!.StopAsync();
        PeerLog.Stopped(_context.Logger, EndPoint);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stopping.Dispose();
    }

    private void DropUnlinked(ReplicaId to)
    {
        _context.Counters.EnvelopesDropped.Add();
        if (_listener is not null && !_isReported[to.Value])
        {
            _isReported[to.Value] = true;
            PeerLog.NoAddress(_context.Logger, to);
        }
    }

    private async Task AcceptAsync(Socket listener, IncomingLinks incoming)
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                incoming.Accept(await listener.AcceptAsync(_stopping.Token), _stopping.Token);
                // A flood of connections must not keep the thread that polls other sockets.
                await Task.Yield();
            }
            catch (Exception) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                // An error of one connection must not end the loop.
                // Most likely this process has no file descriptors left. That passes when others are closed.
                PeerLog.AcceptFailed(_context.Logger, exception, EndPoint);
                await Task.Delay(_acceptRetryDelay);
            }
        }
    }

    private ReplicaId ReportAccuser(ReplicaId before)
    {
        ReplicaId accuser = _context.Handshake.Accuser;
        if (accuser != before && accuser != ReplicaId.None)
        {
            PeerLog.StaysOut(_context.Logger, accuser);
            _observer!.TakenForOldCopy(accuser);
        }

        return accuser;
    }

    // One thread serves all links, so that they stay up while the application blocks the thread pool. A tick that comes
    // late, because this process was paused, counts once.
    private void Tick(IncomingLinks incoming)
    {
        long second = Environment.TickCount64;
        ReplicaId accuser = ReportAccuser(before: ReplicaId.None);
        while (!_stopping.Token.WaitHandle.WaitOne(Beat.Until(_context.Options.HeartbeatInterval)))
        {
            foreach (OutgoingLink link in _outgoing)
            {
                link.Tick();
            }

            incoming.Tick();
            accuser = ReportAccuser(accuser);
            if (Environment.TickCount64 - second >= 1000)
            {
                second = Environment.TickCount64;
                _context.Options.Tls?.Look();
                DropGuests();
            }
        }
    }
}
