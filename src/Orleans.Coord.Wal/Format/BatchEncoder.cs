using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Orleans.Coord.Consensus;

namespace Orleans.Coord.Wal;

/// <summary>Builds one batch, framed in sectors, in a buffer that all batches share.</summary>
internal sealed class BatchEncoder
{
    internal const int EntryHeaderBytes = 16;

    // One rare huge batch must not keep its memory for ever.
    private const int KeptBytes = 8 << 20;

    // Memory from which a disk can take the bytes itself starts at a multiple of this.
    private const int Alignment = 4096;
    private readonly byte[] _header = new byte[EntryPacker.MaxHeadBytes];
    private Memory<byte> _buffer = Allocate(64 * Sector.Bytes);
    private int _position;
    private int _roomInSector;
    private int _bodyBytes;
    private EntryPacker _packer;
    private bool _packs;
    private bool _hasConfiguration;

    internal int FramedBytes => Sector.Count(BatchHeader.Bytes + _bodyBytes) * Sector.Bytes;

    internal int BodyBytes => _bodyBytes;

    internal void Begin(bool packs = false)
    {
        if (_buffer.Length > KeptBytes)
        {
            _buffer = Allocate(64 * Sector.Bytes);
        }

        _position = BatchHeader.Bytes;
        _roomInSector = Sector.DataBytes - BatchHeader.Bytes;
        _bodyBytes = 0;
        (_packer, _packs, _hasConfiguration) = (default, packs, false);
    }

    internal void Add(in Entry entry)
    {
        _hasConfiguration |= entry.Kind == EntryKind.Configuration;
        Span<byte> header = _header.AsSpan(0, EntryHeaderBytes);
        ReadOnlySpan<byte> payload = entry.Payload.Span;
        if (_packs)
        {
            header = _header.AsSpan(0, _packer.WriteHead(entry, _header, out payload));
        }
        else
        {
            BinaryPrimitives.WriteInt32LittleEndian(header, payload.Length);
            BinaryPrimitives.WriteInt32LittleEndian(header[4..], (int)entry.Kind);
            BinaryPrimitives.WriteInt64LittleEndian(header[8..], entry.Term.Value);
        }

        EnsureRoom(header.Length + payload.Length);
        Copy(header);
        Copy(payload);
    }

    /// <summary>Writes the header and each sector's checksum for the place that the batch will have.</summary>
    internal ReadOnlySpan<byte> Seal(in BatchHeader header, uint seed, long offset)
    {
        Invariant.Check(header.BodyBytes == _bodyBytes);
        Span<byte> framed = _buffer.Span[..FramedBytes];
        (header with { IsPacked = _packs, HasNoConfiguration = !_hasConfiguration }).Encode(framed);
        int sectorStart = framed.Length - Sector.Bytes;
        framed[Math.Min(_position, sectorStart + Sector.DataBytes)..].Clear();
        for (int at = 0; at < framed.Length; at += Sector.Bytes)
        {
            Sector.Seal(framed.Slice(at, Sector.Bytes), seed, offset + at, (uint)header.Sequence);
        }

        return framed;
    }

    private void EnsureRoom(int bytes)
    {
        int needed = Sector.Count(checked(BatchHeader.Bytes + _bodyBytes + bytes)) * Sector.Bytes;
        if (needed > _buffer.Length)
        {
            Memory<byte> larger = Allocate(Math.Max(needed, 2 * _buffer.Length));
            _buffer.CopyTo(larger);
            _buffer = larger;
        }
    }

    private static Memory<byte> Allocate(int bytes)
    {
        byte[] array = GC.AllocateUninitializedArray<byte>(bytes + Alignment, pinned: true);
        nint address = Marshal.UnsafeAddrOfPinnedArrayElement(array, 0);
        return array.AsMemory((int)(-address & (Alignment - 1)), bytes);
    }

    private void Copy(ReadOnlySpan<byte> bytes)
    {
        _bodyBytes += bytes.Length;
        while (bytes.Length > 0)
        {
            if (_roomInSector == 0)
            {
                _position += Sector.Bytes - Sector.DataBytes;
                _roomInSector = Sector.DataBytes;
            }

            int count = Math.Min(_roomInSector, bytes.Length);
            bytes[..count].CopyTo(_buffer.Span[_position..]);
            _position += count;
            _roomInSector -= count;
            bytes = bytes[count..];
        }
    }
}
