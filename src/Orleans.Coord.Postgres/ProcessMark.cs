using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Security.Cryptography;
using System.Text;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Identifies a process, so that another one can prove that it has ended. Addresses, host names and pids do not: two
/// containers on two machines may have the same of each.
/// </summary>
/// <param name="Network">Equal for processes that share their ports: one boot, and one network namespace.</param>
/// <param name="Pids">Equal for processes that share their pids: one boot, and one process namespace.</param>
/// <param name="Pid">The process's id there.</param>
/// <param name="Start">When it began, in the kernel's units. A pid is used again.</param>
internal sealed record ProcessMark(string Network, string Pids, int Pid, long Start)
{
    /// <summary>This process.</summary>
    public static ProcessMark Own { get; } = ReadOwn();

    /// <summary>Whether the process is known to have ended. Only its own machine or container can know that.</summary>
    public bool IsGone
    {
        get
        {
            try
            {
                return Pids == Own.Pids && StartOf(Pid) != Start;
            }
            catch (Exception e) when (IsUnreadable(e))
            {
                return false;
            }
        }
    }

    /// <summary>The mark of a process that shares this one's namespaces; null if there is no such process.</summary>
    internal static ProcessMark? Of(int pid) =>
        StartOf(pid) is { } start ? Own with { Pid = pid, Start = start } : null;

    private static ProcessMark ReadOwn()
    {
        int pid = Environment.ProcessId;
        try
        {
            if (!OperatingSystem.IsLinux())
            {
                string machine = Machine();
                return new(machine, machine, pid, StartOf(pid) ?? 0);
            }

            string boot = File.ReadAllText("/proc/sys/kernel/random/boot_id");
            string network = Hash(boot + LinkAt("/proc/self/ns/net"));

            // A /proc that was mounted outside this process namespace has other processes under our pids.
            return LinkAt("/proc/self") == $"{pid}"
                ? new(network, Hash(boot + LinkAt("/proc/self/ns/pid")), pid, StartOf(pid) ?? 0)
                : new(network, Unique(), pid, 0);
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            // A sandbox may hide all that. Nobody can then prove this process's end.
            return new(Machine(), Unique(), pid, 0);
        }
    }

    // Null if the process does not exist, or has ended and waits for its parent.
    private static long? StartOf(int pid)
    {
        Process process;
        try
        {
            // This also finds the processes of other users, which /proc may hide.
            process = Process.GetProcessById(pid);
        }
        catch (ArgumentException)
        {
            return null;
        }

        using (process)
        {
            if (!OperatingSystem.IsLinux())
            {
                return process.StartTime.ToUniversalTime().Ticks;
            }
        }

        // On Linux, .NET derives StartTime from the wall clock, so two processes would not agree on it. The fields
        // after the program's name begin with the third, the state. The start is the 22nd.
        string stat = File.ReadAllText($"/proc/{pid}/stat");
        string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        return fields[0] == "Z" ? null : long.Parse(fields[19], CultureInfo.InvariantCulture);
    }

    // Two laptops may have one name, but hardly the same network card.
    private static string Machine()
    {
        string? card;
        try
        {
            card = NetworkInterface.GetAllNetworkInterfaces()
                .Where(static one =>
                    one.NetworkInterfaceType is NetworkInterfaceType.Ethernet or NetworkInterfaceType.Wireless80211)
                .Select(static one => one.GetPhysicalAddress().ToString()).Max(StringComparer.Ordinal);
        }
        catch (NetworkInformationException)
        {
            card = null;
        }

        return Hash($"{Dns.GetHostName()} {card}");
    }

    private static string LinkAt(string path) =>
        new FileInfo(path).LinkTarget ?? throw new IOException($"{path} is no link.");

    private static bool IsUnreadable(Exception e) => e is IOException or UnauthorizedAccessException
        or InvalidOperationException or NotSupportedException or System.ComponentModel.Win32Exception;

    private static string Hash(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 8);

    private static string Unique() => Hash(Guid.NewGuid().ToString());
}
