namespace Orleans.Coord.Gateway;

/// <summary>
/// The requests of one connection that wait for their own client: the part of one that has arrived, and those that the
/// gate has parked. All connections share a limit on their memory. Any thread may call this.
/// </summary>
internal sealed class UnfinishedRequests(
    ClientConnection connection, IntakeGate gate, SharedMemory<UnfinishedRequests> all)
{
    private readonly Lock _lock = new();
    private long _counted;

    /// <summary>The memory that a request takes while it arrives.</summary>
    public int Part { get; private set; }

    /// <summary>Changes <see cref="Part"/>. This may end any connection.</summary>
    public void KeepPart(int bytes)
    {
        Count(bytes);
        Evict();
    }

    /// <summary>Parks the requests of a client that does not read, and counts again. May end any connection.</summary>
    public void Sweep(bool isStalled)
    {
        if (isStalled)
        {
            gate.Park();
        }

        if (isStalled || Volatile.Read(ref _counted) > 0)
        {
            Count(part: null);
            Evict();
        }
    }

    private void Count(int? part)
    {
        lock (_lock)
        {
            Part = part ?? Part;
            long bytes = Part + gate.ParkedBytes;
            all.Change(this, _counted, bytes);
            _counted = bytes;
        }
    }

    private void Evict()
    {
        while (all.TryEvict(out UnfinishedRequests? other))
        {
            other.End();
        }
    }

    private void End()
    {
        string fault =
            gate.ParkedBytes > 0 ? "its requests wait until it reads its replies" : "it left a request unfinished";
        gate.Stop();
        Count(part: 0);
        connection.Abort($"{fault}, and others need the memory (Coord:MaxLargeRequestsBytes)");
    }
}
