using Orleans.Coord.Grains;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>The memory for the calls of one Orleans client, until Orleans has decoded them.</summary>
/// <param name="unfinished">The bytes of all clients that Orleans cannot decode yet.</param>
/// <param name="room">The room for decoded calls.</param>
/// <param name="disconnect">Ends the connection for the given reason.</param>
internal sealed class CallIntake(SharedMemory<CallIntake> unfinished, HeapRoom room, Action<string> disconnect)
{
    private const int PauseMs = 10;
    private const int LoggedMs = 1_000;
    private const string NoRoom = "the silo's memory has no room for its calls (MaxCallHeapPercent)";

    private readonly Lock _lock = new();
    private readonly HeapRoom.Account _account = room.NewAccount();
    private readonly Action<string> _disconnect = disconnect;
    private long _bytes;
    private volatile bool _hasEnded;

    /// <summary>How long calls wait for room. Orleans keeps the answers for absent clients half as long.</summary>
    public int PatienceMs { get; init; } = 20_000;

    /// <summary>Learns of calls that have waited for a second.</summary>
    public GrainRefusals? Refusals { get; init; }

    /// <summary>Ends a wait, so that the silo can stop.</summary>
    public CancellationToken Stopping { get; init; }

    /// <summary>Waits until Orleans may decode the whole calls. Returns false if the connection ends instead.</summary>
    /// <param name="bytes">What the client has sent, and Orleans has not taken yet.</param>
    /// <param name="wholeBytes">How many of them are whole calls.</param>
    /// <param name="heapBytes">What the new ones among them take, once they are decoded.</param>
    public async ValueTask<bool> AdmitAsync(long bytes, long wholeBytes, long heapBytes)
    {
        // An unfinished call grows in the heap too.
        heapBytes += bytes > SharedMemory<CallIntake>.LittleBytes ? Math.Max(0, bytes - _bytes) : 0;
        for (int waitedMs = 0; heapBytes > 0 && !room.TryReserve(_account, heapBytes);)
        {
            Keep(bytes + OrleansSockets.ReadAheadBytes);
            if (_hasEnded || Stopping.IsCancellationRequested)
            {
                return false;
            }

            if (waitedMs >= PatienceMs)
            {
                _disconnect($"{NoRoom}. If its calls are ordinary ones, give the silo more memory");
                return false;
            }

            // Thousands may wait, so they ask less and less often.
            int pauseMs = PauseMs + (waitedMs / 8);
            await Task.Delay(pauseMs);
            if (waitedMs < LoggedMs && waitedMs + pauseMs >= LoggedMs)
            {
                Refusals?.Add($"{NoRoom}, so they wait");
            }

            waitedMs += pauseMs;
        }

        Keep(bytes - wholeBytes);
        return true;
    }

    /// <summary>Orleans has decoded the admitted calls, or will never do so.</summary>
    public void Decoded() => room.Release(_account);

    /// <summary>The connection ends.</summary>
    public void End()
    {
        _hasEnded = true;
        Count(0);
    }

    private void Keep(long bytes)
    {
        Count(bytes);
        while (unfinished.TryEvict(out CallIntake? worst))
        {
            worst.End();
            worst._disconnect("unfinished calls take too much memory (Coord:MaxUnsentBytes)");
        }
    }

    private void Count(long bytes)
    {
        lock (_lock)
        {
            // Small holders never have to go, so they must not use up the limit.
            bytes = _hasEnded || bytes <= SharedMemory<CallIntake>.LittleBytes ? 0 : bytes;
            unfinished.Change(this, _bytes, bytes);
            _bytes = bytes;
        }
    }
}
