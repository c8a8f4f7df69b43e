using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Jute;
using Orleans.Coord.SiloHost.Import;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Whatever a server answers, a live import reads it or ends with a reason.</summary>
public sealed class LiveImportFuzzTests
{
    private const int Rounds = 600;

    // The welcome, and the answers of two passes.
    private const int Frames = 14;

    [Fact]
    public async Task A_damaged_answer_is_read_or_refused_with_a_reason()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var random = new SplitMix64(13);
        Assert.True(await ImportsAsync(listener, static (_, frame) => frame));
        int refused = 0;
        for (int round = 0; round < Rounds; round++)
        {
            int damaged = round % Frames;
            bool imports = await ImportsAsync(
                listener, (number, frame) => number == damaged ? Corpus.Damage(random, frame) : frame);
            refused += imports ? 0 : 1;
        }

        Assert.InRange(refused, Rounds / 10, Rounds * 9 / 10);
    }

    [Fact]
    public async Task An_answer_that_is_cut_is_never_imported()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        // After the welcome and the sync.
        for (int cut = 2; cut < 9; cut++)
        {
            Assert.False(await ImportsAsync(listener, (number, frame) => number == cut ? frame[..^1] : frame));
        }
    }

    private static async Task<bool> ImportsAsync(TcpListener listener, Func<int, byte[], byte[]> change)
    {
        // The import blocks its thread, so the server must not wait for the pool.
        Task server = Task.Factory.StartNew(
            () => Serve(listener, change), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        try
        {
            using LiveMirror mirror = LiveMirror.Open(null);
            using var live = new LiveZooKeeper(
                LiveZooKeeper.Connect($"{listener.LocalEndpoint}", []), mirror, "/", new ProgressBar(TextWriter.Null));
            live.Pass();
            live.Pass();
            return true;
        }
        catch (Exception e) when (e is StartupException or IOException)
        {
            return false;
        }
        finally
        {
            await server;
        }
    }

    private static void Serve(TcpListener listener, Func<int, byte[], byte[]> change)
    {
        using TcpClient client = listener.AcceptTcpClient();
        client.NoDelay = true;
        NetworkStream stream = client.GetStream();
        byte[] length = new byte[sizeof(int)];
        try
        {
            for (int number = 0; ; number++)
            {
                stream.ReadExactly(length);
                byte[] request = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
                stream.ReadExactly(request);
                var frame = new JuteWriter();
                frame.WriteBuffer(change(number, number == 0 ? new byte[37] : Answer(request)));
                stream.Write(frame.Written);
            }
        }
        catch (IOException)
        {
            // The import has hung up.
        }
    }

    // The root has two children.
    private static byte[] Answer(byte[] request)
    {
        var reader = new JuteReader(request);
        var answer = new JuteWriter();
        answer.WriteInt(reader.ReadInt());
        answer.WriteLong(9);
        answer.WriteInt(0);
        var op = (OpCode)reader.ReadInt();
        string[] children = reader.ReadText() == "/" ? ["a", "b"] : [];
        if (op == OpCode.GetData)
        {
            answer.WriteString("value");
        }
        else if (op == OpCode.GetAcl)
        {
            answer.WriteAcl([new Acl(Permissions.All, "world", "anyone")]);
        }
        else if (op == OpCode.GetChildren2)
        {
            answer.WriteInt(children.Length);
            Array.ForEach(children, child => answer.WriteString(child));
        }

        answer.WriteStat(new Stat(1, 1, 0, 0, 0, children.Length, 0, 0, 5, children.Length, 1));
        return answer.Written.ToArray();
    }
}
