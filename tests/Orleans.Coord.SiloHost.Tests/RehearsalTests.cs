namespace Orleans.Coord.SiloHost.Tests;

/// <summary>A rehearsal whose writes are refused would warm nothing up, and nobody would notice.</summary>
public sealed class RehearsalTests
{
    [Fact]
    public void Each_round_creates_watches_and_deletes_all_its_znodes()
    {
        var rehearsal = new Rehearsal();
        Assert.Equal(Rehearsal.Znodes, rehearsal.RunRound());
        Assert.Equal(Rehearsal.Znodes, rehearsal.RunRound());
    }
}
