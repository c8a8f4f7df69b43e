using System.Buffers.Binary;
using System.IO.Hashing;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// Reads jute records from a stream, and keeps the checksum of what was read. A false length costs no more memory than
/// the stream has bytes.
/// </summary>
internal sealed class JuteInput(Stream stream)
{
    // No sane server writes a larger record.
    private const int MaxBytes = 256 << 20;
    private const int FirstBytes = 1 << 20;

    private readonly byte[] _buffer = new byte[1 << 16];
    private readonly Adler32 _sum = new();
    private long _before;
    private int _position;
    private int _end;

    /// <summary>Bytes read so far.</summary>
    public long Position => _before + _position;

    /// <summary>The checksum of the bytes read so far; a copy, which may be continued.</summary>
    public Adler32 Checksum
    {
        get
        {
            Adler32 sum = _sum.Clone();
            sum.Append(_buffer.AsSpan(0, _position));
            return sum;
        }
    }

    /// <summary>Whether there is nothing more.</summary>
    public bool IsAtEnd => _position == _end && !Fill();

    /// <summary>Reads a byte.</summary>
    /// <exception cref="EndOfStreamException">There is none.</exception>
    public byte ReadByte() => Take(1)[0];

    /// <summary>Reads four bytes.</summary>
    /// <exception cref="EndOfStreamException">There are fewer.</exception>
    public int ReadInt() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    /// <summary>Reads eight bytes.</summary>
    /// <exception cref="EndOfStreamException">There are fewer.</exception>
    public long ReadLong() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)));

    /// <summary>Reads a length, and then that number of bytes; null for −1.</summary>
    /// <exception cref="EndOfStreamException">There are fewer.</exception>
    /// <exception cref="InvalidDataException">The length is impossible.</exception>
    public byte[]? ReadBuffer()
    {
        long at = Position;
        int length = ReadInt();
        if (length is < -1 or > MaxBytes)
        {
            throw new InvalidDataException($"the length {length} at byte {at} is impossible");
        }

        if (length == -1)
        {
            return null;
        }

        byte[] bytes = new byte[Math.Min(length, FirstBytes)];
        for (int done = 0; ;)
        {
            done += Read(bytes.AsSpan(done));
            if (done == length)
            {
                return bytes;
            }

            // The stream has shown that it has this many bytes.
            Array.Resize(ref bytes, (int)Math.Min(length, bytes.Length * 2L));
        }
    }

    // Either everything fits, or the stream has ended too early.
    private int Read(Span<byte> target)
    {
        int wanted = target.Length;
        while (!target.IsEmpty)
        {
            if (IsAtEnd)
            {
                throw new EndOfStreamException("the file is truncated");
            }

            int part = Math.Min(target.Length, _end - _position);
            _buffer.AsSpan(_position, part).CopyTo(target);
            target = target[part..];
            _position += part;
        }

        return wanted;
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        while (_end - _position < count)
        {
            if (!Fill())
            {
                throw new EndOfStreamException("the file is truncated");
            }
        }

        ReadOnlySpan<byte> bytes = _buffer.AsSpan(_position, count);
        _position += count;
        return bytes;
    }

    private bool Fill()
    {
        _sum.Append(_buffer.AsSpan(0, _position));
        _before += _position;
        _buffer.AsSpan(_position, _end - _position).CopyTo(_buffer);
        _end -= _position;
        _position = 0;
        int read = stream.Read(_buffer, _end, _buffer.Length - _end);
        _end += read;
        return read > 0;
    }
}
