using System.Buffers;
using System.Buffers.Binary;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests.Parts;

/// <summary>The parts that talk to other members, each alone.</summary>
public sealed class PeerPartsTests
{
    [Fact]
    public void An_envelope_is_read_as_it_was_written()
    {
        var envelope = new Envelope(5);
        foreach (EnvelopeKind kind in Enum.GetValues<EnvelopeKind>())
        {
            envelope.Begin(kind).WriteLong(-5).Write([1, 2, 3]);
            Assert.True(Envelope.TryRead(
                envelope.Written.ToArray(), out EnvelopeKind read, out byte level, out ReadOnlyMemory<byte> body));
            Assert.Equal((kind, (byte)5), (read, level));
            Assert.Equal(-5, BinaryPrimitives.ReadInt64BigEndian(body.Span));
            Assert.Equal([1, 2, 3], body[8..].ToArray());
        }
    }

    [Fact]
    public void Any_bytes_are_an_envelope_or_too_short()
    {
        var random = new SplitMix64(11);
        for (int i = 0; i < 1_000; i++)
        {
            byte[] bytes = [.. Enumerable.Range(0, random.Below(6)).Select(_ => (byte)random.Below(256))];
            bool isEnvelope = Envelope.TryRead(
                bytes, out EnvelopeKind kind, out byte level, out ReadOnlyMemory<byte> body);
            Assert.Equal(bytes.Length >= 2, isEnvelope);
            byte[] whole = [(byte)kind, level, .. body.ToArray()];
            Assert.Equal(isEnvelope ? bytes : [0, 0], whole);
        }
    }

    [Fact]
    public void Writes_of_a_turn_are_forwarded_to_the_leader_in_their_order()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        var forwarding = new Forwarding(parts.Options, parts.Status, parts.Links);
        Assert.True(forwarding.TryForward([1]));
        Assert.True(forwarding.TryForward([2, 2]));
        Assert.Empty(parts.Sent);
        forwarding.EndTurn();
        (ReplicaId to, byte[] bytes) = Assert.Single(parts.Sent);
        var reader = new JuteReader(bytes.AsSpan(2));
        Assert.Equal((PartsOfOne.Other, (byte)EnvelopeKind.Forward), (to, bytes[0]));
        // The upper half of a command's first byte is a feature level, the floor.
        Assert.Equal([0xD1], reader.ReadBuffer().ToArray());
        Assert.Equal([0xD2, 2], reader.ReadBuffer().ToArray());
        Assert.True(reader.Rest.IsEmpty);
    }

    [Fact]
    public void Nothing_is_forwarded_to_nobody_or_to_oneself()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        var forwarding = new Forwarding(parts.Options, parts.Status, parts.Links);
        parts.Status.Leader = ReplicaId.None;
        Assert.False(forwarding.TryForward([1]));
        parts.Status.Leader = PartsOfOne.Me;
        Assert.False(forwarding.TryForward([1]));
    }

    [Fact]
    public void What_a_turn_forwards_is_bounded_and_a_new_leader_gets_none_of_the_old_ones()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        var forwarding = new Forwarding(parts.Options, parts.Status, parts.Links);
        byte[] large = new byte[1 << 20];
        int taken = 0;
        while (forwarding.TryForward(large))
        {
            Assert.True(++taken <= 5);
        }

        Assert.Equal(5, taken);
        forwarding.EndTurn();
        Assert.True(forwarding.TryForward([9]));
        parts.Sent.Clear();
        forwarding.Clear();
        forwarding.EndTurn();
        Assert.Empty(parts.Sent);
    }

    [Fact]
    public void A_member_asks_again_now_and_then_and_any_answer_counts()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        var heartbeats = new Heartbeats(
            parts.Options, parts.Raft, parts.RaftWork, parts.Tree, parts.Clock, parts.Status, parts.Tickets, parts.Lag,
            parts.Links, parts.Table, new SessionLeases(1000), firstBatch: 7);
        var joining = new Joining(
            parts.Raft, parts.RaftWork, parts.Tree, parts.Clock, parts.Tickets, parts.Lag, heartbeats);
        ulong first = parts.Tickets.Next() + 1;
        joining.Ask();
        joining.Ask();
        Assert.False(joining.TryPass(first + 1));
        parts.Pass(301);
        joining.Ask();
        parts.Pass(50);
        Assert.True(joining.TryPass(first));
        Assert.Equal(351, heartbeats.RoundTripMs);
        Assert.True(joining.TryPass(first + 1));
        joining.Clear();
        Assert.False(joining.TryPass(first));
    }

    [Fact]
    public void The_group_writes_at_the_level_that_its_slowest_member_knows()
    {
        PartsOfOne parts = PartsOfOne.Leader();
        var features = new FeatureAgreement(parts.Options, parts.Raft, parts.Tree, parts.Links);
        Assert.Equal(Tree.FeatureLevels.Floor, features.LevelToPropose());
        features.BeginTerm();

        // A group without a past waits for nobody.
        Assert.Equal(parts.Options.FeatureLevel, features.LevelToPropose());
        Assert.Throws<Tree.FeatureLevelException>(
            () => features.RequireKnown(5, (byte)(parts.Options.FeatureLevel + 1)));
        features.RequireKnown(5, parts.Options.FeatureLevel);
    }

    [Fact]
    public void A_member_that_is_not_linked_knows_no_level()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        parts.Links.Heard(PartsOfOne.Other, 0x8F);
        Assert.Equal(0, parts.Links.FeatureLevelOf(PartsOfOne.Other));
        parts.Links.Heard(PartsOfOne.Other, 3);
        Assert.Equal(3, parts.Links.FeatureLevelOf(PartsOfOne.Other));
        parts.Links.Unreachable(PartsOfOne.Other);
        Assert.Equal(0, parts.Links.FeatureLevelOf(PartsOfOne.Other));
    }

    [Fact]
    public void A_report_that_no_log_and_no_clock_can_show_is_refused()
    {
        var memory = new Memory();
        var reports = new CommitReports(memory);
        var bytes = new ArrayBufferWriter<byte>();
        CommitReports.Write(bytes, new LogIndex(42), 1_700_000_000_000);
        Assert.Equal(1_700_000_000_000, reports.Take(PartsOfOne.Other, bytes.WrittenSpan));
        Assert.Equal((PartsOfOne.Other, 42L), Assert.Single(memory.Told));
        var random = new SplitMix64(5);
        for (int i = 0; i < 1_000; i++)
        {
            byte[] bad = [.. Enumerable.Range(0, random.Below(20)).Select(_ => (byte)random.Below(256))];
            Assert.Null(reports.Take(PartsOfOne.Other, bad));
        }

        long lastMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        foreach ((long index, long ms, bool isReport) in (ReadOnlySpan<(long, long, bool)>)
            [(0, 0, true), (1, lastMs, true), (1, lastMs + 1, false), (1, -1, false), (long.MaxValue / 2, 1, false)])
        {
            bytes.Clear();
            CommitReports.Write(bytes, new LogIndex(index), ms);
            Assert.Equal(isReport, reports.Take(PartsOfOne.Other, bytes.WrittenSpan) is not null);
        }
    }

    private sealed class Memory : IPeerMemory
    {
        public List<(ReplicaId, long)> Told { get; } = [];

        public void Committed(ReplicaId member, long index) => Told.Add((member, index));
    }
}
