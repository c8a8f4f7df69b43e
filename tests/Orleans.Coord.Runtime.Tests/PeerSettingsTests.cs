using Orleans.Coord.Consensus;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>Members of one group have different settings.</summary>
public sealed class PeerSettingsTests : IDisposable
{
    private static readonly ReplicaId _other = new(2);
    private static readonly QuorumConfig _both = QuorumConfig.Create([new ReplicaId(1), _other]);
    private static readonly QuorumConfig _alone = QuorumConfig.Create([new ReplicaId(1)]);

    private readonly TestLog _log = new();

    [Fact]
    public void A_difference_is_logged_once()
    {
        var peers = new PeerSettings(new(), _log);
        Tell(peers, new());
        Tell(peers, new() { MaxFrameBytes = 4096 });
        Tell(peers, new() { MaxFrameBytes = 4096 });
        Assert.StartsWith(
            "Member 2 has other values for Coord:MaxFrameBytes than", Assert.Single(_log.Lines).Text,
            StringComparison.Ordinal);
    }

    [Fact]
    public void The_heartbeat_suits_the_least_patient_member()
    {
        var own = new CoordSettings { HeartbeatIntervalMs = 20_000 };
        var peers = new PeerSettings(own, _log);
        Tell(peers, new() { HeartbeatIntervalMs = 100 });
        Assert.Equal(100, peers.HeartbeatTicks(_both) * ReplicaHost.TickMsOf(own));
        Assert.Equal(20_000, peers.HeartbeatTicks(_alone) * ReplicaHost.TickMsOf(own));
    }

    [Fact]
    public void A_member_cannot_report_the_settings_of_another()
    {
        var peers = new PeerSettings(new(), _log);
        Assert.False(peers.Take(new ReplicaId(3), peers.NoteIfDue(_other, 0).Span));
    }

    [Fact]
    public void A_tree_must_fit_each_current_member()
    {
        var peers = new PeerSettings(new(), _log);
        Tell(peers, new() { MaxTreeBytes = 1000 });
        Assert.Equal([_other], peers.TooSmallFor(1001, _both));
        Assert.Empty(peers.TooSmallFor(1000, _both));
        Assert.Empty(peers.TooSmallFor(1001, _alone));
    }

    [Fact]
    public void A_restore_must_fit_the_smallest_member_that_has_reported_its_memory()
    {
        var peers = new PeerSettings(new() { MemoryBytes = 564 << 20 }, _log);
        ReadOnlySpan<byte> note = new PeerSettings(new() { MemoryBytes = 264 << 20 }, _log).NoteIfDue(_other, 0).Span;
        Assert.True(peers.Take(_other, note));
        Assert.Equal(160 << 20, peers.RestoreBytes(_both));
        Assert.Equal(400 << 20, peers.RestoreBytes(_alone));

        // The note of an older version.
        Assert.True(peers.Take(_other, note[..^sizeof(long)]));
        Assert.Equal(400 << 20, peers.RestoreBytes(_both));
    }

    public void Dispose() => _log.Dispose();

    private void Tell(PeerSettings peers, CoordSettings others) =>
        Assert.True(peers.Take(_other, new PeerSettings(others, _log).NoteIfDue(_other, 0).Span));
}
