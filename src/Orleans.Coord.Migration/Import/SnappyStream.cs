using System.Buffers.Binary;
using Snappier;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// Reads the output of snappy-java's <c>SnappyOutputStream</c>: a header, then compressed blocks, each after its
/// length. A stream that was appended to has another header in the middle.
/// </summary>
internal sealed class SnappyStream(Stream stream) : SequentialStream
{
    private const int HeaderBytes = 16;
    private const int Compatible = 1;

    // The library makes blocks of 32 KiB. The format allows up to 512 MiB, but snapshots do not have such blocks.
    private const int MaxBlockBytes = 64 << 20;

    // This distinguishes a header in the middle from a length: as a length it would be negative.
    private static readonly byte[] Magic = [0x82, .. "SNAPPY\0"u8];
    private static readonly int MagicAsLength = BinaryPrimitives.ReadInt32BigEndian(Magic);

    private byte[] _block = [];
    private int _position;
    private int _blockEnd;
    private bool _hasBegun;

    public override bool CanWrite => false;

    public override int Read(byte[] buffer, int offset, int count)
    {
        while (_position == _blockEnd)
        {
            if (!ReadBlock())
            {
                return 0;
            }
        }

        int part = Math.Min(count, _blockEnd - _position);
        _block.AsSpan(_position, part).CopyTo(buffer.AsSpan(offset, part));
        _position += part;
        return part;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            stream.Dispose();
        }

        base.Dispose(disposing);
    }

    private bool ReadBlock()
    {
        byte[] prefix = new byte[sizeof(int)];
        int read = stream.ReadAtLeast(prefix, prefix.Length, throwOnEndOfStream: false);
        if (read == 0 && _hasBegun)
        {
            return false;
        }

        int length = read == prefix.Length ? BinaryPrimitives.ReadInt32BigEndian(prefix) : 0;
        if (length == MagicAsLength)
        {
            ReadHeader();
            return true;
        }

        if (!_hasBegun)
        {
            throw new InvalidDataException("it does not begin like a stream of snappy-java");
        }

        if (read < prefix.Length)
        {
            throw new EndOfStreamException("the file is truncated");
        }

        if (length is <= 0 or > MaxBlockBytes)
        {
            throw new InvalidDataException($"the length {length} of a compressed block is impossible");
        }

        Decompress(length);
        return true;
    }

    private void ReadHeader()
    {
        Span<byte> rest = stackalloc byte[HeaderBytes - sizeof(int)];
        stream.ReadExactly(rest);
        int compatible = BinaryPrimitives.ReadInt32BigEndian(rest[^sizeof(int)..]);
        if (!rest.StartsWith(Magic.AsSpan(sizeof(int))) || compatible > Compatible)
        {
            throw new InvalidDataException("it does not begin like a stream of snappy-java, version 1");
        }

        _hasBegun = true;
    }

    private void Decompress(int length)
    {
        var compressed = new MemoryStream();
        byte[] part = new byte[Math.Min(length, 1 << 16)];
        for (int left = length; left > 0;)
        {
            int read = stream.Read(part, 0, Math.Min(left, part.Length));
            if (read == 0)
            {
                throw new EndOfStreamException("the file is truncated");
            }

            compressed.Write(part, 0, read);
            left -= read;
        }

        ReadOnlySpan<byte> bytes = compressed.GetBuffer().AsSpan(0, length);
        int size = Snappy.GetUncompressedLength(bytes);
        // A copy of 64 bytes takes two, so a block that claims more than that is not valid.
        if (size < 0 || size > MaxBlockBytes || size > 64L * length)
        {
            throw new InvalidDataException($"the size {size} of a compressed block is impossible");
        }

        if (_block.Length < size)
        {
            _block = new byte[size];
        }

        _position = 0;
        _blockEnd = Snappy.Decompress(bytes, _block);
    }
}
