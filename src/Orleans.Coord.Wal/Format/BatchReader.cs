using System.Buffers.Binary;
using Orleans.Coord.Consensus;

namespace Orleans.Coord.Wal;

/// <summary>Reads batches of one segment after another through a window of the file.</summary>
internal sealed class BatchReader
{
    private const int WindowBytes = 256 << 10;
    private const int SharedBytes = 32 << 10;
    private IDiskFile? _file;
    private uint _seed;
    private byte[] _window = [];
    private long _windowAt;
    private int _windowLength;
    private byte[] _body = [];
    private long _batchAt;

    /// <summary>Switches to a segment. Forgets what was read ahead, because it may have changed since.</summary>
    internal void Open(IDiskFile file, uint seed)
    {
        _file = file;
        _seed = seed;
        _windowLength = 0;
    }

    /// <summary>Switches to a segment, and keeps what was read ahead if it is the same one.</summary>
    internal void Continue(IDiskFile file, uint seed)
    {
        // A file that is used again for a new segment has another seed.
        if (!ReferenceEquals(_file, file) || _seed != seed)
        {
            Open(file, seed);
        }
    }

    /// <summary>Reads and checks a whole batch. Returns false if there is no whole batch at this offset.</summary>
    internal bool TryRead(long offset, out BatchHeader header)
    {
        if (!TryReadHeader(offset, out header)
            || (header.FramedBytes > WindowBytes && offset + header.FramedBytes > _file!.Length)
            || Window(offset, header.FramedBytes).Length < header.FramedBytes)
        {
            return false;
        }

        uint tag = (uint)header.Sequence;
        for (int at = Sector.Bytes; at < header.FramedBytes; at += Sector.Bytes)
        {
            if (SectorAt(offset + at, out uint nextTag) != SectorState.Whole || nextTag != tag)
            {
                return false;
            }
        }

        _batchAt = offset;
        return true;
    }

    /// <summary>Reads the first sector of a batch only.</summary>
    internal bool TryReadHeader(long offset, out BatchHeader header)
    {
        header = default;
        return SectorAt(offset, out uint tag) == SectorState.Whole
            && BatchHeader.TryDecode(Window(offset, Sector.Bytes), out header)
            && (uint)header.Sequence == tag;
    }

    /// <summary>The batch read last, as it is in the file.</summary>
    internal ReadOnlySpan<byte> Framed(in BatchHeader header) => Window(_batchAt, header.FramedBytes);

    /// <summary>State of a single sector. A sector beyond the end of the file is blank.</summary>
    internal SectorState SectorAt(long offset, out uint tag)
    {
        ReadOnlySpan<byte> sector = Window(offset, Sector.Bytes);
        tag = 0;
        return sector.Length < Sector.Bytes
            ? sector.ContainsAnyExcept((byte)0) ? SectorState.Damaged : SectorState.Blank
            : Sector.Check(sector, _seed, offset, out tag);
    }

    /// <summary>Whether a sector is whole, but sealed for another segment.</summary>
    internal bool IsOf(uint seed, long offset) =>
        Sector.Check(Window(offset, Sector.Bytes), seed, offset, out _) == SectorState.Whole;

    /// <summary>
    /// Adds the entries in this range of indexes from the last batch read, until <paramref name="budget"/> is spent. It
    /// always adds the first one, whatever its size. Returns false if the batch does not hold what its header says.
    /// </summary>
    internal bool TryCopyEntries(
        in BatchHeader header, LogIndex from, LogIndex to, ref long budget, List<Entry> entries)
    {
        if (header.IsPacked)
        {
            return TryUnpackEntries(header, from, to, ref budget, entries);
        }

        ReadOnlySpan<byte> body = Unframe(header);
        Memory<byte> room = default;
        for (int i = 0; i < header.Count && budget > 0; i++)
        {
            LogIndex index = header.FirstIndex + i;
            if (!BinaryPrimitives.TryReadInt32LittleEndian(body, out int length)
                || length < 0 || length > body.Length - BatchEncoder.EntryHeaderBytes)
            {
                return false;
            }

            if (index >= from && index <= to)
            {
                EntryKind kind = (EntryKind)body[4];
                Term term = new(BinaryPrimitives.ReadInt64LittleEndian(body[8..]));
                if (room.Length < length)
                {
                    // Small entries share an array. The collector would take longer for an array each.
                    long shared = Math.Min(SharedBytes, Math.Min(budget, body.Length));
                    room = GC.AllocateUninitializedArray<byte>((int)Math.Max(length, shared));
                }

                body.Slice(BatchEncoder.EntryHeaderBytes, length).CopyTo(room.Span);
                entries.Add(new Entry(index, term, kind, room[..length]));
                room = room[length..];
                budget -= length;
            }

            body = body[(BatchEncoder.EntryHeaderBytes + length)..];
        }

        return true;
    }

    private bool TryUnpackEntries(
        in BatchHeader header, LogIndex from, LogIndex to, ref long budget, List<Entry> entries)
    {
        var packed = new EntryUnpacker(Unframe(header));
        Memory<byte> room = default;
        for (int i = 0; i < header.Count && budget > 0; i++)
        {
            LogIndex index = header.FirstIndex + i;
            if (!packed.MoveNext())
            {
                return false;
            }

            if (index >= from && index <= to)
            {
                entries.Add(new Entry(index, packed.Term, packed.Kind, packed.CopyPayload(ref room, header.Count - i)));
                budget -= packed.Length;
            }
        }

        return true;
    }

    private ReadOnlySpan<byte> Unframe(in BatchHeader header)
    {
        ReadOnlySpan<byte> framed = Window(_batchAt, header.FramedBytes);
        int total = BatchHeader.Bytes + header.BodyBytes;
        if (_body.Length < total)
        {
            _body = GC.AllocateUninitializedArray<byte>(Math.Max(total, 4096));
        }

        for (int done = 0; done < total; done += Sector.DataBytes)
        {
            int count = Math.Min(Sector.DataBytes, total - done);
            framed.Slice(done / Sector.DataBytes * Sector.Bytes, count).CopyTo(_body.AsSpan(done));
        }

        return _body.AsSpan(BatchHeader.Bytes, header.BodyBytes);
    }

    private ReadOnlySpan<byte> Window(long offset, int bytes)
    {
        if (offset < _windowAt || offset + bytes > _windowAt + _windowLength)
        {
            if (_window.Length < bytes || _window.Length == 0)
            {
                _window = GC.AllocateUninitializedArray<byte>(Math.Max(bytes, WindowBytes));
            }

            _windowAt = offset;
            _windowLength = _file!.Read(offset, _window);
        }

        int start = (int)(offset - _windowAt);
        return _window.AsSpan(start, Math.Min(bytes, _windowLength - start));
    }
}
