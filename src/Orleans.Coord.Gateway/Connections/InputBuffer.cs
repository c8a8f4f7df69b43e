using System.Buffers;
using System.Buffers.Binary;

namespace Orleans.Coord.Gateway;

/// <summary>
/// What a connection has received and not posted yet. A few bytes of its own take a usual request. It borrows more only
/// while more has arrived, so neither an idle client nor an announced length takes memory.
/// </summary>
internal sealed class InputBuffer
{
    /// <summary>The most that one read takes. The rest waits in the kernel.</summary>
    public const int MaxReadBytes = 64 * 1024;

    private readonly byte[] _own;
    private byte[] _buffer;
    private int _start;
    private int _end;

    /// <param name="ownBytes">What it keeps while it is empty.</param>
    public InputBuffer(int ownBytes) => _buffer = _own = new byte[ownBytes];

    /// <summary>The bytes; valid until the next change.</summary>
    public ReadOnlySpan<byte> Bytes => _buffer.AsSpan(_start, Length);

    /// <summary>The number of bytes.</summary>
    public int Length => _end - _start;

    /// <summary>Whether <see cref="Room"/> has to copy them.</summary>
    public bool IsFull => _end == _buffer.Length;

    /// <summary>Whether large buffers avoid .NET's pool. That pool is faster, but keeps many megabytes.</summary>
    public bool SavesMemory { get; init; }

    /// <summary>The pool for buffers of a size.</summary>
    public ArrayPool<byte> PoolOf(int bytes) =>
        SavesMemory && bytes > LargeBuffers.LeastBytes ? LargeBuffers.Shared : ArrayPool<byte>.Shared;

    /// <summary>Where to put the next bytes. <see cref="Add"/> must hear how many have come.</summary>
    /// <param name="least">How many must fit; at most <see cref="MaxReadBytes"/>.</param>
    public Memory<byte> Room(int least = 1)
    {
        if (_buffer.Length - _end < least)
        {
            // The buffer doubles as a large request arrives, but not beyond the request's end.
            long frame = Length < MaxReadBytes ? 0 : sizeof(int) + (long)BinaryPrimitives.ReadInt32BigEndian(Bytes);
            Return(MoveTo((int)Math.Max(Length + least, Math.Min(frame, 2L * Length))));
        }

        return _buffer.AsMemory(_end, Math.Min(_buffer.Length - _end, MaxReadBytes));
    }

    /// <summary>So many bytes were put into the room.</summary>
    public void Add(int count) => _end += count;

    /// <summary>Drops the first bytes.</summary>
    public void Skip(int count) => _start += count;

    /// <summary>Takes the first bytes out. A large request keeps its buffer, so nobody waits for a copy.</summary>
    /// <returns>An array of <see cref="PoolOf"/> that begins with them.</returns>
    public byte[] Take(int count)
    {
        if (_start == 0 && count > MaxReadBytes)
        {
            Skip(count);
            return MoveTo(Length + 1);
        }

        byte[] copy = PoolOf(count).Rent(count);
        Bytes[..count].CopyTo(copy);
        Skip(count);
        return copy;
    }

    /// <summary>Gives back a buffer that is more than half empty. The connection calls this before it waits.</summary>
    public void Shrink()
    {
        if (Length < _buffer.Length / 2)
        {
            Return(MoveTo(Length + 1));
        }
    }

    // Returns the buffer that had the bytes before. The pool rounds a small capacity up to a power of two.
    private byte[] MoveTo(int capacity)
    {
        byte[] before = _buffer;
        byte[] next = capacity <= _own.Length ? _own : PoolOf(capacity).Rent(capacity);
        Bytes.CopyTo(next);
        (_buffer, _start, _end) = (next, 0, Length);
        return before;
    }

    private void Return(byte[] buffer)
    {
        if (buffer != _own)
        {
            PoolOf(buffer.Length).Return(buffer);
        }
    }
}
