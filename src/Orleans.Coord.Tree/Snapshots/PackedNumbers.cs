using System.Runtime.CompilerServices;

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
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Pack(this Span<byte> output, ref int length, long number)
    {
        ulong rest = (ulong)number;
        for (; rest >= More; rest >>= BitsPerByte)
        {
            output[length++] = (byte)(rest | More);
        }

        output[length++] = (byte)rest;
    }

    /// <summary>
    /// Reads a number at <paramref name="position"/>, and advances that position. A number ends after ten bytes,
    /// whatever the last one says. If bytes are missing, the position moves past the end.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static long Unpack(this ReadOnlySpan<byte> input, ref int position)
    {
        long number = 0;
        for (int shift = 0; shift < MaxBytes * BitsPerByte; shift += BitsPerByte)
        {
            byte next = (uint)position < (uint)input.Length ? input[position] : default;
            position++;
            number |= (long)(next & ~More) << shift;
            if (next < More)
            {
                break;
            }
        }

        return number;
    }
}
