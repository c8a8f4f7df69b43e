namespace Orleans.Coord.Wal;

/// <summary>
/// Gives each directory whose threads are parked a moment once a second. All share one thread, which is not the pool's,
/// because a disk may hang.
/// </summary>
internal static class IdleChecks
{
    private static readonly HashSet<BackgroundThreads> _all = [];
    private static readonly ParkedThread _thread = new("coord idle disks", Run);

    public static void Add(BackgroundThreads directory)
    {
        lock (_all)
        {
            _all.Add(directory);
        }

        _thread.Wake();
    }

    public static void Remove(BackgroundThreads directory)
    {
        lock (_all)
        {
            _all.Remove(directory);
        }
    }

    private static BackgroundThreads[] Copy()
    {
        lock (_all)
        {
            return [.. _all];
        }
    }

    private static void Run()
    {
        while (Copy() is { Length: > 0 } all)
        {
            Array.ForEach(all, static directory => directory.CheckIfParked());
            Thread.Sleep(BackgroundThreads.CheckMs);
        }
    }
}
