using System.Buffers.Binary;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>
/// Whatever frames a client sends: the replica goes on, gives every buffer back, and serves others. The frames in
/// <c>Corpus</c> are sent as they are, damaged, cut and mixed; a frame that did harm is kept there.
/// </summary>
public sealed class FrameFuzzTests
{
    private static readonly byte[][] _corpus = [.. Directory
        .EnumerateFiles(Path.Combine(AppContext.BaseDirectory, "Corpus"), "*.frame")
        .Order(StringComparer.Ordinal).Select(File.ReadAllBytes)];

    [Fact]
    public void Frames_of_the_corpus_are_whole() => Assert.All(_corpus, frame => Assert.Equal(
        frame.Length - sizeof(int), BinaryPrimitives.ReadInt32BigEndian(frame)));

    [Fact]
    public void The_corpus_has_every_operation() => Assert.Empty(Enum.GetValues<OpCode>().Except(
        _corpus.Select(static frame => (OpCode)BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(2 * sizeof(int))))));

    [Theory]
    [InlineData(71, false)]
    [InlineData(72, false)]
    [InlineData(73, false)]
    [InlineData(75, true)]
    public void Damaged_frames_end_their_connection_at_most(ulong seed, bool isAdministrator)
    {
        var random = new SplitMix64(seed);
        ReplicaOptions options = TestSilo.DefaultOptions with
        {
            TurnWork = 20_000,
            MaxReplyBytes = 10_000,
            Authentication = new() { SuperDigest = Tree.CallerIdentities.DigestId(TestGroup.SuperUser) },
        };
        var silo = new TestSilo(options, seed);
        TestClient neighbour = silo.Join();
        TestClient client = silo.Join();
        for (int i = 0; i < 3_000; i++)
        {
            if (client.Closed is not null || random.Below(20) == 0)
            {
                silo.Turn(replica => replica.Disconnected(client));
                Assert.Equal(0, client.Unreleased);
                client = silo.Join();
                if (isAdministrator)
                {
                    client.AddAuth("digest", TestGroup.SuperUser);
                    client.Send();
                }
            }

            client.SendRaw(Batch(random));
        }

        silo.Turn(replica => replica.Disconnected(client));
        Assert.Equal(0, client.Unreleased);
        Assert.Equal(0, silo.Replica.Counters.Faults);
        neighbour.AddGet("/");
        neighbour.Send();
        Assert.Equal(CoordErrorCode.Ok, neighbour.Next().Code);
    }

    [Fact]
    public void Damaged_connect_requests_harm_no_other_session()
    {
        const int Rounds = 3_000;
        var random = new SplitMix64(74);
        var silo = new TestSilo();
        TestClient neighbour = silo.Join();
        TestClient own = silo.Join();
        int welcomed = 0;
        for (int i = 0; i < Rounds; i++)
        {
            var body = new JuteWriter();
            body.WriteInt(0);
            body.WriteLong(0);
            body.WriteInt(10_000);
            body.WriteLong(i % 2 == 0 ? 0 : own.SessionId);
            body.WriteBuffer(own.Password);
            body.WriteBool(false);
            if (ConnectRequest.TryRead(Corpus.Damage(random, body.Written.ToArray())) is { } request)
            {
                var client = new TestClient(silo);
                silo.Turn(replica => replica.Connect(client, request));
                welcomed += client.HasFrame && request.HasReadOnlyByte && client.Welcomed() ? 1 : 0;
                silo.Turn(replica => replica.Disconnected(client));
            }
        }

        Assert.InRange(welcomed, Rounds / 10, Rounds * 9 / 10);
        Assert.Equal(0, silo.Replica.Counters.Faults);
        neighbour.AddGet("/");
        neighbour.Send();
        Assert.Equal(CoordErrorCode.Ok, neighbour.Next().Code);
    }

    private static byte[] Batch(SplitMix64 random)
    {
        var batch = new List<byte>();
        for (int left = 1 + random.Below(4); left > 0; left--)
        {
            batch.AddRange(Damaged(random, _corpus[random.Below(_corpus.Length)]));
        }

        return [.. batch];
    }

    // A gateway hands on whole frames of at least a header; what is in them is the client's.
    private static byte[] Damaged(SplitMix64 random, byte[] frame)
    {
        const int HeaderBytes = 12;
        byte[] damaged = random.Below(4) == 0
            ? frame[..(HeaderBytes + random.Below(frame.Length - HeaderBytes + 1))]
            : [.. frame];
        for (int hits = random.Below(4); hits > 0 && damaged.Length > sizeof(int); hits--)
        {
            int at = sizeof(int) + random.Below(damaged.Length - sizeof(int));
            damaged[at] = random.Below(3) switch
            {
                0 => (byte)random.Next(),
                1 => 0xFF,
                _ => (byte)random.Below(3),
            };
        }

        BinaryPrimitives.WriteInt32BigEndian(damaged, damaged.Length - sizeof(int));
        return damaged;
    }
}
