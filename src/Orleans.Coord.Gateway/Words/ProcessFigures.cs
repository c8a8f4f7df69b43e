using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Orleans.Coord.Gateway;

/// <summary>What the operating system knows about this process. −1 if that is not known, as in ZooKeeper.</summary>
internal static class ProcessFigures
{
    private static Tuple<long, long> _counted = new(0, 0);

    /// <summary>
    /// Files and sockets that are open. Counting thousands takes milliseconds, so that count may be a second old.
    /// </summary>
    public static long RecentFileDescriptors()
    {
        const int Many = 1000;
        const int KeptMs = 1000;
        (long count, long countedMs) = _counted;
        if (count < Many || Environment.TickCount64 - countedMs > KeptMs)
        {
            count = OpenFileDescriptors();
            _counted = new(count, Environment.TickCount64);
        }

        return count;
    }

    /// <summary>Files and sockets that are open.</summary>
    public static long OpenFileDescriptors()
    {
        try
        {
            // Has the same entries as /proc/self/fd. Those are links, and .NET would follow each of them.
            return Directory.GetFileSystemEntries("/proc/self/fdinfo").Length;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return -1;
        }
    }

    /// <summary>How many files and sockets may be open.</summary>
    public static long MaxFileDescriptors()
    {
        try
        {
            string? line = File.ReadLines("/proc/self/limits")
                .FirstOrDefault(static line => line.StartsWith("Max open files", StringComparison.Ordinal));
            string? soft = line?.Split(' ', StringSplitOptions.RemoveEmptyEntries).ElementAtOrDefault(3);
            return long.TryParse(soft, CultureInfo.InvariantCulture, out long count) ? count : -1;
        }
        catch (IOException)
        {
            return -1;
        }
    }

    /// <summary>Processor time that the process has used, in milliseconds.</summary>
    public static double ProcessorMs() => Read(static process => process.TotalProcessorTime);

    /// <summary>How long the process has been running.</summary>
    public static long UptimeMs() =>
        (long)Read(static process => DateTime.UtcNow - process.StartTime.ToUniversalTime());

    private static double Read(Func<Process, TimeSpan> time)
    {
        try
        {
            using var process = Process.GetCurrentProcess();
            return time(process).TotalMilliseconds;
        }
        catch (Exception e) when (e is IOException or Win32Exception)
        {
            // No descriptor is left to read /proc.
            return -1;
        }
    }
}
