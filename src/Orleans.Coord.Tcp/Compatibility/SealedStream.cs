using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Tcp;

/// <summary>
/// A connection whose two directions are encrypted and authenticated by AES-GCM, each under a key that no other
/// connection uses. A record is the length of its text (4 bytes, big-endian), the text, and a tag (16 bytes). A
/// record's number is its nonce, so nobody can change, repeat, omit or move a record. One reader and one writer at a
/// time.
/// </summary>
internal sealed class SealedStream(Stream inner, byte[] readKey, byte[] writeKey) : AsyncStream
{
    /// <summary>The most text in one record.</summary>
    public const int MaxTextBytes = 64 * 1024;

    /// <summary>Bytes of a record besides its text.</summary>
    public const int OverheadBytes = HeaderBytes + RecordCipher.TagBytes;

    private const int HeaderBytes = sizeof(int);
    private const int FirstBufferBytes = 2 * 1024;
    private const int RecordsPerWrite = 4;

    private readonly RecordCipher _reading = new(readKey);
    private readonly RecordCipher _writing = new(writeKey);
    private byte[] _in = new byte[FirstBufferBytes];
    private byte[] _out = new byte[FirstBufferBytes];

    // Bytes that were read but not opened yet: from _start to _end. Text that was opened but not taken yet: _text.
    private int _start;
    private int _end;
    private Memory<byte> _text;

    /// <summary>Once this returns true, the next record in either direction ends the connection.</summary>
    public Func<bool> IsRetired { get; set; } = static () => false;

    /// <summary>Reads what the other side wrote.</summary>
    /// <exception cref="InvalidDataException">The other side did not seal these bytes.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (_text.IsEmpty && !TryOpen())
        {
            int count = await inner.ReadAsync(_in.AsMemory(_end), cancellationToken);
            if (count == 0)
            {
                return 0;
            }

            _end += count;
        }

        // Takes all records that have arrived, so that their messages share one turn of the replica.
        int taken = 0;
        do
        {
            int count = Math.Min(buffer.Length - taken, _text.Length);
            _text[..count].CopyTo(buffer[taken..]);
            _text = _text[count..];
            taken += count;
        }
        while (taken < buffer.Length && TryOpen());

        return taken;
    }

    /// <summary>Seals the bytes and writes them. The caller may change them once the task has completed.</summary>
    public override ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        buffer.Length <= MaxTextBytes * RecordsPerWrite
            ? inner.WriteAsync(Seal(buffer.Span), cancellationToken)
            : WriteLargeAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override void Flush() => inner.Flush();

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask WriteLargeAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
    {
        while (!buffer.IsEmpty)
        {
            int size = Math.Min(buffer.Length, MaxTextBytes * RecordsPerWrite);
            await inner.WriteAsync(Seal(buffer.Span[..size]), cancellationToken);
            buffer = buffer[size..];
        }
    }

    private ReadOnlyMemory<byte> Seal(ReadOnlySpan<byte> text)
    {
        ThrowIfRetired();
        int records = (text.Length + MaxTextBytes - 1) / MaxTextBytes;
        int size = text.Length + (records * OverheadBytes);
        if (_out.Length < size)
        {
            int most = RecordsPerWrite * (MaxTextBytes + OverheadBytes);
            _out = new byte[Math.Max(size, Math.Min(_out.Length * 2, most))];
        }

        for (int at = 0; !text.IsEmpty;)
        {
            int length = Math.Min(text.Length, MaxTextBytes);
            Span<byte> record = _out.AsSpan(at, length + OverheadBytes);
            BinaryPrimitives.WriteInt32BigEndian(record, length);
            _writing.Seal(record[..HeaderBytes], text[..length], record[HeaderBytes..]);
            text = text[length..];
            at += record.Length;
        }

        return _out.AsMemory(0, size);
    }

    // False if the record is not complete yet and there is room to read more.
    private bool TryOpen()
    {
        int there = _end - _start;
        int length = there < HeaderBytes ? 0 : BinaryPrimitives.ReadInt32BigEndian(_in.AsSpan(_start));
        if (there >= HeaderBytes && length is <= 0 or > MaxTextBytes)
        {
            throw NotSealed();
        }

        int size = length + OverheadBytes;
        if (there < size)
        {
            MakeRoom(size);
            return false;
        }

        ThrowIfRetired();
        Span<byte> record = _in.AsSpan(_start, size);
        if (!_reading.TryOpen(record[..HeaderBytes], record[HeaderBytes..]))
        {
            throw NotSealed();
        }

        _text = _in.AsMemory(_start + HeaderBytes, length);
        _start += size;
        return true;
    }

    // Grows only as far as the other side has filled it: a header alone takes no memory.
    private void MakeRoom(int size)
    {
        int there = _end - _start;
        bool full = _end == _in.Length;
        if (_start > 0 && (full || there == 0))
        {
            _in.AsSpan(_start.._end).CopyTo(_in);
        }
        else if (full)
        {
            Array.Resize(ref _in, Math.Min(_in.Length * 2, MaxTextBytes + OverheadBytes));
            return;
        }
        else
        {
            return;
        }

        _start = 0;
        _end = there;
        Invariant.Check(size <= MaxTextBytes + OverheadBytes);
    }

    private void ThrowIfRetired()
    {
        if (IsRetired())
        {
            throw new IOException("all members know TLS, so the link is made anew with it");
        }
    }

    private static InvalidDataException NotSealed() =>
        new("what it sent was not sealed with the ensemble's key");
}
