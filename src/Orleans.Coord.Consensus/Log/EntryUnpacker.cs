using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Consensus;

/// <summary>
/// Reads what an <see cref="EntryPacker"/> has written. No bytes make it throw. A payload is at most 128 bytes longer
/// than its packed form.
/// </summary>
/// <param name="bytes">Packed entries, from the first one on.</param>
public ref struct EntryUnpacker(ReadOnlySpan<byte> bytes)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;
    private EntryPacker.Words _words;

    /// <summary>The current entry's term. The caller must check it.</summary>
    public Term Term { get; private set; }

    /// <summary>The current entry's kind. The caller must check it.</summary>
    public EntryKind Kind { get; private set; }

    /// <summary>The length of the current payload, in bytes.</summary>
    public int Length { get; private set; }

    /// <summary>Where the current entry ends.</summary>
    public int End { get; private set; }

    /// <summary>Whether the bytes before <see cref="End"/> are the whole payload, so that it needs no copy.</summary>
    public bool IsWhole { get; private set; }

    /// <summary>Moves to the next entry. Returns false if there is no valid one. The caller must then stop.</summary>
    public bool MoveNext()
    {
        ReadOnlySpan<byte> rest = _bytes[End..];
        byte flags = rest.IsEmpty ? default : rest[0];
        int termBytes = (flags & EntryPacker.HasTerm) == 0 ? 0 : sizeof(long);
        int lengthBytes = (flags & EntryPacker.HasLength) == 0 ? 0 : sizeof(int);
        int at = EntryPacker.MinBytes + termBytes + lengthBytes;
        if (rest.Length < at)
        {
            return false;
        }

        Kind = (EntryKind)(flags & ~(EntryPacker.HasTerm | EntryPacker.HasLength));
        Term = termBytes == 0 ? Term : new Term(BinaryPrimitives.ReadInt64LittleEndian(rest[1..]));
        Length = lengthBytes == 0 ? Length : BinaryPrimitives.ReadInt32LittleEndian(rest[(1 + termBytes)..]);
        uint mask = BinaryPrimitives.ReadUInt32LittleEndian(rest[(at - sizeof(uint))..]);
        int words = EntryPacker.WordsOf(Length);
        int stored = Length - ((words - BitOperations.PopCount(mask)) * sizeof(uint));
        if (Length < 0 || (ulong)mask >> words != 0 || stored > rest.Length - at)
        {
            return false;
        }

        End += at + stored;
        IsWhole = stored == Length;
        for (; mask != 0; mask &= mask - 1, at += sizeof(uint))
        {
            _words[BitOperations.TrailingZeroCount(mask)] = MemoryMarshal.Read<uint>(rest[at..]);
        }

        return true;
    }

    /// <summary>
    /// Copies the current payload. Small payloads share an array, because that costs the garbage collector less.
    /// </summary>
    /// <param name="room">What is left of that array; empty at first.</param>
    /// <param name="entries">The number of entries that are left, including this one.</param>
    public readonly ReadOnlyMemory<byte> CopyPayload(scoped ref Memory<byte> room, int entries)
    {
        const int SharedBytes = 32 << 10;
        if (room.Length < Length)
        {
            long most = Length + (_bytes.Length - End) + ((entries - 1L) * EntryPacker.ComparedBytes);
            room = GC.AllocateUninitializedArray<byte>(Math.Max(Length, (int)Math.Min(most, SharedBytes)));
        }

        Memory<byte> payload = room[..Length];
        room = room[Length..];
        ReadOnlySpan<byte> head = MemoryMarshal.AsBytes(_words[..EntryPacker.WordsOf(Length)]);
        Span<byte> target = payload.Span;
        head.CopyTo(target);
        _bytes[(End - Length + head.Length)..End].CopyTo(target[head.Length..]);
        return payload;
    }
}
