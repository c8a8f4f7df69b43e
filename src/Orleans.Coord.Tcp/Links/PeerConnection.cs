using System.Net.Sockets;

namespace Orleans.Coord.Tcp;

/// <summary>One established connection, dialled or accepted. It reads, sends, and notices silence.</summary>
internal sealed class PeerConnection : IFrameSink
{
    // Linux's TCP_RTO_MIN_US: the least time before a lost packet is sent again.
    private const int ResendOption = 45;

    // Longer than the 40 ms by which Linux may delay an acknowledgement.
    private const int ResendAfterUs = 50_000;

    private readonly NetworkStream _connection;
    private readonly FrameReader _reader;
    private readonly Action<byte[], bool> _received;
    private readonly int _maxSilentTicks;
    private string? _reason;
    private int _silentTicks;
    private int _unreadBytes;

    /// <param name="connection">The connection. This object closes it.</param>
    /// <param name="stream">The same connection, perhaps through TLS.</param>
    /// <param name="options">Time-outs.</param>
    /// <param name="counters">The counters to raise.</param>
    /// <param name="received">Takes envelopes; null if none may come.</param>
    public PeerConnection(
        NetworkStream connection,
        Stream stream,
        PeerTransportOptions options,
        PeerCounters counters,
        Action<byte[], bool>? received)
    {
        const int HeartbeatBufferBytes = 256;
        const int EnvelopeBufferBytes = 64 * 1024;
        _connection = connection;
        _maxSilentTicks = options.SilentTicks;
        _received = received ?? ((_, _) => { });
        _reader = received is null
            ? new FrameReader(stream, HeartbeatBufferBytes, 0, this, counters)
            : new FrameReader(stream, EnvelopeBufferBytes, options.MaxEnvelopeBytes, this, counters)
            {
                Defer = options.Defer,
            };
        Sender = new LinkSender(stream, counters, Close, ShutDown);
    }

    /// <summary>The sending side.</summary>
    public LinkSender Sender { get; }

    /// <summary>Whether anything was ever received.</summary>
    public bool WasHeard { get; private set; }

    /// <summary>
    /// Prepares a socket for a link. Linux drops packets when a flood has used up its memory for TCP, and waits 200 ms
    /// before it sends them again. All writes of the group would wait as long.
    /// </summary>
    public static void Prepare(Socket socket)
    {
        socket.NoDelay = true;
        try
        {
            if (OperatingSystem.IsLinux())
            {
                socket.SetRawSocketOption(
                    (int)SocketOptionLevel.Tcp, ResendOption, BitConverter.GetBytes(ResendAfterUs));
            }
        }
        catch (SocketException)
        {
            // Linux has this option since 6.15.
        }
    }

    /// <summary>Reads until the connection ends.</summary>
    /// <returns>Why it ended.</returns>
    /// <exception cref="InvalidDataException">The other side broke the protocol.</exception>
    public async Task<string> RunAsync()
    {
        try
        {
            await _reader.RunAsync();
            return Volatile.Read(ref _reason) ?? "closed by the other side";
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            return Volatile.Read(ref _reason)
                ?? (exception.GetBaseException() is ObjectDisposedException
                    ? "this member has closed it"
                    : exception.Message.TrimEnd('.'));
        }
        finally
        {
            Close("read to its end");
        }
    }

    /// <summary>Called once in each interval of heartbeats.</summary>
    public void Tick()
    {
        if (Interlocked.Increment(ref _silentTicks) > _maxSilentTicks && !HasMoreUnreadBytes())
        {
            Close("nothing was received for too long");
        }
        else
        {
            Sender.Tick();
        }
    }

    /// <summary>Ends the connection at once. Only the first reason counts.</summary>
    public void Close(string reason)
    {
        if (Interlocked.CompareExchange(ref _reason, reason.TrimEnd('.'), null) is null)
        {
            Sender.Kill();
            // The stream alone would close gracefully, and the kernel would keep sending what is left. A link that this
            // member has accepted may still do so, but it sends only heartbeats.
            _connection.Socket.Dispose();
            _connection.Dispose();
        }
    }

    /// <inheritdoc/>
    public void Heard()
    {
        (WasHeard, _unreadBytes) = (true, 0);
        Volatile.Write(ref _silentTicks, 0);
    }

    /// <inheritdoc/>
    public void Received(byte[] envelope, bool hasMore) => _received(envelope, hasMore);

    // The thread pool reads a dialled link. While the pool is blocked, the other side's heartbeats pile up unread.
    private bool HasMoreUnreadBytes()
    {
        int before = _unreadBytes;
        try
        {
            _unreadBytes = _connection.Socket.Available;
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            return false;
        }

        Volatile.Write(ref _silentTicks, 0);
        return _unreadBytes > before;
    }

    // The other side reads what is under way, then the end, and closes.
    private void ShutDown()
    {
        try
        {
            _connection.Socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            Close(exception.Message);
        }
    }
}
