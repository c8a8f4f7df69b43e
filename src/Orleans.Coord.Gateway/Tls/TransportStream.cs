using System.Net.Sockets;

namespace Orleans.Coord.Gateway;

/// <summary>What TLS runs on.</summary>
/// <param name="input">What the client sends.</param>
/// <param name="socket">Takes what is written.</param>
/// <param name="turns">
/// Limits how many handshakes compute at the same time. TLS does so between a read and the next read or write. Null
/// for no limit.
/// </param>
internal sealed class TransportStream(Stream input, Socket socket, SemaphoreSlim? turns) : Stream
{
    private SemaphoreSlim? _turns = turns;
    private bool _hasTurn;

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _turns is { } limit ? ReadInTurnAsync(limit, buffer, cancellationToken)
        : input.ReadAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <inheritdoc/>
    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        EndTurn();
        while (!buffer.IsEmpty)
        {
            buffer = buffer[await socket.SendAsync(buffer, SocketFlags.None, cancellationToken)..];
        }
    }

    /// <inheritdoc/>
    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public override void Flush()
    {
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    /// <summary>The handshake is over. From now on there is no limit.</summary>
    public void EndHandshake()
    {
        EndTurn();
        _turns = null;
    }

    // Waits for the client without a turn. So a client that says nothing more holds up nobody.
    private async ValueTask<int> ReadInTurnAsync(
        SemaphoreSlim limit, Memory<byte> buffer, CancellationToken cancellationToken)
    {
        EndTurn();
        int count = await input.ReadAsync(buffer, cancellationToken);
        await limit.WaitAsync(cancellationToken);
        _hasTurn = true;
        return count;
    }

    private void EndTurn()
    {
        if (_hasTurn)
        {
            _hasTurn = false;
            _turns!.Release();
        }
    }
}
