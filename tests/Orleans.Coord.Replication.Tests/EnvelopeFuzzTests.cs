using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Envelopes of every kind from the <see cref="Corpus"/>, damaged, from members and guests.</summary>
public sealed class EnvelopeFuzzTests
{
    [Fact]
    public void The_corpus_has_every_kind_of_envelope() => Assert.Empty(
        Enum.GetValues<EnvelopeKind>().Except(Corpus.All.Select(static one => (EnvelopeKind)one.Bytes[0])));

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void No_envelope_ends_a_member(ulong seed)
    {
        var random = new SplitMix64(seed);
        byte[][] envelopes = [.. Corpus.All.Select(static one => one.Bytes)];
        for (int life = 0; life < 20; life++)
        {
            TestGroup group = Start(seed + (ulong)(100 * life));
            try
            {
                for (int turn = 0; turn < 200; turn++)
                {
                    group.Members[random.Below(3)].Turn(replica => Deliver(replica, envelopes, random));
                    group.Run(random.Below(3));
                }
            }
            catch (Exception e) when (e is DivergenceException or FeatureLevelException)
            {
                // A member has shown it that writes are lost, or that it is too old. It says so and stops.
            }

            foreach (TestMember member in group.Members)
            {
                member.Crash();
                member.Start();
            }
        }
    }

    [Fact]
    public void The_corpus_of_healthy_runs_can_be_written_anew()
    {
        TestGroup group = Start(1);
        List<byte[]> sent = [];
        group.Loses = (_, _, bytes) =>
        {
            sent.Add(bytes);
            return false;
        };
        TestClient client = group.Join(group.Follower(group.Leader!));
        for (int i = 0; i < 10; i++)
        {
            client.AddCreate($"/{i}", "data");
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
            group.Run(300);
        }

        // The last piece of a large envelope is short enough to keep.
        const int Offset = PieceSender.MaxWholeBytes / PieceSender.PieceBytes * PieceSender.PieceBytes;
        sent.Add(Made(EnvelopeKind.Piece, 1, Offset + PieceSender.PieceBytes, Offset + PieceSender.PieceBytes + 4, 7));
        sent.AddRange([Made(EnvelopeKind.PieceAck, 1, Offset), Made(EnvelopeKind.Note, 1)]);
        sent.AddRange([Made(EnvelopeKind.Ended, 0, 1000, 1 << 24, 1), [.. Made(EnvelopeKind.Disk), 1]]);
        sent.AddRange([Made(EnvelopeKind.Needed), Made(EnvelopeKind.Applied, 0, 5), Made(EnvelopeKind.DiskHung)]);
        sent.AddRange([[.. Made(EnvelopeKind.VouchRequest), 2], [.. Made(EnvelopeKind.Vouch), 4]]);
        sent.Add(Made(EnvelopeKind.Applied, -1, -5));
        sent.Add([.. Made(EnvelopeKind.RaftInTenure, 1), .. sent.First(bytes => bytes[0] == 1)[2..]]);
        Corpus.Update(sent.DistinctBy(static bytes => (bytes[0], bytes.Length))
            .Select(static bytes => (((EnvelopeKind)bytes[0]).ToString(), bytes)));
    }

    private static TestGroup Start(ulong seed)
    {
        var group = new TestGroup(3, seed, TestSilo.DefaultOptions with { DigestEvery = 8 });
        foreach (TestMember member in group.Members)
        {
            member.Memory = new NoMemory();
        }

        group.StartAll();
        return group;
    }

    private static void Deliver(Replica replica, byte[][] envelopes, SplitMix64 random)
    {
        for (int left = 1 + random.Below(4); left > 0; left--)
        {
            byte[] envelope = envelopes[random.Below(envelopes.Length)];
            replica.PeerMessage(
                new ReplicaId((byte)(1 + random.Below(4))),
                random.Below(4) == 0 ? envelope : Corpus.Damage(random, envelope));
        }
    }

    private static byte[] Made(EnvelopeKind kind, params int[] numbers)
    {
        var envelope = new JuteWriter();
        envelope.WriteRaw([(byte)kind, FeatureLevels.Latest]);
        Array.ForEach(numbers, envelope.WriteInt);
        return envelope.Written.ToArray();
    }
}
