using System.Buffers.Binary;
using System.IO.Compression;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Runtime.Backup;

/// <summary>
/// A piece of the log as a file. It contains entries, and digests of the state after some of them, which a restore
/// compares. The file is compressed with gzip. Inside, numbers are big-endian as in jute, and a CRC-32C of everything
/// before it comes last.
/// </summary>
/// <param name="First">The first entry's index.</param>
/// <param name="Entries">The entries, without a gap.</param>
/// <param name="Digests">Digests of the state, by the entry after which they were taken.</param>
internal sealed record LogPiece(
    long First, IReadOnlyList<Entry> Entries, IReadOnlyList<KeyValuePair<long, ulong>> Digests)
{
    private const int EntryHeaderBytes = 13;
    private const long Magic = 0x434F_5244_4C4F_4731; // "CORDLOG1"

    /// <summary>The file's bytes.</summary>
    public MemoryStream Encode()
    {
        var writer = new JuteWriter();
        writer.WriteLong(Magic);
        writer.WriteLong(First);
        writer.WriteInt(Digests.Count);
        foreach ((long index, ulong digest) in Digests)
        {
            writer.WriteLong(index);
            writer.WriteLong((long)digest);
        }

        writer.WriteInt(Entries.Count);
        foreach (Entry entry in Entries)
        {
            writer.WriteByte((byte)entry.Kind);
            writer.WriteLong(entry.Term.Value);
            writer.WriteBuffer(entry.Payload.Span);
        }

        writer.WriteInt((int)Crc32C.Compute(0, writer.Written));
        var file = new MemoryStream();
        using (var zip = new GZipStream(file, CompressionLevel.Fastest, leaveOpen: true))
        {
            zip.Write(writer.Written);
        }

        file.Position = 0;
        return file;
    }

    /// <summary>Reads a file.</summary>
    /// <exception cref="InvalidDataException">It is truncated or changed, or is not a piece of a log.</exception>
    public static async Task<LogPiece> DecodeAsync(Stream file, CancellationToken cancellationToken)
    {
        using var content = new MemoryStream();
        await using (var zip = new GZipStream(file, CompressionMode.Decompress))
        {
            await zip.CopyToAsync(content, cancellationToken);
        }

        return Decode(content.GetBuffer().AsMemory(0, (int)content.Length));
    }

    private static LogPiece Decode(ReadOnlyMemory<byte> bytes)
    {
        int end = bytes.Length - sizeof(int);
        if (end < 0 || BinaryPrimitives.ReadUInt32BigEndian(bytes.Span[end..]) != Crc32C.Compute(0, bytes.Span[..end]))
        {
            throw new InvalidDataException("its checksum is wrong: it is truncated or changed");
        }

        var reader = new JuteReader(bytes.Span[..end]);
        if (reader.ReadLong() != Magic)
        {
            throw new InvalidDataException("it is not a piece of a log");
        }

        long first = reader.ReadLong();
        int count = reader.ReadCount(2 * sizeof(long));
        var digests = new List<KeyValuePair<long, ulong>>();
        for (int i = 0; i < count; i++)
        {
            digests.Add(new(reader.ReadLong(), (ulong)reader.ReadLong()));
        }

        count = reader.ReadCount(EntryHeaderBytes);
        var entries = new List<Entry>(Math.Max(0, count));
        for (int i = 0; i < count; i++)
        {
            var kind = (EntryKind)reader.ReadByte();
            var term = new Term(reader.ReadLong());
            entries.Add(new Entry(new LogIndex(first + i), term, kind, reader.ReadBuffer().ToArray()));
        }

        return reader.Failed
            ? throw new InvalidDataException("it ends too early")
            : new LogPiece(first, entries, digests);
    }
}
