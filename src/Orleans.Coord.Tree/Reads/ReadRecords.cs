using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>One operation, with the position of its path in the body.</summary>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct ReadPart(OpCode Op, int PathStart, int PathLength)
{
    public bool Watch { get; init; }

    /// <summary>0 for all children, 1 for the persistent ones, 2 for the ephemeral ones.</summary>
    public byte Which { get; init; }

    public bool WithStats { get; init; }

    public bool WithData { get; init; }

    /// <summary>The most paths that a recursive list returns.</summary>
    public uint Limit { get; init; }
}

/// <summary>
/// A request's records, read by position, because a read in slices cannot keep a span from one slice to the next.
/// </summary>
internal readonly struct ReadRecords(ReadOnlyMemory<byte> bytes)
{
    public ReadOnlySpan<byte> Bytes => bytes.Span;

    public ReadOnlySpan<byte> PathOf(in ReadPart part) => bytes.Span.Slice(part.PathStart, part.PathLength);

    /// <summary>Reads the next header of a multiRead; false after the last.</summary>
    public bool TryReadHeader(ref int at, out OpCode op)
    {
        var reader = new JuteReader(bytes.Span[at..]);
        bool more = MultiHeader.TryReadNext(ref reader, out op);
        at += reader.Position;
        return more;
    }

    /// <summary>Finds the next buffer.</summary>
    public bool TryReadBuffer(ref int at, out (int Start, int Length) where, out bool isNull)
    {
        var reader = new JuteReader(bytes.Span[at..]);
        int length = reader.ReadBuffer(out isNull).Length;
        at += reader.Position;
        where = (at - length, length);
        return !reader.Failed;
    }

    /// <summary>Reads an operation; false if it is malformed.</summary>
    public bool TryReadPart(OpCode op, ref int at, out ReadPart part)
    {
        bool read = TryReadBuffer(ref at, out (int Start, int Length) path, out bool isNull);
        var reader = new JuteReader(bytes.Span[at..]);
        part = new ReadPart(op, path.Start, path.Length);
        switch (op)
        {
            case OpCode.ListRecursive:
                part = part with { Limit = (uint)reader.ReadInt() };
                break;
            case OpCode.GetAllChildrenNumber:
                break;
            case OpCode.FilteredList:
            case OpCode.FilteredListWithStatsAndData:
                bool more = op == OpCode.FilteredListWithStatsAndData;
                part = part with
                {
                    Watch = reader.ReadBool(),
                    Which = reader.ReadByte(),
                    WithStats = more && reader.ReadBool(),
                    WithData = more && reader.ReadBool(),
                };
                break;
            default:
                part = part with { Watch = reader.ReadBool() };
                break;
        }

        at += reader.Position;
        return read && !isNull && !reader.Failed && part.Which <= 2;
    }

    /// <summary>Whether a text is empty or a slash after Java's trim, which removes bytes up to the space.</summary>
    public bool IsBlankOrSlash((int Start, int Length) where)
    {
        ReadOnlySpan<byte> text = Bytes.Slice(where.Start, where.Length);
        int first = text.IndexOfAnyExceptInRange((byte)0, (byte)' ');
        int last = text.LastIndexOfAnyExceptInRange((byte)0, (byte)' ');
        return first < 0 || (first == last && text[first] == '/');
    }
}
