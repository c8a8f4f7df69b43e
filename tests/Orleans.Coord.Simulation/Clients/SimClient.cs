using System.Buffers.Binary;
using System.Net;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Simulation;

/// <summary>
/// A client that speaks the wire protocol as stock clients do: it keeps its session over reconnects to any member,
/// pings, pipelines, arms its watches again, and trusts its session only up to a time-out after the sending of its
/// last answered ping.
/// </summary>
internal sealed partial class SimClient : ISimClient
{
    private const int PingXid = -2;
    private const int EventXid = -1;

    /// <summary>Where all clients have children.</summary>
    public const string Folder = "/d";

    private readonly ClientWork _work;
    private readonly ClientRegisters _registers;
    private readonly ClientChanges _changes;
    private readonly ClientWatches _watches;
    private readonly Queue<SimRequest> _pending = new();
    private readonly Queue<long> _pingsSentUs = new();
    private readonly JuteWriter _frames = new();
    private SimConnection? _connection;
    private long _lastZxid;
    private long _connectSentUs;
    private long _connectNotBeforeUs;
    private long _lastHeardUs;
    private long _lastPingUs;
    private int _xid;
    private bool _welcomed;
    private bool _silent;
    private bool _quiet;

    public SimClient(SimWorld world, int id, bool locks)
    {
        World = world;
        Id = id;
        Lock = new ClientLock(this, locks);
        Operator = world.Options.HasOperator && id == 1 ? new ClientOperator(this) : null;
        Random = new SplitMix64(world.Random.Next());
        TimeoutMs = SimTimes.SessionMs * Random.Between(1, 2);
        Extras = new SplitMix64((world.Seed << 8) ^ (ulong)id);
        // In this order, because each part draws what it does.
        Numbers = new ClientNumbers(this);
        Linearizes = Extras.OneIn(2);
        _changes = new ClientChanges(this);
        Locality = new ClientLocality(this);
        _registers = new ClientRegisters(this);
        _watches = new ClientWatches(this);
        _work = new ClientWork(this, _registers);
        Grace = new ClientGrace(this);
        world.Time.After(Random.Below(50_000), Act);
    }

    public int Id { get; }

    public SimWorld World { get; }

    /// <summary>Decides what all clients do.</summary>
    public SplitMix64 Random { get; }

    /// <summary>Decides what only some clients do, so that it changes nothing else that is drawn.</summary>
    public SplitMix64 Extras { get; }

    /// <summary>The session time-out that it asks for.</summary>
    public int TimeoutMs { get; }

    /// <summary>Whether its linearizable reads are one request, without a sync.</summary>
    public bool Linearizes { get; }

    public ClientNumbers Numbers { get; }

    public ClientLocality Locality { get; }

    public ClientLock Lock { get; }

    public ClientGrace Grace { get; }

    /// <summary>Its present connection, if it has one.</summary>
    public SimConnection? Connection => _connection;

    /// <summary>What it does as the operator, if it is the one who changes the membership.</summary>
    public ClientOperator? Operator { get; }

    public IPEndPoint Address { get; } = new(IPAddress.Loopback, 40000);

    /// <summary>The session it has, or has had last; 0 before the first.</summary>
    public long SessionId { get; private set; }

    /// <summary>The password of its session.</summary>
    public byte[] Password { get; private set; } = new byte[CoordLimits.PasswordBytes];

    /// <summary>Until when it may rely on its session, virtual time.</summary>
    public long BelievesUntilUs { get; private set; }

    /// <summary>Whether it said goodbye to its session, which then may end at any time.</summary>
    public bool SaidGoodbye { get; private set; }

    /// <summary>Whether it is connected and its session's answers come.</summary>
    public bool IsServed => _welcomed && _connection is not null;

    /// <summary>It fell silent for good; its session must expire.</summary>
    public bool IsSilent => _silent;

    /// <summary>Writes answered with success.</summary>
    public int Acknowledged { get; private set; }

    public bool IsIdle => _pending.Count == 0 && Numbers.AllAnswered;

    /// <summary>The newest state that an answer has shown it.</summary>
    public long LastZxid => _lastZxid;

    public long NowUs => World.NowUs;

    /// <summary>Whether it may rely on its session.</summary>
    public bool Believes => NowUs < BelievesUntilUs;

    /// <summary>It does nothing any more, and tells nobody.</summary>
    public void FallSilent()
    {
        _silent = true;
        Drop("falls silent", tell: false);
    }

    /// <summary>Its process is killed, and its machine closes the connection at once.</summary>
    public void Crash()
    {
        _connection?.Leave(delayUs: 1000);
        _connection = null;
        Lock.Lose();
        FallSilent();
    }

    /// <summary>It leaves its member without a word, and goes elsewhere with its session.</summary>
    public void Leave()
    {
        if (!_silent)
        {
            Drop("leaves", tell: true);
        }
    }

    /// <summary>It ends its session.</summary>
    public void SayGoodbye()
    {
        if (IsServed && !SaidGoodbye && !_quiet)
        {
            SaidGoodbye = true;
            Lock.Lose();
            Send(OpCode.CloseSession, [], "", Purpose.Goodbye);
            Flush();
        }
    }

    /// <summary>It only keeps its session alive from now on.</summary>
    public void Quieten() => _quiet = true;

    /// <summary>The connection broke.</summary>
    public void Closed(SimConnection connection, string reason)
    {
        if (connection == _connection)
        {
            Drop(reason, tell: true);
        }
    }

    /// <summary>Bytes arrive: whole frames.</summary>
    public void Receive(SimConnection connection, byte[] bytes)
    {
        for (int at = 0; at < bytes.Length && connection == _connection;)
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(at));
            _lastHeardUs = NowUs;
            if (_welcomed && !Believes)
            {
                Drop("too late: the session may be gone", tell: true);
            }
            else if (_welcomed)
            {
                Take(bytes.AsSpan(at + sizeof(int), length));
            }
            else
            {
                Welcome(bytes.AsSpan(at + sizeof(int), length));
            }

            at += sizeof(int) + length;
        }
    }

    public override string ToString() =>
        $"client {Id}: session 0x{SessionId:x} {(IsServed ? "served by " + _connection!.MemberId : "not served")}"
        + $"{(_silent ? ", silent" : "")}, {_pending.Count} pending, {Acknowledged} acknowledged, zxid {_lastZxid}";

    private void Act()
    {
        if (_silent)
        {
            return;
        }

        World.Time.After(1000 + Random.Below(2000 * World.Options.ThinkMs), Act);
        if (_connection is null)
        {
            if (NowUs >= _connectNotBeforeUs || _quiet)
            {
                Connect();
            }

            return;
        }

        bool lost = _welcomed ? !Believes : NowUs - _connectSentUs > TimeoutMs * 1000L;
        if (lost || NowUs - _lastHeardUs > TimeoutMs * 1000L * 2 / 3)
        {
            Drop("hears nothing", tell: true);
            return;
        }

        if (!_welcomed)
        {
            return;
        }

        if (NowUs - _lastPingUs >= TimeoutMs * 1000L / 3)
        {
            Ping();
        }

        if (!_quiet && _pending.Count < World.Options.Pipeline && !SaidGoodbye)
        {
            Work();
        }

        Flush();
    }

    private void Work()
    {
        if (Locality.Work() || Operator?.Work() == true || Lock.Work())
        {
            return;
        }

        _work.Work();
        Numbers.Probe();
        _work.ReadLinearizably();
        _changes.Follow();
    }

    private void Connect()
    {
        if (Random.PickOf(World.Servers).Process is not { IsAlive: true } process)
        {
            return;
        }

        _welcomed = false;
        _connectSentUs = _lastHeardUs = NowUs;
        _connection = new SimConnection(World, this, process);
        World.Connected(_connection);
        World.Trace.Add(NowUs, TraceKind.Connects, 100 + Id, process.Id, SessionId);
        _connection.Connect(new ConnectRequest(0, _lastZxid, TimeoutMs, SessionId, Password, false, true));
    }

    private void Welcome(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        reader.ReadInt();
        int timeout = reader.ReadInt();
        long session = reader.ReadLong();
        byte[] password = reader.ReadBuffer().ToArray();
        if (timeout == 0)
        {
            World.Sessions.OnRefused(this, _connection!.Process);
            World.Trace.Add(NowUs, TraceKind.Turned, 100 + Id, SessionId);
            LoseSession();
            Drop("no such session", tell: true);
            return;
        }

        SimViolationException.Unless(
            SessionId == 0 || session == SessionId, "session", $"client {Id} was given another session");
        bool isNew = SessionId == 0;
        (SessionId, Password) = (session, password);
        _welcomed = true;
        SaidGoodbye = false;
        Numbers.OnWelcomed();
        _lastPingUs = NowUs;
        World.Trace.Add(NowUs, TraceKind.Welcomed, 100 + Id, session);
        Grace.OnWelcomed();
        Trust(_connectSentUs);
        if (isNew)
        {
            Locality.Begin(_connection!.Process);
        }
        else
        {
            _watches.Rearm();
        }

        Operator?.Begin();
        if (!isNew)
        {
            Numbers.SendUnansweredAgain();
        }

        _changes.Resume();
        Lock.Resume();
        Flush();
    }

    private void Take(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        int xid = reader.ReadInt();
        long zxid = reader.ReadLong();
        var code = (CoordErrorCode)reader.ReadInt();
        if (xid == EventXid)
        {
            Lock.OnEvent(_watches.Take(reader.Rest));
            return;
        }

        if (Grace.TryTake(xid, code))
        {
            return;
        }

        if (xid == ClientOperator.AuthXid)
        {
            // It names no zxid, ZooKeeper's neither.
            SimViolationException.Unless(code == CoordErrorCode.Ok, "reads", $"client {Id} is refused: {code}");
            return;
        }

        // What an event tells must come before anything that shows it.
        _watches.OnSeen(zxid);
        SimRequest? request = null;
        bool asked = xid == PingXid || (_pending.TryDequeue(out request) && request.Xid == xid);
        SimViolationException.Unless(asked, "session order", $"client {Id} got an answer to {xid} out of turn");
        // Only an answer that is repeated names an older zxid: the original one.
        SimViolationException.Unless(
            zxid >= _lastZxid || request is { Number: not 0 }, "session order",
            $"client {Id} saw zxid {_lastZxid} and then {zxid}");
        long before = _lastZxid;
        _lastZxid = Math.Max(before, zxid);
        if (request is null)
        {
            Trust(_pingsSentUs.Dequeue());
            return;
        }

        World.Trace.Add(NowUs, TraceKind.Answered, 100 + Id, zxid, (long)code);
        World.Replies.Check(this, request, before, zxid, code, reader.Rest);
        if (request.Op == OpCode.GetChanges)
        {
            World.Changes.Check(this, _connection!.Process, request, zxid, code, reader.Rest);
        }

        Answered(request, zxid, code, reader.Rest);
    }

    private void Trust(long sentUs)
    {
        // A clock that runs fast elsewhere must not make a session end before its owner gives it up.
        long timeoutUs = TimeoutMs * (1000L - (3 * World.Options.DriftPermille));
        BelievesUntilUs = Math.Max(BelievesUntilUs, sentUs + timeoutUs);
        World.Sessions.OnTrusted(this);
    }

    private void Drop(string why, bool tell)
    {
        World.Trace.Add(NowUs, TraceKind.Dropped, 100 + Id, 0, 0, why);
        _connection?.Leave(tell ? 1000 + Random.Below(Random.OneIn(5) ? 3_000_000 : 20_000) : 10_000_000);
        _connection = null;
        _welcomed = false;
        BelievesUntilUs = Math.Min(BelievesUntilUs, Grace.OnDropped());
        // Sometimes it takes its time, and relies on its session all the same.
        _connectNotBeforeUs = Random.OneIn(5) ? NowUs + Random.Below(TimeoutMs * 1000) : NowUs;
        foreach (SimRequest request in _pending)
        {
            ClientRegisters.OnLost(request);
        }

        _pending.Clear();
        _pingsSentUs.Clear();
        _frames.Clear();
        _watches.OnDropped();
    }

    private void LoseSession()
    {
        SessionId = 0;
        Password = new byte[CoordLimits.PasswordBytes];
        _lastZxid = 0;
        BelievesUntilUs = 0;
        SaidGoodbye = false;
        _watches.Forget();
        Numbers.Forget();
        Lock.Lose();
    }
}
