using System.Globalization;
using System.Runtime.InteropServices;

namespace Orleans.Coord.SiloHost;

/// <summary>
/// Asks Linux for large pages (2 MiB) for .NET's heap. With small ones and many znodes, the processor has to look up an
/// address in memory for nearly every znode. The kernel joins small pages in the background, and only where they are in
/// use, so the process takes hardly more memory.
/// </summary>
internal static class HeapPages
{
    // MADV_HUGEPAGE. Without it, most distributions give large pages to nobody.
    private const int Huge = 14;

    /// <summary>Has no effect if the system has no such pages, or does not show where the heap is.</summary>
    public static void Enlarge()
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        byte[] sample = GC.AllocateUninitializedArray<byte>(1, pinned: true);
        nint address = Marshal.UnsafeAddrOfPinnedArrayElement(sample, 0);
        try
        {
            (nint start, nint end) = RangeAround(address, File.ReadLines("/proc/self/maps"));
            _ = Advise(start, end - start, Huge);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Some containers hide /proc.
        }
    }

    /// <summary>.NET reserves one range for the whole heap. The kernel lists its parts one after the other.</summary>
    /// <param name="address">An address in the range.</param>
    /// <param name="mappings">The lines of <c>/proc/PID/maps</c>.</param>
    /// <returns>The range without a gap or a file around the address; empty if there is none.</returns>
    internal static (nint Start, nint End) RangeAround(nint address, IEnumerable<string> mappings)
    {
        (nint start, nint end) = (0, 0);
        foreach (string mapping in mappings)
        {
            string[] fields = mapping.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            (nint first, nint last) = RangeOf(fields[0]);
            bool isNamed = fields.Length > 5;
            if (first != end || isNamed)
            {
                if (address >= start && address < end)
                {
                    return (start, end);
                }

                start = isNamed ? last : first;
            }

            end = last;
        }

        return address >= start && address < end ? (start, end) : default;
    }

    private static (nint First, nint Last) RangeOf(string text)
    {
        string[] ends = text.Split('-');
        return (Parse(ends[0]), Parse(ends[1]));

        static nint Parse(string address) =>
            nint.Parse(address, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }

    [DllImport("libc", EntryPoint = "madvise")]
    private static extern int Advise(nint start, nint length, int advice);
}
