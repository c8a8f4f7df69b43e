using System.Globalization;
using System.Text;

namespace Orleans.Coord.Wal;

/// <summary>A block's record: the epoch of the owner that inserted it, and its number among that owner's.</summary>
internal readonly record struct BlockId(long Epoch, long Number) : IComparable<BlockId>
{
    /// <summary>Tells apart the blocks that this process has written into one record. It is not stored.</summary>
    internal long Use { get; init; }

    /// <summary>The record, whatever it holds.</summary>
    internal BlockId Record => new(Epoch, Number);

    internal string Name => string.Create(CultureInfo.InvariantCulture, $"{Epoch}-{Number}");

    public int CompareTo(BlockId other) => (Epoch, Number).CompareTo((other.Epoch, other.Number));
}

/// <summary>Consecutive block records.</summary>
internal readonly record struct BlockRun(BlockId First, long Count)
{
    internal IEnumerable<BlockId> Blocks
    {
        get
        {
            BlockId first = First;
            return Enumerable.Range(0, (int)Count).Select(k => new BlockId(first.Epoch, first.Number + k));
        }
    }

    /// <summary>Joins neighbours.</summary>
    internal static List<BlockRun> Of(IEnumerable<BlockId> blocks)
    {
        List<BlockRun> runs = [];
        foreach (BlockId id in blocks)
        {
            if (runs is [.., var last] && last.IsFollowedBy(id))
            {
                runs[^1] = last with { Count = last.Count + 1 };
            }
            else
            {
                runs.Add(new(id, 1));
            }
        }

        return runs;
    }

    internal bool IsFollowedBy(BlockId id) => id.Epoch == First.Epoch && id.Number == First.Number + Count;
}

/// <summary>Bytes of a file that are in the head record and not in a block yet.</summary>
internal readonly record struct Patch(long Offset, byte[] Bytes);

/// <summary>A write of the head record, and its end in the time of <see cref="Environment.TickCount64"/>.</summary>
internal sealed record HeadWrite(long Epoch, long Sequence, long AtMs);

/// <summary>
/// The one record that says what a <see cref="RecordDisk"/> holds. Every sync replaces it as a whole. It names the
/// owner, the files with their blocks, what was synced since those were written, and the unused blocks.
/// </summary>
internal sealed class HeadRecord
{
    private const uint Magic = 0x48_44_52_4F; // "ORDH"
    private const int Version = 1;

    // That would be a file of 32 GiB. A wrong number would fill the memory.
    private const int LongestRun = 1 << 20;

    /// <summary>Rises with each owner.</summary>
    internal long Epoch { get; init; }

    /// <summary>Rises with each write, so that an owner recognises its own record.</summary>
    internal long Sequence { get; init; }

    /// <summary>The owner's name, for messages.</summary>
    internal string Owner { get; init; } = "";

    /// <summary>The first epoch whose records are each a <see cref="PackedRecord"/>; 0 in the first format.</summary>
    internal long PackedSince { get; init; }

    /// <summary>If the owner dies, its blocks from here on may exist although no file has them.</summary>
    internal long FirstInDoubt { get; init; }

    /// <summary>The owner must write another head before it writes blocks from here on.</summary>
    internal long ReservedEnd { get; init; }

    /// <summary>Blocks that no file uses any more.</summary>
    internal IReadOnlyList<BlockRun> Garbage { get; init; } = [];

    /// <summary>The files by their paths.</summary>
    internal IReadOnlyDictionary<string, RecordFile> Files { get; init; } = new Dictionary<string, RecordFile>();

    internal byte[] Encode()
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream, Encoding.UTF8);
        writer.Write(PackedSince);
        writer.Write(Epoch);
        writer.Write(Sequence);
        writer.Write(Owner);
        writer.Write(FirstInDoubt);
        writer.Write(ReservedEnd);
        writer.Write(Garbage.Count);
        foreach (BlockRun run in Garbage)
        {
            Write(writer, run);
        }

        writer.Write(Files.Count);
        foreach ((string path, RecordFile file) in Files)
        {
            writer.Write(path);
            file.Encode(writer);
        }

        return PackedRecord.Pack(Epoch, stream.GetBuffer().AsSpan(0, (int)stream.Length));
    }

    /// <summary>Reads a head record to learn who owns the disk. Its files cannot be used.</summary>
    /// <exception cref="DiskException">It is damaged, or from a newer release.</exception>
    internal static HeadRecord Peek(ReadOnlyMemory<byte> record) => Decode(record, disk: null!);

    /// <summary>Reads a head record for a disk.</summary>
    /// <exception cref="DiskException">It is damaged, or from a newer release.</exception>
    internal static HeadRecord Decode(ReadOnlyMemory<byte> record, RecordDisk disk)
    {
        int end = record.Length - sizeof(uint);
        if (end < 0 || BitConverter.ToUInt32(record.Span[end..]) != Crc32C.Compute(0, record.Span[..end]))
        {
            throw new DiskException(DiskError.Io, "read", RecordDisk.HeadName, "its checksum does not match");
        }

        byte[]? unpacked = PackedRecord.Unpack(record.Span)?.Content;
        using var reader = new BinaryReader(new MemoryStream(unpacked ?? record[..end].ToArray()), Encoding.UTF8);
        try
        {
            return Read(reader, disk, isPacked: unpacked is not null);
        }
        catch (Exception e) when (e is (IOException and not DiskException) or ArgumentException or FormatException)
        {
            throw new DiskException(
                DiskError.Io, "read", RecordDisk.HeadName, "its checksum matches, but its content is impossible");
        }
    }

    private static HeadRecord Read(BinaryReader reader, RecordDisk disk, bool isPacked)
    {
        if (!isPacked && (reader.ReadUInt32() != Magic || reader.ReadInt32() != Version))
        {
            throw new DiskException(
                DiskError.Io, "read", RecordDisk.HeadName, "it was written by a newer release, or is something else");
        }

        return new HeadRecord
        {
            PackedSince = isPacked ? reader.ReadInt64() : 0,
            Epoch = reader.ReadInt64(),
            Sequence = reader.ReadInt64(),
            Owner = reader.ReadString(),
            FirstInDoubt = reader.ReadInt64(),
            ReservedEnd = reader.ReadInt64(),
            Garbage = [.. Enumerable.Range(0, ReadCount(reader)).Select(_ => ReadRun(reader))],
            Files = ReadFiles(reader, disk, isPacked),
        };
    }

    internal static void Write(BinaryWriter writer, BlockRun run)
    {
        writer.Write(run.First.Epoch);
        writer.Write(run.First.Number);
        writer.Write(run.Count);
    }

    internal static BlockRun ReadRun(BinaryReader reader) =>
        new BlockRun(new(reader.ReadInt64(), reader.ReadInt64()), reader.ReadInt64()) is
        { Count: >= 0 and <= LongestRun } run ? run : throw new FormatException();

    /// <summary>Reads a number of items or bytes, which must not reserve more memory than the record has.</summary>
    internal static int ReadCount(BinaryReader reader) =>
        reader.ReadInt32() is >= 0 and int count && count <= reader.BaseStream.Length ? count
            : throw new FormatException();

    private static Dictionary<string, RecordFile> ReadFiles(BinaryReader reader, RecordDisk disk, bool isPacked)
    {
        var files = new Dictionary<string, RecordFile>();
        int count = reader.ReadInt32();
        for (int i = 0; i < count; i++)
        {
            string path = reader.ReadString();
            files.Add(path, RecordFile.Decode(reader, disk, path, isPacked));
        }

        return files;
    }
}
