namespace Orleans.Coord.Gateway;

/// <summary>
/// The requests of one connection that cannot go on: the part of one that has arrived, one that waits for room, and
/// those that the gate has parked. All connections share a limit on their memory. Any thread may call this.
/// </summary>
internal sealed class UnfinishedRequests(
    ClientConnection connection, IntakeGate gate, SharedIntake intake, SharedMemory<UnfinishedRequests> all)
{
    private readonly Lock _lock = new();
    private long _counted;
    private volatile bool _waitsForRoom;

    // The place of the request that arrives, if it needed one. Only the read loop uses it.
    private RoomLine.Place? _arrival;

    /// <summary>The client's address.</summary>
    public object Origin => connection.RemoteEndPoint.Address;

    /// <summary>The memory that a request takes while it arrives.</summary>
    public int Part { get; private set; }

    /// <summary>The line in which that request has its turn; null if it needed none.</summary>
    public ArrivalLine? Arrivals { get; private set; }

    /// <summary>Changes <see cref="Part"/>. This may end any connection.</summary>
    public void KeepPart(int bytes)
    {
        Count(bytes);
        Evict();
    }

    /// <summary>The connection is over, so its parked requests count no longer either.</summary>
    public void Close()
    {
        Count(0);
        EndPart();
    }

    /// <summary>The request was posted, or discarded.</summary>
    public void EndPart()
    {
        if (Part > 0)
        {
            Count(0);
        }

        _arrival?.Dispose();
        (_arrival, Arrivals) = (null, null);
    }

    /// <summary>Whether a request of this size needs a turn before more of it is read.</summary>
    public bool NeedsTurn(int bytes) =>
        bytes > InputBuffer.MaxReadBytes && _arrival is null && all.IsShort && intake.Arrivals.IsUsed;

    /// <summary>Waits for that turn. Returns false if the connection closes first.</summary>
    public ValueTask<bool> WaitForTurnAsync(IWaiting reader, int bytes, int heldBytes)
    {
        // Every connection may keep one read while it waits.
        KeepPart(heldBytes > InputBuffer.MaxReadBytes ? Math.Max(Part, heldBytes) : 0);
        Arrivals = intake.Arrivals;
        _arrival = Arrivals.Join(reader, bytes);
        return gate.WaitForRoomAsync(_arrival);
    }

    /// <summary>Keeps a whole request until there is room, and posts it. This may end any connection.</summary>
    /// <returns>The result of <paramref name="post"/>; null if the connection closes first.</returns>
    public async ValueTask<int?> PostInTurnAsync(IWaiting reader, int length, int heldBytes, Func<int> post)
    {
        _waitsForRoom = true;
        KeepPart(heldBytes);
        using RoomLine.Place place = intake.Join(reader, length);
        using ArrivalLine.HeldUp heldUp = new(Arrivals);
        bool hasTurn = await gate.WaitForRoomAsync(place);
        intake.Admit(hasTurn ? length : 0);
        _waitsForRoom = false;
        return hasTurn ? post() : null;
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
        string fault = gate.ParkedBytes > 0 ? "its requests wait until it reads its replies"
            : _waitsForRoom ? "its request found no room among those in progress"
            : "it left a request unfinished";
        if (_waitsForRoom)
        {
            intake.NoteRejected();
        }

        gate.Stop();
        Count(part: 0);
        connection.Abort($"{fault}, and others need the memory (Coord:MaxLargeRequestsBytes)");
    }
}
