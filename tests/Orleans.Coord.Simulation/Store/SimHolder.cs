using System.Net;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Simulation;

/// <summary>What a holder does while it has the lock.</summary>
internal enum HolderKind
{
    /// <summary>It only pings, and trusts its session for a time-out after it has sent an answered ping.</summary>
    Idle,

    /// <summary>The same, and it writes.</summary>
    Writing,

    /// <summary>A ZooKeeper client that reads. It sends no pings, and trusts its lock while it is connected.</summary>
    Reading,
}

/// <summary>A client with a session of its own, which takes the one lock again and again.</summary>
internal sealed class SimHolder(SimStoreWorld world, HolderKind kind, int timeoutMs, bool isInside)
{
    private const string Lock = "/lock";
    private const int StepMs = 250;

    private Connection? _connection;
    private SimOwnerReplica? _owner;
    private long _sessionId;
    private byte[] _password = new byte[CoordLimits.PasswordBytes];
    private long _lastZxid;
    private long _confirmedMs;
    private long _heardMs;
    private long _pingedMs;
    private long _releaseAtMs;
    private bool _hasLock;
    private bool _isInDoubt;

    /// <summary>Whether its application would use the lock now.</summary>
    public bool Believes => _hasLock && (kind == HolderKind.Reading
        ? _connection is { IsClosed: false, IsWelcomed: true } && world.NowMs < _heardMs + (timeoutMs * 2 / 3)
        : world.NowMs < _confirmedMs + (timeoutMs * 19 / 20));

    public void Step()
    {
        world.Scheduler.After(StepMs * 1000, Step);
        bool isSilent = world.NowMs >= _heardMs + (timeoutMs * 2 / 3);
        if ((_isInDoubt && _connection is null) || (_hasLock && kind != HolderKind.Reading && !Believes))
        {
            Forget();
        }

        if (_connection is { } old && (old.IsClosed || isSilent))
        {
            Leave();
        }
        else if (_connection is null)
        {
            Connect();
        }
        else if (_connection.IsWelcomed)
        {
            Work(_connection);
        }
    }

    public override string ToString() => $"the {kind} holder of session 0x{_sessionId:x} with {timeoutMs} ms";

    private void Connect()
    {
        // A client inside the owner's silo finds no other owner until that silo learns that it is deposed.
        if (!world.AreHoldersAway && !(world.IsHolderAway && _hasLock)
            && (isInside && _owner is { IsOver: false } ? _owner : world.PickServing()) is { } owner)
        {
            _owner = owner;
            (_connection, _heardMs, _pingedMs) = (new Connection(this, owner), world.NowMs, world.NowMs);
            owner.Connect(_connection, new(0, _lastZxid, timeoutMs, _sessionId, _password, false, true));
        }
    }

    private void Leave()
    {
        if (_connection is { } old)
        {
            old.Close("the client has left");
            old.Owner.Post(replica => replica.Disconnected(old));
            _connection = null;
        }
    }

    // It does not know whether it has the lock, or no longer trusts it. So it leaves the session to expire.
    private void Forget()
    {
        Leave();
        (_sessionId, _hasLock, _isInDoubt) = (0, false, false);
    }

    private void Work(Connection connection)
    {
        if (kind != HolderKind.Reading && !connection.AwaitsPing && world.NowMs >= _pingedMs + (timeoutMs / 3))
        {
            (connection.AwaitsPing, _pingedMs) = (true, world.NowMs);
            connection.Send(OpCode.Ping, static _ => { });
        }

        if (connection.Awaited is not null)
        {
            return;
        }

        if (!_hasLock && world.Random.OneIn(4))
        {
            _isInDoubt = true;
            connection.Send(OpCode.Create, static body =>
            {
                body.WriteString(Lock);
                body.WriteBuffer([]);
                body.WriteInt(1);
                body.WriteInt((int)Permissions.All);
                body.WriteString("world");
                body.WriteString("anyone");
                body.WriteInt(1);
            });
        }
        else if (_hasLock && world.NowMs >= _releaseAtMs && !world.HoldersKeep)
        {
            (_hasLock, _isInDoubt) = (false, true);
            connection.Send(OpCode.Delete, static body =>
            {
                body.WriteString(Lock);
                body.WriteInt(-1);
            });
        }
        else if (kind == HolderKind.Writing)
        {
            connection.Send(OpCode.SetData, static body =>
            {
                body.WriteString("/");
                body.WriteBuffer(new byte[200]);
                body.WriteInt(-1);
            });
        }
        else if (kind == HolderKind.Reading)
        {
            connection.Send(OpCode.GetData, static body =>
            {
                body.WriteString("/");
                body.WriteBool(false);
            });
        }
    }

    private void Take(Connection connection, ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        if (!connection.IsWelcomed)
        {
            reader.ReadInt();
            if (reader.ReadInt() == 0)
            {
                Forget();
                return;
            }

            (_sessionId, _password) = (reader.ReadLong(), reader.ReadBuffer().ToArray());
            (connection.IsWelcomed, _confirmedMs) = (true, _pingedMs);
            _heardMs = kind == HolderKind.Reading ? world.NowMs : _pingedMs;
            world.Checker.Returned(this);
            return;
        }

        (int xid, long zxid, var code) = (reader.ReadInt(), reader.ReadLong(), (CoordErrorCode)reader.ReadInt());
        _lastZxid = Math.Max(_lastZxid, zxid);
        _heardMs = kind == HolderKind.Reading ? world.NowMs : _heardMs;
        if (xid == WireFrames.PingXid)
        {
            (connection.AwaitsPing, _confirmedMs, _heardMs) = (false, _pingedMs, _pingedMs);
            return;
        }

        OpCode? answered = connection.Awaited;
        (connection.Awaited, _isInDoubt) = (null, false);
        if (code == CoordErrorCode.Ok && answered == OpCode.Create)
        {
            (_hasLock, _releaseAtMs) = (true, world.NowMs + world.Random.Pick(500, 3000, 30_000));
            world.Checker.Granted(this, token: zxid);
        }
        else if (code == CoordErrorCode.Ok && answered == OpCode.SetData)
        {
            (_, _, _, long mtime) = (reader.ReadLong(), reader.ReadLong(), reader.ReadLong(), reader.ReadLong());
            world.Checker.Wrote(zxid, version: reader.ReadInt(), mtime);
        }
    }

    /// <summary>A connection to one owner. It has no delay, and no fault of its own.</summary>
    internal sealed class Connection(SimHolder holder, SimOwnerReplica owner) : IClientConnection
    {
        private int _xid;

        public SimOwnerReplica Owner => owner;

        public IPEndPoint RemoteEndPoint { get; } = new(IPAddress.Loopback, 40000);

        public JuteWriter Output { get; } = new();

        public object? Attachment { get; set; }

        public bool IsClosed { get; private set; }

        public bool IsWelcomed { get; set; }

        public bool AwaitsPing { get; set; }

        public OpCode? Awaited { get; set; }

        public void Send(OpCode op, Action<JuteWriter> body)
        {
            var frame = new JuteWriter();
            frame.WriteInt(0);
            frame.WriteInt(op == OpCode.Ping ? WireFrames.PingXid : ++_xid);
            frame.WriteInt((int)op);
            body(frame);
            frame.PatchInt(0, frame.Length - sizeof(int));
            Awaited = op == OpCode.Ping ? Awaited : op;
            owner.Post(replica => replica.Receive(this, new Frames(frame.Written.ToArray())));
        }

        public void Flush()
        {
            var frames = new JuteReader(Output.Written);
            while (!frames.Rest.IsEmpty && holder._connection == this)
            {
                holder.Take(this, frames.ReadBuffer());
            }

            Output.Clear();
        }

        public void FlushAfterTurn()
        {
        }

        public void Close(string reason) => IsClosed = true;
    }

    private sealed class Frames(byte[] bytes) : ClientFrames
    {
        public override ReadOnlyMemory<byte> Bytes => bytes;

        public override void Release()
        {
        }
    }
}
