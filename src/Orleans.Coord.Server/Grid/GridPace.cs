using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Says when the grid's loops run. An idle silo wakes twice a second. But a new namespace takes several steps between
/// the planner and the silos, so a change of the catalog or a request wakes the loops, and they hurry while one begins.
/// </summary>
internal sealed class GridPace
{
    /// <summary>The usual time between two rounds.</summary>
    public const int PeriodMs = 500;

    private const int HurriedPeriodMs = 25;
    private const int HurryMs = 1500;

    private static readonly byte[][] _lookups =
        [.. new[] { GridZnodes.Catalog, GridZnodes.Request, GridZnodes.LocalRequest }.Select(ExistsRequest)];

    private readonly Tree.CallerIdentities _reader = RootTree.Super();
    private readonly JuteWriter _reply = new();
    private volatile TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private (long Applied, long Zxids) _seen;
    private long _hurriesUntilMs;

    /// <summary>Completes at the next change. Take it before a round, and pause with it afterwards.</summary>
    public Task Changed => _changed.Task;

    /// <summary>Makes the next rounds follow each other quickly, for a moment.</summary>
    public void Hurry()
    {
        Volatile.Write(ref _hurriesUntilMs, Environment.TickCount64 + HurryMs);
        Wake();
    }

    /// <summary>Waits for the next round.</summary>
    /// <param name="changed">From before the last round.</param>
    /// <param name="isIdle">Whether there is no namespace, so that the period may be twice as long.</param>
    /// <param name="stop">Ends the wait.</param>
    public Task PauseAsync(Task changed, bool isIdle, CancellationToken stop)
    {
        // A timer that fires a little early must not cause a second round.
        const int LeastMs = 20;
        long now = Environment.TickCount64;
        int periodMs = isIdle ? 2 * PeriodMs : PeriodMs;
        // Both loops sleep until the same moment, so that an idle silo wakes once for them.
        int waitMs = now < Volatile.Read(ref _hurriesUntilMs)
            ? HurriedPeriodMs
            : LeastMs + periodMs - (int)((now + LeastMs) % periodMs);
        return Task.WhenAny(changed, Task.Delay(waitMs, stop));
    }

    /// <summary>Looks for changes, in the turns of the root group's member.</summary>
    public void AfterTurn(Replica root)
    {
        if (root.Machine.LastApplied == _seen.Applied)
        {
            return;
        }

        long zxids = 0;
        foreach (byte[] lookup in _lookups)
        {
            _reply.Clear();
            bool exists = root.Machine.Read(OpCode.Exists, lookup, sessionId: 0, _reader, _reply) == CoordErrorCode.Ok;
            zxids += exists ? new JuteReader(_reply.Written).ReadStat().Mzxid : 0;
        }

        if (zxids != _seen.Zxids)
        {
            Wake();
        }

        _seen = (root.Machine.LastApplied, zxids);
    }

    private static byte[] ExistsRequest(string path)
    {
        var request = new JuteWriter();
        WatchedPathRequest.Write(request, path, watch: false);
        return request.Written.ToArray();
    }

    private void Wake() =>
        Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
}
