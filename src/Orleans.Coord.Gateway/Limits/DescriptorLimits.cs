namespace Orleans.Coord.Gateway;

/// <summary>
/// How many clients the process can serve. At its start .NET raises the soft limit of open files to the hard one.
/// </summary>
public static class DescriptorLimits
{
    // For the log, snapshots, links to members, and files that libraries open.
    private const int ForFiles = 96;
    private const int LeastOthers = 64;
    private const int LeastReserve = 128;

    // Strangers may fill all other ports at the same time.
    private const int Reserve = ForFiles + CoordLimits.MaxAdminConnections + CoordLimits.MaxStrangers + LeastOthers;
    private const int Least = 8;

    // A large tree has a long log, and each segment stays open. So a higher limit must give the log more too.
    private const int PartForLog = 64;

    /// <summary>The most connections that leave enough descriptors for everything else.</summary>
    /// <param name="wanted">What the operator wants; 0 for as many as possible.</param>
    public static int MaxConnections(int wanted) => MaxConnections(
        wanted, ProcessFigures.MaxFileDescriptors(), ProcessFigures.OpenFileDescriptors());

    /// <summary>The same for given figures; −1 where they are unknown.</summary>
    internal static int MaxConnections(int wanted, long limit, long open)
    {
        if (limit < 0)
        {
            return wanted;
        }

        long room = Math.Clamp(RoomOf(limit, open), Least, int.MaxValue);
        return wanted == 0 ? (int)room : (int)Math.Min(wanted, room);
    }

    // If there are few descriptors, clients get half of them. The log then waits while strangers fill all ports.
    private static long RoomOf(long limit, long open)
    {
        long free = limit - Math.Max(0, open);
        return free - Math.Clamp(free / 2, LeastReserve, Reserve + (Math.Max(0, free) / PartForLog));
    }
}
