using System.Net;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Simulation;

/// <summary>
/// One connection between a client and a process: bytes come in order in both directions, until the link is cut;
/// from then on none of that direction come, and neither side is told. Like a socket of the gateway, it has an account
/// with the member's budgets: output counts until it has arrived, and requests are read only while there is room.
/// </summary>
internal sealed class SimConnection(SimWorld world, ISimClient client, SimProcess process)
    : IClientConnection, IAccountOwner
{
    private readonly Queue<byte[]> _unread = [];
    private bool _waitsForRoom;
    private long _unsent;
    private bool _queued;
    private bool _serverClosed;
    private bool _isClosedByClient;
    private bool _stalledUp;
    private bool _stalledDown;
    private long _nextUpUs;
    private long _nextDownUs;
    private string? _closing;

    public IPEndPoint RemoteEndPoint => client.Address;

    public JuteWriter Output { get; } = new(256);

    public object? Attachment { get; set; }

    bool IClientConnection.SeesClientClose => true;

    bool IClientConnection.IsClosedByClient => _isClosedByClient;

    public bool IsOutputFull => Account.IsOutputFull;

    public int MemberId => process.Id;

    public SimProcess Process => process;

    /// <summary>Whether the process at the other end is still there.</summary>
    public bool HasPeer => process.IsAlive;

    /// <summary>Whether bytes still pass in both directions.</summary>
    public bool IsWhole => !_stalledUp && !_stalledDown;

    private ClientAccount Account => field ??= process.Budgets.Open(this, WindowOf(client is SimHostile));

    /// <summary>The client reads nothing more, and goes on sending.</summary>
    public void StopReading() => _stalledDown = true;

    /// <summary>Asks for a session.</summary>
    public void Connect(ConnectRequest request) =>
        Up(() => process.Post(replica => replica.Connect(this, request)));

    /// <summary>Sends whole frames.</summary>
    public void Send(byte[] frames) => Up(() =>
    {
        _unread.Enqueue(frames);
        Read();
    });

    public void Readable() => world.Time.After(0, () =>
    {
        _waitsForRoom = false;
        Read();
    });

    public void Evict(string reason)
    {
        SimViolationException.Unless(
            _stalledDown, "admission", $"client {client.Id} reads its replies, but is closed: {reason}");
        world.Harm?.OnLimit(reason);
        Close(reason);
    }

    /// <summary>The client leaves; the member hears of it, perhaps much later, or never.</summary>
    public void Leave(long delayUs)
    {
        _stalledDown = true;
        if (!_stalledUp)
        {
            world.Time.At(Math.Max(_nextUpUs, world.NowUs + delayUs), ClosedByClient);
        }
    }

    /// <summary>Something between the two resets the member's side. The client hears nothing more.</summary>
    public void ResetAtMember()
    {
        _stalledUp = _stalledDown = true;
        world.Time.At(Math.Max(_nextUpUs, world.NowUs), ClosedByClient);
    }

    /// <summary>The member's host drops the connection, and the client does not hear of it.</summary>
    public void DropAtMember()
    {
        _stalledUp = _stalledDown = true;
        world.Time.At(Math.Max(_nextUpUs, world.NowUs), Disconnected);
    }

    /// <summary>Something between the two resets the client's side, at the latest after so long.</summary>
    public void ResetAtClient(long delayUs) => world.Time.After(delayUs, () => client.Closed(this, "reset"));

    public void FlushAfterTurn()
    {
        if (!_queued)
        {
            _queued = true;
            process.FlushLater(this);
        }
    }

    public void Close(string reason)
    {
        _closing ??= reason;
        FlushAfterTurn();
    }

    public void Close(string reason, ClosingKind kind)
    {
        SimViolationException.Unless(kind != ClosingKind.Fault, "faults", $"client {client.Id} is cut: {reason}");
        if (kind == ClosingKind.Limit)
        {
            Refused(reason);
        }

        Close(reason);
    }

    public void Refused(string reason)
    {
        // Normal clients probe this limit on purpose, and the model checks each answer.
        if (reason == Tree.WriteRefusals.Unanswered)
        {
            return;
        }

        SimViolationException.Unless(
            client is SimHostile, "hostile clients", $"a limit hits client {client.Id}, who did no harm: {reason}");
        world.Harm!.OnLimit(reason);
    }

    /// <summary>The turn is over: what it wrote goes out.</summary>
    public void Flush()
    {
        _queued = false;
        if (_serverClosed)
        {
            Output.Clear();
            return;
        }

        if (Output.Length > 0)
        {
            byte[] bytes = Output.Written.ToArray();
            Output.Clear();
            if (client is SimHostile)
            {
                HostileChecker.OnOutput(bytes);
            }
            else
            {
                process.LongestOrdinaryReply = Math.Max(process.LongestOrdinaryReply, LongestFrame(bytes));
            }

            Down(() =>
            {
                Account.Moved(bytes.Length);
                CountUnsent(-bytes.Length);
                client.Receive(this, bytes);
            });
            Account.IsSendBlocked = _stalledDown;
            CountUnsent(bytes.Length);
        }

        if (_closing is { } reason)
        {
            _serverClosed = true;
            Down(() => client.Closed(this, reason));
            world.Time.After(100, Disconnected);
        }
    }

    /// <summary>The process has ended: the client's machine is told, if anything reaches it.</summary>
    public void Broken() => Down(() => client.Closed(this, "the member is gone"));

    // An ordinary client's requests never wait here, because no sweep keeps its session alive meanwhile.
    private static ConnectionWindow WindowOf(bool isHostile) => isHostile
        ? new(RequestBytes: 4_000, Requests: 100, ReplyBytes: 16_000, FreeBytes: 200)
        : new(RequestBytes: int.MaxValue, Requests: int.MaxValue, ReplyBytes: 1_000, FreeBytes: 200);

    private static int LongestFrame(ReadOnlySpan<byte> frames)
    {
        int longest = 0;
        while (!frames.IsEmpty)
        {
            int length = sizeof(int) + System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(frames);
            longest = Math.Max(longest, length);
            frames = frames[length..];
        }

        return longest;
    }

    private void Read()
    {
        while (!_waitsForRoom && _unread.TryPeek(out byte[]? bytes))
        {
            _waitsForRoom = client is SimHostile && !Account.MayRead(bytes.Length);
            if (!_waitsForRoom)
            {
                var frames = new Frames(_unread.Dequeue(), Account);
                Account.AddRequests(bytes.Length, count: 1);
                process.Post(replica => replica.Receive(this, frames));
            }
        }
    }

    private void CountUnsent(int more)
    {
        if (Account.HoldReplies(_unsent += more))
        {
            process.Post(replica => replica.Drained(this));
        }
    }

    private void ClosedByClient()
    {
        _isClosedByClient = true;
        Disconnected();
    }

    private void Disconnected()
    {
        Account.Close();
        process.Post(replica => replica.Disconnected(this));
    }

    private void Up(Action arrive)
    {
        _stalledUp |= world.Network.IsClientCut(client.Id, process.Id);
        if (!_stalledUp)
        {
            _nextUpUs = Math.Max(_nextUpUs, world.NowUs + world.Network.Delay());
            world.Time.At(_nextUpUs, arrive);
        }
    }

    private void Down(Action arrive)
    {
        _stalledDown |= world.Network.IsClientCut(client.Id, process.Id);
        if (!_stalledDown)
        {
            _nextDownUs = Math.Max(_nextDownUs, world.NowUs + world.Network.Delay());
            world.Time.At(_nextDownUs, arrive);
        }
    }

    private sealed class Frames(byte[] bytes, ClientAccount account) : ClientFrames
    {
        private bool _released;

        public override ReadOnlyMemory<byte> Bytes => bytes;

        public override void Release()
        {
            SimViolationException.Unless(!_released, "buffers", "frames were given back twice");
            _released = true;
            account.RemoveRequests(bytes.Length, count: 1);
        }
    }
}
