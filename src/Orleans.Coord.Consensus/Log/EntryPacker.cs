using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Consensus;

/// <summary>
/// Writes consecutive entries in few bytes, for the disk and the network. Neighbours mostly begin alike: they have the
/// same time, session, identities and folder. So of its first 128 bytes, an entry stores only the words of four bytes
/// that have changed. All words begin as zero. <see cref="EntryUnpacker"/> reads the result.
/// <para>
/// An entry has one byte for its kind and two flags. Its term (8 bytes) and its length (4) follow if they have changed.
/// Then come a bit for each stored word (4), those words, and the rest of the payload. Numbers are little-endian.
/// </para>
/// </summary>
public struct EntryPacker
{
    /// <summary>The fewest bytes of an entry.</summary>
    public const int MinBytes = 1 + sizeof(uint);

    /// <summary>The most bytes that <see cref="WriteHead"/> writes.</summary>
    public const int MaxHeadBytes = MinBytes + sizeof(long) + sizeof(int) + ComparedBytes;

    internal const int ComparedBytes = 128;
    internal const byte HasTerm = 0x40;
    internal const byte HasLength = 0x80;

    // A larger payload stays whole. It would gain little, and its reader would have to copy it.
    private const int MaxPackedBytes = 2048;

    private Words _words;
    private Term _term;
    private int _length;

    /// <summary>Writes the beginning of the next entry.</summary>
    /// <param name="entry">The entry. Its index is not stored.</param>
    /// <param name="head">Room for <see cref="MaxHeadBytes"/>.</param>
    /// <param name="rest">The end of the payload, which the caller must append.</param>
    /// <returns>The number of bytes written.</returns>
    public int WriteHead(scoped in Entry entry, scoped Span<byte> head, out ReadOnlySpan<byte> rest)
    {
        ReadOnlySpan<byte> payload = entry.Payload.Span;
        head[0] = (byte)entry.Kind;
        int at = 1;
        if (entry.Term != _term)
        {
            head[0] |= HasTerm;
            BinaryPrimitives.WriteInt64LittleEndian(head[at..], entry.Term.Value);
            at += sizeof(long);
        }

        if (payload.Length != _length)
        {
            head[0] |= HasLength;
            BinaryPrimitives.WriteInt32LittleEndian(head[at..], payload.Length);
            at += sizeof(int);
        }

        (_term, _length) = (entry.Term, payload.Length);
        ReadOnlySpan<uint> words = MemoryMarshal.Cast<byte, uint>(payload)[..WordsOf(payload.Length)];
        Span<uint> stored = MemoryMarshal.Cast<byte, uint>(head[(at + sizeof(uint))..]);
        uint mask = 0;
        int count = 0;
        for (int i = 0; i < words.Length; i++)
        {
            if (words[i] != _words[i] || payload.Length > MaxPackedBytes)
            {
                stored[count++] = _words[i] = words[i];
                mask |= 1u << i;
            }
        }

        BinaryPrimitives.WriteUInt32LittleEndian(head[at..], mask);
        rest = payload[(words.Length * sizeof(uint))..];
        return at + ((1 + count) * sizeof(uint));
    }

    /// <summary>The number of words that are compared in a payload of this length.</summary>
    internal static int WordsOf(int length) => Math.Min(length, ComparedBytes) / sizeof(uint);

    /// <summary>The newest value of each compared word.</summary>
    [InlineArray(ComparedBytes / sizeof(uint))]
    internal struct Words
    {
        private uint _first;
    }
}
