using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Threading.RateLimiting;

namespace Orleans.Coord.Gateway;

/// <summary>
/// What TLS runs on. It caps what a client's TLS may cost. A handshake computes between two reads, and needs a turn for
/// that. It holds none while it waits for the client, so a silent client holds up nobody.
/// </summary>
/// <param name="input">What the client sends.</param>
/// <param name="output">Takes what is written.</param>
/// <param name="turns">From <see cref="NewTurns"/>; shared by the connections of a port.</param>
internal sealed class TransportStream(Stream input, Stream output, RateLimiter turns) : AsyncStream
{
    // TLS reads key updates in a loop without returning. Other sockets of this thread must not wait for that.
    private const int BytesInARow = 16 * 1024;

    // OpenSSL keeps its answers to key updates in memory until the next write. So between two writes, what a client
    // sends must mostly be data: each byte of data pays for this many bytes on the wire.
    private const int WireBytesPerDataByte = 8;

    private readonly Lock _lock = new();

    private bool _shakesHands = true;
    private int _handshakeBytes;
    private RateLimitLease? _turn;

    // The bytes that were read since the last wait.
    private int _bytes;
    private int _owedBytes;
    private volatile bool _hasWritten;
    private bool _decrypts;
    private Action? _deferred;

    /// <summary>
    /// Lets so many handshakes compute at once. The newest waiter goes first. After a failover, more clients may come
    /// than can be served before they give up. In the order of arrival, a port would begin all and finish none.
    /// </summary>
    public static ConcurrencyLimiter NewTurns(int count) => new(new()
    {
        PermitLimit = count,
        // The limit on connections and the handshake's time-out bound the queue.
        QueueLimit = int.MaxValue,
        QueueProcessingOrder = QueueProcessingOrder.NewestFirst,
    });

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _shakesHands ? ReadInTurnAsync(buffer, cancellationToken) : ReadRecordsAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _hasWritten = true;
        // TLS checks the client's certificates after its last write. So only a wait ends the turn.
        ValueTask sent = output.WriteAsync(buffer, cancellationToken);
        if (!sent.IsCompleted)
        {
            EndTurn();
        }

        return sent;
    }

    /// <summary>The handshake is over, or has failed.</summary>
    public void EndHandshake()
    {
        _shakesHands = false;
        EndTurn();
    }

    /// <summary>Puts TLS on top of this stream.</summary>
    public SslStream Secure() => new Secured(this);

    /// <summary>TLS may decrypt from now on, until it reads again or <see cref="EndDecrypting"/> is called.</summary>
    public void BeginDecrypting()
    {
        lock (_lock)
        {
            _decrypts = true;
        }
    }

    /// <summary>TLS does not decrypt for now.</summary>
    public void EndDecrypting()
    {
        lock (_lock)
        {
            (Action? deferred, _deferred, _decrypts) = (_deferred, null, false);
            deferred?.Invoke();
        }
    }

    /// <summary>Runs an action as soon as TLS does not decrypt, and keeps it from decrypting meanwhile.</summary>
    public void BetweenReads(Action action)
    {
        lock (_lock)
        {
            _deferred = action;
            if (!_decrypts)
            {
                EndDecrypting();
            }
        }
    }

    private void EndTurn() => Interlocked.Exchange(ref _turn, null)?.Dispose();

    private async ValueTask<int> ReadInTurnAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        EndTurn();
        int count = await input.ReadAsync(buffer, cancellationToken);
        if ((_handshakeBytes += count) > CoordLimits.MaxTlsHandshakeBytes)
        {
            throw new IOException(
                $"its handshake is too long, over {CoordLimits.MaxTlsHandshakeBytes} bytes. Give it fewer "
                + "certificates");
        }

        // TLS waits for bytes with an empty read, and computes nothing after it.
        if (count > 0)
        {
            // The present thread may be the one that polls all sockets.
            await Task.Yield();
            _turn = await turns.AcquireAsync(1, cancellationToken);
        }

        return count;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReadRecordsAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        EndDecrypting();
        if (_bytes >= BytesInARow)
        {
            _bytes = 0;
            await Task.Yield();
        }

        if (_hasWritten)
        {
            (_hasWritten, _owedBytes) = (false, 0);
        }
        else if (_owedBytes > CoordLimits.MaxTlsBytesWithoutData)
        {
            throw new IOException("it sends too many TLS records without data");
        }

        ValueTask<int> read = input.ReadAsync(buffer, cancellationToken);
        _bytes = read.IsCompleted ? _bytes : 0;
        int count = await read;
        _owedBytes += count;
        _bytes += count;
        BeginDecrypting();
        return count;
    }

    private sealed class Secured(TransportStream transport) : SslStream(transport, leaveInnerStreamOpen: true)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            buffer.IsEmpty ? base.ReadAsync(buffer, cancellationToken) : ReadDataAsync(buffer, cancellationToken);

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        private async ValueTask<int> ReadDataAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            int count = await base.ReadAsync(buffer, cancellationToken);
            var beneath = (TransportStream)InnerStream;
            beneath._owedBytes = Math.Max(0, beneath._owedBytes - (count * WireBytesPerDataByte));
            return count;
        }
    }
}
