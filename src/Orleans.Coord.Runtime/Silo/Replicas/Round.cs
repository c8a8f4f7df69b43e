using System.Diagnostics;
using Orleans.Coord.Runtime.Sockets;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// A thread that brings letters for many replicas posts them all, and runs their turns afterwards. It is the thread of
/// sockets, of the namespaces' clock or of their heartbeats. So no replica may keep it for long: busy ones go on in
/// threads of their own.
/// </summary>
internal static class Round
{
    // After this time the remaining replicas get not even one turn on this thread.
    private const int LongestMs = 20;

    // A round with more bytes has a longer turn. The log's own thread can then begin to write during that turn.
    private const int SmallBytes = 1024;

    [ThreadStatic]
    private static List<ReplicaPump>? _posted;

    [ThreadStatic]
    private static (bool IsOpen, long Bytes) _state;

    /// <summary>From now on, this thread's posts start no turns.</summary>
    public static void Begin() => (_state, _posted) = ((true, 0), _posted ?? []);

    /// <summary>Notes a post. Returns false outside a round.</summary>
    public static bool TryDefer(ReplicaPump pump, int bytes)
    {
        if (!_state.IsOpen)
        {
            return false;
        }

        _state.Bytes += bytes;
        if (_posted is not [.., var last] || last != pump)
        {
            _posted!.Add(pump);
        }

        return true;
    }

    /// <summary>Runs the turns.</summary>
    /// <param name="isFull">Whether more sockets wait, unseen by any scheduler. Then this thread only reads.</param>
    /// <param name="mayBlock">Says for the only replica of a round whether this thread may wait for its disk.</param>
    public static void End(bool isFull = false, Predicate<ReplicaPump>? mayBlock = null)
    {
        (List<ReplicaPump> posted, bool isSmall) = (_posted!, _state.Bytes <= SmallBytes);
        (_state, _posted) = (default, null);
        (long began, long endOfLoan) = (Stopwatch.GetTimestamp(), ReplicaPump.EndOfLoan());
        foreach (ReplicaPump pump in posted)
        {
            if (isFull || Stopwatch.GetElapsedTime(began).TotalMilliseconds > LongestMs)
            {
                pump.RunPostedAside();
            }
            else
            {
                pump.RunPosted(endOfLoan, writes: isSmall && posted.Count == 1 && mayBlock?.Invoke(pump) == true);
            }
        }

        posted.Clear();
        _posted = posted;
    }

    /// <summary>Runs work as one round.</summary>
    public static void Run(Action work) => Run(work, aside: false);

    /// <summary>Leaves the turns to this thread's open round, or else to the replicas' own threads.</summary>
    public static void RunAside(Action work)
    {
        if (_state.IsOpen)
        {
            work();
        }
        else
        {
            Run(work, aside: true);
        }
    }

    private static void Run(Action work, bool aside)
    {
        Begin();
        try
        {
            work();
        }
        finally
        {
            End(isFull: aside);
        }
    }
}

/// <summary>The rounds of a poller that serves several replicas. Only one of its threads may wait for a disk.</summary>
internal sealed class SharedRounds : IRoundObserver
{
    private readonly Lock _blocking = new();

    private Predicate<ReplicaPump> TryBlock => field ??= _ => _blocking.TryEnter();

    public void BeginRound() => Round.Begin();

    public void EndRound(bool isFull)
    {
        Round.End(isFull, TryBlock);
        if (_blocking.IsHeldByCurrentThread)
        {
            _blocking.Exit();
        }
    }
}
