using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Coord.Runtime.Sockets;

/// <summary>What has happened to a socket. The values are those of epoll_ctl(2).</summary>
[Flags]
internal enum SocketEvents
{
    Readable = 0x1,

    /// <summary>TCP's urgent data has come. A read stops there, even if more bytes follow.</summary>
    Urgent = 0x2,
    Writable = 0x4,

    /// <summary>The connection is broken, or the other side has closed its half.</summary>
    Ended = 0x8 | 0x10 | 0x2000,
    All = Readable | Urgent | Writable | Ended,
}

/// <summary>
/// Linux's epoll(7), edge-triggered. Several threads may wait at once. Each event wakes only one of them.
/// </summary>
internal sealed class Epoll : IDisposable
{
    private const int CloseOnExec = 0x80000;
    private const int AddOperation = 1;
    private const int EdgeTriggered = 1 << 31;
    private const int Interrupted = 4;
    private const int NoSocket = -1;

    // struct epoll_event begins with one word for the events, and ends with two for the key. Only x86 has no gap.
    private static readonly int _eventWords =
        RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 3 : 4;

    private readonly SafeFileHandle _handle = new(Create(CloseOnExec), ownsHandle: true);
    private readonly SafeFileHandle _alarm = new(CreateCounter(0, CloseOnExec), ownsHandle: true);

    private Epoll()
    {
    }

    /// <summary>Returns null on other systems, or if the kernel refuses.</summary>
    public static Epoll? TryCreate()
    {
        if (!OperatingSystem.IsLinux())
        {
            return null;
        }

        var epoll = new Epoll();
        if (epoll.TryAdd(epoll._alarm, (int)SocketEvents.Readable, NoSocket))
        {
            return epoll;
        }

        epoll.Dispose();
        return null;
    }

    /// <summary>Makes a buffer for <see cref="Wait"/>.</summary>
    public static int[] NewBuffer(int events) => new int[events * _eventWords];

    /// <summary>Reads one event of a buffer.</summary>
    public static (int Key, SocketEvents Events) Read(int[] buffer, int number) =>
        (buffer[((number + 1) * _eventWords) - 2], (SocketEvents)buffer[number * _eventWords]);

    /// <summary>Watches a socket until it is closed. Returns false if the kernel refuses.</summary>
    public bool TryAdd(SafeHandle socket, int key) => TryAdd(socket, (int)SocketEvents.All | EdgeTriggered, key);

    /// <summary>Waits for events. Returns their number, which may be 0.</summary>
    public int Wait(int[] buffer)
    {
        int count = WaitForEvents(_handle, buffer, buffer.Length / _eventWords, Timeout.Infinite);
        Invariant.Check(count >= 0 || Marshal.GetLastPInvokeError() == Interrupted);
        return Math.Max(0, count);
    }

    /// <summary>Ends all waits, now and later. They get an event with a negative key.</summary>
    public void EndWaits() => Invariant.Check(RaiseCounter(_alarm, 1) == 0);

    public void Dispose()
    {
        _handle.Dispose();
        _alarm.Dispose();
    }

    private bool TryAdd(SafeHandle file, int events, int key)
    {
        int[] wanted = NewBuffer(1);
        (wanted[0], wanted[^2]) = (events, key);
        return Control(_handle, AddOperation, file, wanted) == 0;
    }

    [DllImport("libc", EntryPoint = "epoll_create1")]
    private static extern int Create(int flags);

    [DllImport("libc", EntryPoint = "epoll_ctl")]
    private static extern int Control(SafeHandle epoll, int operation, SafeHandle file, [In] int[] wanted);

    [DllImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    private static extern int WaitForEvents(SafeHandle epoll, [Out] int[] events, int most, int timeoutMs);

    [DllImport("libc", EntryPoint = "eventfd")]
    private static extern int CreateCounter(uint value, int flags);

    [DllImport("libc", EntryPoint = "eventfd_write")]
    private static extern int RaiseCounter(SafeHandle counter, ulong value);
}
