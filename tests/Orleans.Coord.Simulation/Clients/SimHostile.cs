using System.Buffers.Binary;
using System.Net;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>
/// A client that means harm: it asks for as much as it can in one request, owns as much as it can, watches everything,
/// and comes back with sessions that it has ended. It keeps to a folder of its own, so that what it does there can be
/// told from what the others do; nobody else may notice it.
/// </summary>
internal sealed partial class SimHostile : ISimClient
{
    /// <summary>All that it writes is here, and in the quotas.</summary>
    public const string Folder = "/h";

    /// <summary>By this the entries of hostile clients are known.</summary>
    public static readonly byte[] AddressText = Encoding.ASCII.GetBytes("127.0.0.66");

    private const int TimeoutMs = SimTimes.SessionMs;
    private const int PingXid = -2;
    private readonly SimWorld _world;
    private readonly SplitMix64 _random;
    private readonly JuteWriter _frames = new();
    private SimConnection? _connection;
    private byte[] _password = new byte[CoordLimits.PasswordBytes];
    private long _lastZxid;
    private long _lastHeardUs;
    private long _lastPingUs;
    private bool _welcomed;
    private bool _quiet;
    private int _xid;

    public SimHostile(SimWorld world, int id)
    {
        _world = world;
        Id = id;
        _random = new SplitMix64((world.Seed << 9) ^ (ulong)id);
        _favourite = (id % 3) switch { 0 => 9, 1 => 4, _ => _random.Below(Attacks) };
        world.Time.After(_random.Below(100_000), Act);
    }

    public int Id { get; }

    public IPEndPoint Address { get; } = new(IPAddress.Parse("127.0.0.66"), 40000);

    /// <summary>The session it has; 0 for none.</summary>
    public long SessionId { get; private set; }

    /// <summary>It does nothing any more.</summary>
    public void Quieten()
    {
        _quiet = true;
        Drop();
    }

    public void Closed(SimConnection connection, string reason)
    {
        if (connection == _connection)
        {
            Drop();
        }
    }

    public void Receive(SimConnection connection, byte[] bytes)
    {
        for (int at = 0; at < bytes.Length && connection == _connection;)
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(at));
            _lastHeardUs = _world.NowUs;
            Take(bytes.AsSpan(at + sizeof(int), length));
            at += sizeof(int) + length;
        }
    }

    public override string ToString() =>
        $"hostile {Id}: session 0x{SessionId:x} {(_welcomed ? "served by " + _connection!.MemberId : "not served")}";

    private void Act()
    {
        if (_quiet)
        {
            return;
        }

        _world.Time.After(1000 + _random.Below(60_000), Act);
        if (_connection is null)
        {
            Connect();
        }
        else if (_world.NowUs - _lastHeardUs > TimeoutMs * 1000L)
        {
            Drop();
        }
        else if (_welcomed)
        {
            if (_world.NowUs - _lastPingUs > TimeoutMs * 300L)
            {
                _lastPingUs = _world.NowUs;
                Frame(PingXid, OpCode.Ping, []);
            }

            Attack();
            Flush();
        }
    }

    private void Connect()
    {
        if (_random.PickOf(_world.Servers).Process is not { IsAlive: true } process)
        {
            return;
        }

        _welcomed = false;
        _lastHeardUs = _world.NowUs;
        _connection = new SimConnection(_world, this, process);
        _world.Connected(_connection);
        _world.Trace.Add(_world.NowUs, TraceKind.Connects, 100 + Id, process.Id, SessionId);
        _connection.Connect(new ConnectRequest(0, _lastZxid, TimeoutMs, SessionId, _password, false, true));
    }

    private void Take(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        if (!_welcomed)
        {
            reader.ReadInt();
            int timeout = reader.ReadInt();
            SessionId = timeout == 0 ? 0 : reader.ReadLong();
            _password = timeout == 0 ? new byte[CoordLimits.PasswordBytes] : reader.ReadBuffer().ToArray();
            if (timeout == 0)
            {
                _lastZxid = 0;
                Drop();
                return;
            }

            _welcomed = true;
            _world.Model.OnHostile(SessionId);
            SetOut();
            Flush();
            return;
        }

        int xid = reader.ReadInt();
        long zxid = reader.ReadLong();
        _lastZxid = Math.Max(_lastZxid, zxid);
        CoordErrorCode code = xid < 0 ? CoordErrorCode.Ok : (CoordErrorCode)reader.ReadInt();
        if (code == CoordErrorCode.Ok && xid > 0)
        {
            code = FirstError(reader.Rest);
        }

        if (code != CoordErrorCode.Ok)
        {
            _world.Harm!.OnRefused(code);
        }
    }

    // A transaction that failed answers with an error for each operation: the first that is one.
    private static CoordErrorCode FirstError(ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        while (reader.ReadInt() == (int)OpCode.Error && !reader.ReadBool() && !reader.Failed)
        {
            reader.ReadInt();
            var code = (CoordErrorCode)reader.ReadInt();
            if (code is not (CoordErrorCode.Ok or CoordErrorCode.RuntimeInconsistency))
            {
                return code;
            }
        }

        return CoordErrorCode.Ok;
    }

    private void Drop()
    {
        _connection?.Leave(1000 + _random.Below(20_000));
        _connection = null;
        _welcomed = false;
        _frames.Clear();
    }

    private void Send(OpCode op, byte[] body) => Frame(++_xid, op, body);

    private void Frame(int xid, OpCode op, ReadOnlySpan<byte> body)
    {
        _frames.WriteInt(body.Length + (2 * sizeof(int)));
        _frames.WriteInt(xid);
        _frames.WriteInt((int)op);
        _frames.WriteRaw(body);
    }

    private void Flush()
    {
        if (_frames.Length > 0)
        {
            _connection?.Send(_frames.Written.ToArray());
            _frames.Clear();
        }
    }
}
