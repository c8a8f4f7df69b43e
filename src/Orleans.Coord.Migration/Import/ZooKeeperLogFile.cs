using System.Buffers.Binary;
using System.IO.Hashing;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// The records of one transaction log of ZooKeeper. A log may end at the end of its file, with zeros from its
/// allocation, or with an unfinished record. The server stopped while it wrote that record, so it never acknowledged
/// it. A damaged record, or one with whole records after it, is not such an end.
/// </summary>
internal sealed class ZooKeeperLogFile : IDisposable
{
    private const int Magic = 0x5A4B4C47; // ZKLG
    private const int Version = 2;
    private const int HeaderBytes = 16;
    private const int PrefixBytes = 12;
    private const int MinRecordBytes = 32;
    private const int MaxRecordBytes = 256 << 20;
    private const int WindowBytes = 1 << 20;
    private const byte EndOfRecord = (byte)'B';

    private readonly FileStream _file;
    private readonly BufferedStream _input;

    private ZooKeeperLogFile(FileStream file)
    {
        _file = file;
        _input = new BufferedStream(file, 1 << 18);
        Length = file.Length;
    }

    /// <summary>Bytes read so far.</summary>
    public long Position { get; private set; }

    /// <summary>Bytes of the file when it was opened.</summary>
    public long Length { get; }

    /// <summary>Bytes of an unfinished record at the end. Known once all records were read.</summary>
    public long CutBytes { get; private set; }

    /// <summary>Opens a file.</summary>
    /// <exception cref="InvalidDataException">It is not a log.</exception>
    public static ZooKeeperLogFile Open(string path)
    {
        var log = new ZooKeeperLogFile(
            SharedFile.OpenRead(path, bufferBytes: 0));
        try
        {
            log.ReadHeader();
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>Reads the next record; null at the end.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    public byte[]? Next()
    {
        long start = Position;
        if (Length - start < PrefixBytes)
        {
            return End(start);
        }

        Span<byte> prefix = stackalloc byte[PrefixBytes];
        Read(prefix);
        long checksum = BinaryPrimitives.ReadInt64BigEndian(prefix);
        int length = BinaryPrimitives.ReadInt32BigEndian(prefix[sizeof(long)..]);
        if (length == 0 || (length is > 0 and <= MaxRecordBytes && length >= Length - Position))
        {
            return End(start);
        }

        if (length is < MinRecordBytes or > MaxRecordBytes)
        {
            throw new InvalidDataException($"the length {length} of the record at byte {start} is impossible");
        }

        byte[] record = new byte[length];
        Read(record);
        Span<byte> end = stackalloc byte[1];
        Read(end);
        if (end[0] == 0)
        {
            return End(start);
        }

        return end[0] == EndOfRecord && Adler32.HashToUInt32(record) == checksum
            ? record
            : throw new InvalidDataException($"the record at byte {start} does not match its checksum");
    }

    /// <summary>Closes the file.</summary>
    public void Dispose() => _input.Dispose();

    private void ReadHeader()
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (Length < HeaderBytes)
        {
            // The server stopped just as it began the file.
            Position = Length;
            return;
        }

        Read(header);
        bool isLog = BinaryPrimitives.ReadInt32BigEndian(header) == Magic
            && BinaryPrimitives.ReadInt32BigEndian(header[sizeof(int)..]) == Version;
        if (!isLog)
        {
            throw new InvalidDataException("it does not begin like a transaction log of version 2");
        }
    }

    private void Read(Span<byte> bytes)
    {
        _input.ReadExactly(bytes);
        Position += bytes.Length;
    }

    private byte[]? End(long start)
    {
        long last = start;
        byte[] window = new byte[WindowBytes + PrefixBytes];
        for (long at = start; at < Length; at += WindowBytes)
        {
            Span<byte> bytes = window.AsSpan(0, ReadAt(at, window));
            int first = bytes.IndexOfAnyExcept((byte)0);
            if (first < 0)
            {
                continue;
            }

            last = at + bytes.LastIndexOfAnyExcept((byte)0) + 1;
            for (int i = Math.Max(0, first - PrefixBytes + 1); i < WindowBytes && i + PrefixBytes <= bytes.Length; i++)
            {
                if (at + i > start && IsWhole(at + i, bytes[i..]))
                {
                    throw new InvalidDataException(
                        $"the record at byte {start} is damaged: others follow it, at byte {at + i}");
                }
            }
        }

        CutBytes = last - start;
        if (IsWholeAtAnotherLength(start, last))
        {
            throw new InvalidDataException($"the length of the record at byte {start} is damaged");
        }

        return null;
    }

    // Most places can be excluded at first sight, because a checksum begins with four bytes of zero.
    private bool IsWhole(long at, ReadOnlySpan<byte> prefix)
    {
        int length = BinaryPrimitives.ReadInt32BigEndian(prefix[sizeof(long)..]);
        if (BinaryPrimitives.ReadInt32BigEndian(prefix) != 0
            || length is < MinRecordBytes or > MaxRecordBytes
            || at + PrefixBytes + length >= Length)
        {
            return false;
        }

        byte[] end = new byte[1];
        if (ReadAt(at + PrefixBytes + length, end) < 1 || end[0] != EndOfRecord)
        {
            return false;
        }

        byte[] record = new byte[length];
        return ReadAt(at + PrefixBytes, record) == length
            && Adler32.HashToUInt32(record) == BinaryPrimitives.ReadUInt32BigEndian(prefix[sizeof(int)..]);
    }

    private bool IsWholeAtAnotherLength(long start, long last)
    {
        long length = Math.Min(last - start - PrefixBytes, MaxRecordBytes);
        if (length < MinRecordBytes)
        {
            return false;
        }

        byte[] prefix = new byte[PrefixBytes];
        ReadAt(start, prefix);
        long checksum = BinaryPrimitives.ReadInt64BigEndian(prefix);
        byte[] bytes = new byte[length];
        ReadAt(start + PrefixBytes, bytes);
        var sum = new Adler32();
        for (int i = 0; i < bytes.Length; i++)
        {
            if (bytes[i] == EndOfRecord && sum.GetCurrentHashAsUInt32() == checksum && i >= MinRecordBytes)
            {
                return true;
            }

            sum.Append(bytes.AsSpan(i, 1));
        }

        return false;
    }

    private int ReadAt(long position, Span<byte> target)
    {
        int done = 0;
        int read;
        do
        {
            read = RandomAccess.Read(_file.SafeFileHandle, target[done..], position + done);
            done += read;
        }
        while (read > 0 && done < target.Length);
        return done;
    }
}
