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

    /// <summary>The client's address.</summary>
    public object Origin => connection.RemoteEndPoint.Address;

    /// <summary>The memory that a request takes while it arrives.</summary>
    public int Part { get; private set; }

    /// <summary>Changes <see cref="Part"/>. This may end any connection.</summary>
    public void KeepPart(int bytes)
    {
        Count(bytes);
        Evict();
    }

    /// <summary>Keeps a whole request until there is room, and posts it. This may end any connection.</summary>
    /// <returns>The result of <paramref name="post"/>; null if the connection closes first.</returns>
    public async ValueTask<int?> PostInTurnAsync(IWaiting reader, int length, int heldBytes, Func<int> post)
    {
        _waitsForRoom = true;
        KeepPart(heldBytes);
        using RoomLine.Place place = intake.Join(reader, length);
        bool hasTurn = await gate.WaitForRoomAsync(place);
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
