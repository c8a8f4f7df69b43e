using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Gateway;

/// <summary>What TLS runs on.</summary>
/// <param name="input">What the client sends.</param>
/// <param name="output">Takes what is written.</param>
/// <param name="turns">See <see cref="HandshakePace"/>.</param>
/// <param name="client">The client's address.</param>
internal sealed class TransportStream(Stream input, Stream output, HandshakeTurns turns, EndPoint? client = null)
    : AsyncStream
{
    // TLS reads key updates in a loop without returning. Other sockets of this thread must not wait for that.
    private const int BytesInARow = 16 * 1024;

    // OpenSSL keeps its answers to key updates until the next write. So records must carry data, on average.
    private const int LeastRecordBytes = 8;
    private const int MaxOwedBytes = CoordLimits.MaxEmptyTlsRecords * LeastRecordBytes;

    private readonly Lock _lock = new();
    private readonly TlsRecords _records = new();

    // Null after the handshake.
    private HandshakePace? _pace = new(turns, client);

    // The bytes that were read since the last wait.
    private int _bytes;
    private int _owedBytes;
    private volatile bool _hasWritten;
    private bool _decrypts;
    private Action? _deferred;

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _pace is { } pace
            ? ReadInTurnAsync(pace, buffer, cancellationToken)
            : ReadRecordsAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _hasWritten = true;
        // TLS checks the client's certificates after its last write. So only a wait ends the turn.
        ValueTask sent = output.WriteAsync(buffer, cancellationToken);
        if (!sent.IsCompleted)
        {
            _pace?.EndTurn();
        }

        return sent;
    }

    /// <summary>The handshake is over. From now on there is no limit.</summary>
    public void EndHandshake()
    {
        _records.EndHandshake();
        _pace?.End();
        _pace = null;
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

    private async ValueTask<int> ReadInTurnAsync(
        HandshakePace pace, Memory<byte> buffer, CancellationToken cancellationToken)
    {
        pace.EndTurn();
        int count = await input.ReadAsync(buffer, cancellationToken);
        pace.Count(count);
        _records.Follow(buffer.Span[..count]);
        // TLS waits for bytes with an empty read, and computes nothing after it.
        if (!buffer.IsEmpty)
        {
            await pace.BeginTurnAsync(offered: 0, cancellationToken);
            // The answer to a hello costs a signature, and other clients may wait for this turn.
            if (!_hasWritten && output is NetworkStream { Socket: var socket } && KernelQueue.HasHungUp(socket))
            {
                throw new IOException("it closed the connection before its hello was answered");
            }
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
        else if (_owedBytes > MaxOwedBytes)
        {
            throw new IOException("it sends too many TLS records without data");
        }

        ValueTask<int> read = input.ReadAsync(buffer, cancellationToken);
        _bytes = read.IsCompleted ? _bytes : 0;
        int count = await read;
        _owedBytes += LeastRecordBytes * _records.Follow(buffer.Span[..count]);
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
            beneath._owedBytes = Math.Max(0, beneath._owedBytes - count);
            return count;
        }
    }
}
