using System.Buffers.Text;
using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// The content of a quota's two znodes, usage or limits, as text that ZooKeeper's tools read and write:
/// <c>count=4,bytes=5</c>, and with hard limits <c>count=4,bytes=5=;byteHardLimit=9;countHardLimit=8</c>. −1 means
/// none.
/// </summary>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct QuotaFigures(long Count, long Bytes, long CountHardLimit = -1, long ByteHardLimit = -1)
{
    /// <summary>
    /// Reads a znode's data. Clients may write anything there, and whatever is not a figure counts as none.
    /// </summary>
    public static QuotaFigures Parse(ReadOnlySpan<byte> text) => new(
        FigureOf(text, ",count="u8, ";count="u8),
        FigureOf(text, ",bytes="u8, ";bytes="u8),
        FigureOf(text, ",countHardLimit="u8, ";countHardLimit="u8),
        FigureOf(text, ",byteHardLimit="u8, ";byteHardLimit="u8));

    /// <summary>The text.</summary>
    public byte[] ToBytes()
    {
        var text = new JuteWriter();
        Write(text, "count="u8, Count);
        Write(text, ",bytes="u8, Bytes);
        if (CountHardLimit != -1 || ByteHardLimit != -1)
        {
            // This seemingly superfluous sign keeps older readers, which do not know hard limits, from failing.
            text.WriteRaw("="u8);
        }

        if (ByteHardLimit != -1)
        {
            Write(text, ";byteHardLimit="u8, ByteHardLimit);
        }

        if (CountHardLimit != -1)
        {
            Write(text, ";countHardLimit="u8, CountHardLimit);
        }

        return text.Written.ToArray();
    }

    // The last pair with a key counts. This searches for it, because a client can write hundreds of other pairs.
    private static long FigureOf(
        ReadOnlySpan<byte> text, ReadOnlySpan<byte> afterComma, ReadOnlySpan<byte> afterSemicolon)
    {
        int separator = Math.Max(text.LastIndexOf(afterComma), text.LastIndexOf(afterSemicolon));
        bool isThere = separator >= 0 || text.StartsWith(afterComma[1..]);
        return isThere ? NumberOf(text[(separator + afterComma.Length)..]) : -1;
    }

    private static long NumberOf(ReadOnlySpan<byte> text)
    {
        int end = text.IndexOfAny("=,;"u8);
        text = end < 0 ? text : text[..end];
        return Utf8Parser.TryParse(text, out long number, out int used) && used == text.Length ? number : -1;
    }

    private static void Write(JuteWriter text, ReadOnlySpan<byte> key, long value)
    {
        const int MaxDigits = 20;
        Span<byte> digits = stackalloc byte[MaxDigits];
        bool fits = Utf8Formatter.TryFormat(value, digits, out int length);
        Invariant.Check(fits);
        text.WriteRaw(key);
        text.WriteRaw(digits[..length]);
    }
}
