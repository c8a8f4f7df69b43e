using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Grid;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Members of namespaces show in each call how their data were when they opened them.</summary>
public sealed class PeerAdmissionTests
{
    private static readonly ReplicaId _peer = new(2);
    private static readonly PeerIdentity _first = new(Incarnation: 7, Generation: 3, Run: 11, LastIndex: 100);

    [Theory]
    [InlineData(3, 11, 100, true)]
    [InlineData(4, 12, 1000, true)]
    [InlineData(4, 0, 0, true)]
    [InlineData(4, 12, 999, false)]
    [InlineData(3, 12, 1000, false)]
    [InlineData(2, 12, 1000, false)]
    public void A_member_that_has_committed_more_is_refused_only_in_a_new_run(
        long generation, ulong run, long lastIndex, bool isAdmitted)
    {
        using PeerMemory memory = Remember();
        Assert.Equal(isAdmitted, Admit(memory, new PeerIdentity(7, generation, run, lastIndex)));
    }

    [Fact]
    public void A_member_is_still_admitted_after_an_older_version_has_judged_it()
    {
        using PeerMemory memory = Remember();
        Assert.True(Admit(memory, _first with { Run = 0, LastIndex = 0 }));
        Assert.True(Admit(memory, _first));
    }

    private static PeerMemory Remember()
    {
        var memory = new PeerMemory(new ReplicaStorage(new MemoryDisk(), "/data"));
        Assert.True(Admit(memory, _first));
        memory.Committed(_peer, 1000);
        return memory;
    }

    // Each time as after a restart of the replica that judges.
    private static bool Admit(PeerMemory memory, PeerIdentity shown) => new PeerAdmission(
        memory, new GrainPeerTransport(new ReplicaId(1), NullLoggerFactory.Instance)).Admit(_peer, shown);
}
