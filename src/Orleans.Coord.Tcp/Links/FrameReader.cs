using System.Runtime.CompilerServices;

namespace Orleans.Coord.Tcp;

/// <summary>Receives what a <see cref="FrameReader"/> reads.</summary>
internal interface IFrameSink
{
    /// <summary>Called when bytes arrive, even for a part of a frame.</summary>
    void Heard();

    /// <summary>Takes an envelope. Nobody else uses its array. <c>hasMore</c>: another follows at once.</summary>
    void Received(byte[] envelope, bool hasMore);
}

/// <summary>
/// Cuts a stream into envelopes. It takes all frames of one read at a time, and copies large ones only once.
/// </summary>
internal sealed class FrameReader(
    Stream stream, int bufferBytes, int maxEnvelopeBytes, IFrameSink sink, PeerCounters counters)
{
    private const int FirstLargeBytes = 1024 * 1024;
    private const int MostReadsInARow = 16;

    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(bufferBytes);
    private int _start;
    private int _end;
    private int _readsInARow;

    /// <inheritdoc cref="PeerTransportOptions.Defer"/>
    public Action<IThreadPoolWorkItem> Defer { get; init; } = PeerTransportOptions.ToPool;

    /// <summary>Reads until the other side ends the stream.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a frame, or the frame is too large or
    /// damaged.</exception>
    public async Task RunAsync()
    {
        while (await ReadAsync(_buffer.AsMemory(_end)) is > 0 and int count)
        {
            _end += count;
            if (TakeFrames())
            {
                await TakeLargeFrameAsync();
            }
        }
    }

    // Returns whether the frame that begins at _start is too large for the buffer.
    private bool TakeFrames()
    {
        int envelopes = 0;
        bool large = false;
        while (_end - _start >= PeerFrame.HeaderBytes)
        {
            (int length, uint checksum) = PeerFrame.ReadHeader(_buffer.AsSpan(_start));
            if ((uint)length > (uint)maxEnvelopeBytes)
            {
                throw new InvalidDataException(
                    $"it sent a frame of length {length}; 0 to {maxEnvelopeBytes} are allowed");
            }

            int size = PeerFrame.HeaderBytes + length;
            if (size > _end - _start)
            {
                large = size > _buffer.Length;
                break;
            }

            ReadOnlySpan<byte> envelope = _buffer.AsSpan(_start + PeerFrame.HeaderBytes, length);
            PeerFrame.Verify(envelope, checksum);
            _start += size;
            if (length > 0)
            {
                envelopes++;
                Deliver(envelope);
            }
        }

        counters.EnvelopesReceived.Add(envelopes);
        Compact();
        return large;
    }

    private void Deliver(ReadOnlySpan<byte> envelope)
    {
        byte[] copy = GC.AllocateUninitializedArray<byte>(envelope.Length);
        envelope.CopyTo(copy);
        int rest = _end - _start - PeerFrame.HeaderBytes;
        (int next, _) = rest > 0 ? PeerFrame.ReadHeader(_buffer.AsSpan(_start)) : default;
        sink.Received(copy, hasMore: next > 0 && next <= rest);
    }

    private void Compact()
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start.._end).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }
    }

    private async Task TakeLargeFrameAsync()
    {
        (int length, uint checksum) = PeerFrame.ReadHeader(_buffer);
        // Grows with the bytes that arrive, so that a header alone takes no memory.
        byte[] envelope = GC.AllocateUninitializedArray<byte>(Math.Min(length, FirstLargeBytes));
        int filled = _end - PeerFrame.HeaderBytes;
        _buffer.AsSpan(PeerFrame.HeaderBytes.._end).CopyTo(envelope);
        _end = 0;
        while (filled < length)
        {
            if (filled == envelope.Length)
            {
                Array.Resize(ref envelope, (int)Math.Min(length, 2L * envelope.Length));
            }

            int count = await ReadAsync(envelope.AsMemory(filled));
            if (count == 0)
            {
                return;
            }

            filled += count;
        }

        PeerFrame.Verify(envelope, checksum);
        counters.EnvelopesReceived.Add();
        sink.Received(envelope, hasMore: false);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReadAsync(Memory<byte> destination)
    {
        // This thread may poll clients' sockets too. They must not wait until a member stops sending.
        if (_readsInARow == MostReadsInARow)
        {
            _readsInARow = 0;
            var pause = new Pause();
            Defer(pause);
            await pause.Task;
        }

        ValueTask<int> read = stream.ReadAsync(destination);
        _readsInARow = read.IsCompleted ? _readsInARow + 1 : 0;
        int count = await read;
        if (count > 0)
        {
            sink.Heard();
            counters.SocketReads.Add();
            counters.BytesReceived.Add(count);
        }

        return count;
    }

    private sealed class Pause : TaskCompletionSource, IThreadPoolWorkItem
    {
        public void Execute() => SetResult();
    }
}
