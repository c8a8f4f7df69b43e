using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Jute;
using Orleans.Coord.Migration.Import;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Answers the reads of a live import. The root's children are /0, /1 and so on.</summary>
internal sealed class FakeZooKeeper(int leaves) : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    /// <summary>Changes each frame before it leaves. The welcome has the number 0; pings do not count.</summary>
    public Func<int, byte[], byte[]> Change { get; set; } = static (_, frame) => frame;

    /// <summary>The znodes whose data was written after their creation.</summary>
    public HashSet<string> Written { get; } = [];

    /// <summary>The znodes that the root still lists, but whose reads all fail.</summary>
    public Dictionary<string, CoordErrorCode> Failing { get; } = [];

    public long Time { get; set; }

    public CoordErrorCode MultiReadCode { get; init; }

    public int DataBytes { get; init; } = 5;

    public int Requests { get; set; }

    public Task ImportAsync(Action<LiveZooKeeper> use, string? spool = null) => ServeAsync(address =>
    {
        using LiveMirror mirror = LiveMirror.Open(spool);
        var progress = new Cli.ProgressLine(null, "");
        using var live =
            new LiveZooKeeper(LiveZooKeeper.Connect(address, []), mirror, "/", progress) { UsesMultiRead = true };
        use(live);
    });

    /// <summary>Serves one connection of a client, which gets the address.</summary>
    public async Task ServeAsync(Action<string> client)
    {
        _listener.Start();
        // The import blocks its thread, so the server must not wait for the pool.
        Task server = Task.Factory.StartNew(
            Serve, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            client($"{_listener.LocalEndpoint}");
        }
        finally
        {
            await server;
        }
    }

    public void Dispose() => _listener.Dispose();

    private void Serve()
    {
        using TcpClient client = _listener.AcceptTcpClient();
        client.NoDelay = true;
        NetworkStream stream = client.GetStream();
        byte[] length = new byte[sizeof(int)];
        try
        {
            for (int number = 0; ;)
            {
                stream.ReadExactly(length);
                byte[] request = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
                stream.ReadExactly(request);
                var frame = new JuteWriter();
                frame.WriteBuffer(number == 0 ? Change(number++, Welcome())
                    : AnswerOfSession(request) ?? Change(number++, Answer(request)));
                stream.Write(frame.Written);
            }
        }
        catch (IOException)
        {
            // The import has hung up.
        }
    }

    private static byte[] Welcome()
    {
        var welcome = new JuteWriter();
        welcome.WriteInt(0);
        welcome.WriteInt(600_000);
        welcome.WriteLong(1);
        welcome.WriteBuffer(new byte[CoordLimits.PasswordBytes]);
        welcome.WriteBool(false);
        return welcome.Written.ToArray();
    }

    // What the SDK asks by itself: pings, the server's extensions, and the end of the session. Null for the rest.
    private static byte[]? AnswerOfSession(byte[] request)
    {
        var reader = new JuteReader(request);
        var answer = new JuteWriter();
        answer.WriteInt(reader.ReadInt());
        answer.WriteLong(9);
        var op = (OpCode)reader.ReadInt();
        bool asksExtensions = op == OpCode.GetData && reader.ReadText() == "/zookeeper/coord";
        answer.WriteInt((int)(asksExtensions ? CoordErrorCode.NoNode : CoordErrorCode.Ok));
        return asksExtensions || op is OpCode.Ping or OpCode.CloseSession ? answer.Written.ToArray() : null;
    }

    private byte[] Answer(byte[] request)
    {
        Requests++;
        var reader = new JuteReader(request);
        var answer = new JuteWriter();
        answer.WriteInt(reader.ReadInt());
        answer.WriteLong(9);
        var op = (OpCode)reader.ReadInt();
        string path = op == OpCode.MultiRead ? "" : reader.ReadText() ?? "";
        CoordErrorCode code = op == OpCode.MultiRead ? MultiReadCode : Failing.GetValueOrDefault(path);
        answer.WriteInt((int)code);
        if (code == CoordErrorCode.Ok && op == OpCode.MultiRead)
        {
            WriteResults(answer, ref reader);
        }
        else if (code == CoordErrorCode.Ok)
        {
            WriteResult(answer, op, path);
        }

        return answer.Written.ToArray();
    }

    private void WriteResults(JuteWriter answer, ref JuteReader reader)
    {
        while (MultiHeader.TryReadNext(ref reader, out OpCode op))
        {
            string path = reader.ReadText()!;
            reader.ReadBool();
            if (Failing.TryGetValue(path, out CoordErrorCode code))
            {
                MultiHeader.Write(answer, OpCode.Error, done: false);
                answer.WriteInt((int)code);
            }
            else
            {
                MultiHeader.Write(answer, op, done: false);
                WriteResult(answer, op, path);
            }
        }

        MultiHeader.Write(answer, OpCode.Error, done: true);
    }

    private void WriteResult(JuteWriter answer, OpCode op, string path)
    {
        int children = path == "/" ? leaves : 0;
        if (op == OpCode.GetData)
        {
            answer.WriteBuffer(new byte[DataBytes]);
        }
        else if (op == OpCode.GetAcl)
        {
            answer.WriteAcl([new Acl(Permissions.All, "world", "anyone")]);
        }
        else if (op == OpCode.GetChildren2)
        {
            answer.WriteTexts([.. Enumerable.Range(0, children).Select(static number => $"{number}")]);
        }

        long mzxid = Written.Contains(path) ? 2 : 1;
        answer.WriteStat(new Stat(1, mzxid, Time, Time, 0, children, 0, 0, DataBytes, children, 1));
    }
}
