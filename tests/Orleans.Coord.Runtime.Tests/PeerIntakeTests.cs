using Orleans.Coord.Consensus;
using Orleans.Coord.Testing;

namespace Orleans.Coord.Runtime.Tests;

public sealed class PeerIntakeTests
{
    private const int Largest = (CoordLimits.MaxQueuedPeerBytes / 2) - PeerIntake.LetterBytes;

    [Fact]
    public void Tiny_messages_fill_the_limit_too()
    {
        var intake = new PeerIntake(new TestLog());
        int admitted = Enumerable.Range(0, 3_000_000)
            .Count(i => intake.TryEnter(new ReplicaId((byte)(2 + (i % 3))), 2));
        Assert.InRange(admitted, 2_000_000, 2_100_000);
    }

    [Fact]
    public void Floods_drop_the_messages_of_their_senders_and_no_heartbeat_of_another()
    {
        var intake = new PeerIntake(new TestLog());
        var leader = new ReplicaId(1);
        int Flood(byte from) => Enumerable.Range(0, 300).Count(_ => intake.TryEnter(new ReplicaId(from), 1 << 20));
        Assert.Equal(127, Flood(8));
        Assert.True(intake.TryEnter(leader, CoordLimits.MaxPeerMessageBytes));
        intake.Leave(leader, CoordLimits.MaxPeerMessageBytes);

        Assert.Equal((127, 1), (Flood(9), Flood(10)));
        while (intake.TryEnter(new ReplicaId(10), 1))
        {
        }

        Assert.True(intake.TryEnter(leader, 100));
    }

    [Fact]
    public void Each_overload_is_logged_once()
    {
        var log = new TestLog();
        var intake = new PeerIntake(log);
        for (int overload = 1; overload <= 2; overload++)
        {
            Assert.True(intake.TryEnter(new ReplicaId(2), Largest));
            Assert.False(intake.TryEnter(new ReplicaId(2), 1));
            Assert.False(intake.TryEnter(new ReplicaId(3), Largest + 1));
            Assert.Equal((2L * overload, overload), (intake.Dropped, log.Count(373)));
            intake.Leave(new ReplicaId(2), Largest);
        }
    }
}
