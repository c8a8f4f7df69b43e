using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>A replica's time: what the clocks say, and how many ticks have passed.</summary>
internal abstract class ReplicaClock : IDisposable
{
    /// <summary>The most ticks that the replica may sleep.</summary>
    public abstract int LongestSleep { get; }

    /// <summary>The number of the last counted tick. It is the same for the clocks of one thread.</summary>
    public virtual long Ticks => 0;

    /// <summary>The present time of the wall clock and of the monotonic clock.</summary>
    public abstract TurnTime Now();

    /// <summary>The ticks that have passed since the last call.</summary>
    public abstract int Take(long nowMs);

    /// <summary>Lets the replica sleep after a turn, for at most this many ticks.</summary>
    public abstract void Sleep(int ticks);

    /// <summary>Stops waking the replica.</summary>
    public abstract void Dispose();
}
