using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Numbers in one to ten bytes (unsigned LEB128). Each byte has seven bits of the number, the lowest first. Its highest
/// bit says that another byte follows. A negative number takes all ten.
/// </summary>
internal static class PackedNumbers
{
    public const int MaxBytes = 10;

    private const int BitsPerByte = 7;
    private const byte More = 1 << BitsPerByte;

    /// <summary>Writes a number at <paramref name="length"/>, and advances that position.</summary>
    public static void Pack(this Span<byte> output, ref int length, long number)
    {
        ulong rest = (ulong)number;
        for (; rest >= More; rest >>= BitsPerByte)
        {
            output[length++] = (byte)(rest | More);
        }

        output[length++] = (byte)rest;
    }

    /// <summary>Reads a number. It ends after ten bytes, whatever the last one says.</summary>
    public static long ReadPacked(this ref JuteReader reader)
    {
        long number = 0;
        for (int shift = 0; shift < MaxBytes * BitsPerByte; shift += BitsPerByte)
        {
            byte next = reader.ReadByte();
            number |= (long)(next & ~More) << shift;
            if (next < More)
            {
                break;
            }
        }

        return number;
    }
}
