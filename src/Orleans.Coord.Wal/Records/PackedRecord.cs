using System.Buffers.Binary;
using System.IO.Compression;

namespace Orleans.Coord.Wal;

/// <summary>
/// The frame of all records of the second format: the format's mark, the writer's epoch, the content's length, the
/// compressed content, and a checksum. The log pads each batch to a sector, so it shrinks to a tenth.
/// </summary>
internal static class PackedRecord
{
    private const int EpochAt = 8;
    private const int LengthAt = EpochAt + sizeof(long);
    private const int ContentAt = LengthAt + sizeof(int);
    private const int MostBytes = 64 << 20;

    // Each commit waits for this. Quality 5 takes three times as long, and saves a sixth of the bytes at most.
    private const int Quality = 2;
    private const int WindowBits = 16;

    // A head of the first format begins with the same letters and a 1. So an older release knows this for a newer one.
    private static ReadOnlySpan<byte> Mark => "ORDH\u0002\0\0\0"u8;

    public static byte[] Pack(long epoch, ReadOnlySpan<byte> content)
    {
        Span<byte> record = new byte[ContentAt + BrotliEncoder.GetMaxCompressedLength(content.Length) + sizeof(uint)];
        Mark.CopyTo(record);
        BinaryPrimitives.WriteInt64LittleEndian(record[EpochAt..], epoch);
        BinaryPrimitives.WriteInt32LittleEndian(record[LengthAt..], content.Length);
        Invariant.Check(BrotliEncoder.TryCompress(content, record[ContentAt..], out int packed, Quality, WindowBits));
        int end = ContentAt + packed;
        BinaryPrimitives.WriteUInt32LittleEndian(record[end..], Crc32C.Compute(0, record[..end]));
        return record[..(end + sizeof(uint))].ToArray();
    }

    /// <summary>The epoch of a record's writer, and its content; null if it is damaged or of another format.</summary>
    public static (long Epoch, byte[] Content)? Unpack(ReadOnlySpan<byte> record)
    {
        int end = record.Length - sizeof(uint);
        if (end < ContentAt || !record.StartsWith(Mark)
            || BinaryPrimitives.ReadUInt32LittleEndian(record[end..]) != Crc32C.Compute(0, record[..end])
            || BinaryPrimitives.ReadInt32LittleEndian(record[LengthAt..]) is not (>= 0 and <= MostBytes and int length))
        {
            return null;
        }

        byte[] content = new byte[length];
        return BrotliDecoder.TryDecompress(record[ContentAt..end], content, out int read) && read == length
            ? (BinaryPrimitives.ReadInt64LittleEndian(record[EpochAt..]), content)
            : null;
    }
}
