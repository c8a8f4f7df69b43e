using Orleans.Coord.Consensus;
using Orleans.Coord.Testing;

namespace Orleans.Coord.SiloHost.Tests;

public sealed class PeerIntakeTests
{
    private const int Largest = CoordLimits.MaxQueuedPeerBytes - PeerIntake.LetterBytes;

    [Fact]
    public void Tiny_messages_fill_the_limit_too()
    {
        var intake = new PeerIntake(new TestLog());
        int admitted = Enumerable.Range(0, 3_000_000).Count(_ => intake.TryEnter(new ReplicaId(2), 2));
        Assert.InRange(admitted, 2_000_000, 2_100_000);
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
            Assert.False(intake.TryEnter(new ReplicaId(3), 1));
            Assert.Equal((2L * overload, overload), (intake.Dropped, log.Count(373)));
            intake.Leave(Largest);
        }
    }
}
