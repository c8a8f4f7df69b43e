using System.Buffers;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>A member drops its state to make room for a leader's snapshot, and then that snapshot fails.</summary>
public sealed class DroppedStateTests
{
    private const int Znodes = 20;

    private readonly TestGroup _group = new(5, 14, TestSilo.DefaultOptions with
    {
        SnapshotMemoryBytes = 0,
        SnapshotSliceZnodes = 1,
        ApplyWork = 1,
        ReadOnlyMode = true,
        Raft = TestSilo.DefaultOptions.Raft with { MaxWindowBytes = 1 << 20, MaxUnappliedBytes = 2 << 20 },
    });

    private readonly TestMember _leader;
    private readonly TestMember _follower;
    private readonly TestClient _client;

    public DroppedStateTests()
    {
        _leader = _group.StartAll();
        _follower = _group.Follower(_leader);
        _client = _group.Join(_leader, timeoutMs: 40_000);
        Write();
    }

    private bool HasTree => _follower.Replica.Machine.ZnodeCount > Znodes;

    private SnapshotMetadata FarAhead => At(_leader.Replica.Machine.LastApplied + 1000);

    [Theory]
    [InlineData(false, "This is not a valid snapshot")]
    [InlineData(true, "This is not a valid snapshot")]
    [InlineData(true, "It should end at entry")]
    public void An_invalid_snapshot_is_not_kept_and_the_old_state_comes_back(bool hasSnapshot, string reason)
    {
        SnapshotMetadata? own = hasSnapshot ? TakeSnapshot() : null;
        List<byte[]> chunks = Chunks();
        Send(FarAhead, reason.StartsWith("It", StringComparison.Ordinal) ? chunks : chunks[..^2], isWhole: true);
        _group.Run(100);
        Assert.Contains(reason, Assert.Single(_follower.Blamed).Reason);
        Assert.Equal(own, _follower.Store.Latest);
        AssertCatchesUp();
        _follower.Crash();
        _follower.Start();
        AssertCatchesUp();
    }

    [Fact]
    public void Without_its_state_a_member_neither_serves_nor_saves_and_reports_the_same_digest()
    {
        CoordStateMachine old = _follower.Replica.Machine;
        BeginSnapshot();
        _follower.Turn(static replica => replica.SnapshotSoon());
        _group.Run(5000);
        CoordStateMachine now = _follower.Replica.Machine;
        Assert.False(HasTree || _follower.Replica.CanServe);
        Assert.Null(_follower.Store.Latest);
        Assert.Equal((old.LastApplied, old.Digest, old.StateBytes), (now.LastApplied, now.Digest, now.StateBytes));
    }

    [Fact]
    public void The_state_comes_back_when_the_leader_sends_entries_instead()
    {
        BeginSnapshot();
        Write();
        AssertCatchesUp();
    }

    [Fact]
    public void The_state_comes_back_when_the_member_is_elected()
    {
        BeginSnapshot();
        Elect();
        AssertCatchesUp();
    }

    [Fact]
    public void A_leader_that_cannot_rebuild_its_state_hands_over()
    {
        DropForLong();
        Elect();
        _group.RunUntil(() => _group.Leader is not null, "another leader");
        Write();
        Assert.False(HasTree);
    }

    [Fact]
    public void A_leader_without_its_state_reports_no_session_as_ended()
    {
        DropForLong();
        Elect();
        List<EnvelopeKind> sent = [];
        _group.Loses = (_, _, envelope) =>
        {
            sent.Add((EnvelopeKind)envelope[0]);
            return false;
        };
        var touches = new JuteWriter();
        touches.WriteRaw([(byte)EnvelopeKind.Touch, FeatureLevels.Latest]);
        touches.WriteLong(1);
        touches.WriteLong(_leader.Replica.Machine.Sessions.All.Single().Id);
        _follower.Turn(replica => replica.PeerMessage(_leader.Id, touches.Written.ToArray()));
        Assert.DoesNotContain(EnvelopeKind.Ended, sent);
    }

    [Fact]
    public void Entries_that_wait_for_the_state_do_not_fill_the_memory()
    {
        DropForLong();
        const int DataBytes = 500_000;
        for (long bytes = 0; bytes < 2 * _group.Options.Raft.MaxUnappliedBytes; bytes += DataBytes)
        {
            _client.AddSet("/", new string('x', DataBytes));
            _client.Send();
            _group.Next(_client);
        }

        RaftLog log = _follower.Replica.Raft.Log;
        Assert.True(log.WindowFirst > log.Applied.Next);
        _follower.Store.LacksDescriptors = false;
        AssertCatchesUp();
    }

    [Fact]
    public void A_member_that_is_cut_off_serves_reads_only_after_its_state_is_back()
    {
        BeginSnapshot();
        _group.Isolate(_follower);
        _group.RunUntil(() => _follower.Replica.IsReadOnly, "reads");
        Assert.True(HasTree);
    }

    [Fact]
    public void Rebuilding_waits_for_a_descriptor_and_takes_many_turns()
    {
        DropForLong();
        _follower.Turn(static replica => replica.SnapshotSoon());
        _group.Run(3000);
        Assert.False(HasTree || _follower.Replica.WantsTurn);
        _follower.Store.LacksDescriptors = false;
        int turns = 0;
        _follower.Flushed = () => turns += _follower.Store.SnapshotReads > 0 && !HasTree ? 1 : 0;
        AssertCatchesUp();
        Assert.True(turns > Znodes, $"It took {turns} turns.");
        Assert.Equal(0, _follower.Store.OpenSnapshots);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_stored_snapshot_is_used_if_the_next_one_fails(bool getsEntries)
    {
        StoreWithoutInstalling(secondFails: !getsEntries);
        _group.Loses = getsEntries ? null : _group.Loses;
        AssertCatchesUp();
        Assert.Equal(_follower.Replica.Machine.LastApplied, _follower.Replica.Raft.Log.Applied.Value);
        _group.Loses = null;
        TakeSnapshot();
        AssertCatchesUp();
    }

    [Fact]
    public void A_snapshot_that_becomes_durable_while_it_arrives_again_is_not_read_from_the_disk()
    {
        SnapshotMetadata stored = StoreWithoutInstalling();
        _follower.Store.LacksDescriptors = true;
        Send(stored, Chunks()[..2], isWhole: false);
        _group.Run(100);
        Assert.Equal(stored, _follower.Store.Latest);
        Send(stored, Chunks(), isWhole: true);
        AssertCatchesUp();
    }

    // The store may have deleted the older ones.
    [Fact]
    public void A_leader_sends_its_newest_snapshot_even_if_it_never_installed_that_one()
    {
        TestMember away = _group.Members.Last(member => member != _leader);
        _group.Isolate(away);
        TakeSnapshot();
        TakeSnapshot();
        SnapshotMetadata newest = StoreWithoutInstalling();
        _group.Loses = null;
        AssertCatchesUp();
        Elect();
        _group.Heal();
        _group.RunUntil(() => away.Store.Latest is not null, "a snapshot");
        Assert.Equal(newest.Index, away.Store.Latest!.Index);
    }

    // A second snapshot begins to arrive before the first one is durable.
    private SnapshotMetadata StoreWithoutInstalling(bool secondFails = false)
    {
        _group.Loses = (_, to, envelope) => to == _follower.Id && TestGroup.IsAppend(envelope);
        Write();
        Send(At(_leader.Replica.Machine.LastApplied), Chunks(), isWhole: true);
        Send(FarAhead, Chunks()[..2], isWhole: secondFails);
        return Assert.Single(_follower.Store.Finished);
    }

    private SnapshotMetadata At(long index) =>
        new(new LogIndex(index), _leader.Replica.Raft.Term, _leader.Replica.Raft.Configuration.Encode());

    private void Write()
    {
        for (int i = 0; i < Znodes; i++)
        {
            _client.AddCreate($"/{_group.NowMs}-{i}", "data");
            _client.Send();
            Assert.Equal(CoordErrorCode.Ok, _group.Next(_client).Code);
        }

        _group.Run(300);
    }

    // The follower's own snapshot, with entries before and after it.
    private SnapshotMetadata TakeSnapshot()
    {
        Write();
        _follower.Turn(static replica => replica.SnapshotSoon());
        _group.RunUntil(() => !_follower.Replica.IsSnapshotPending, "a snapshot");
        Write();
        return _follower.Store.Latest!;
    }

    private List<byte[]> Chunks()
    {
        List<byte[]> chunks = [];
        for (TreeSnapshot snapshot = _leader.Replica.Machine.BeginSnapshot(); !snapshot.IsFinished;)
        {
            var chunk = new JuteWriter();
            snapshot.NextSlice(chunk, 4, out _);
            chunks.Add(chunk.Written.ToArray());
        }

        return chunks;
    }

    private void Elect()
    {
        _leader.Turn(replica => Assert.True(replica.HandOver(member => member == _follower.Id)));
        _group.RunUntil(() => _follower.Replica.Raft.Role == RaftRole.Leader, "the member to lead");
    }

    // The leader's snapshot fails, and the follower cannot open its own.
    private void DropForLong()
    {
        TakeSnapshot();
        _follower.Store.LacksDescriptors = true;
        Send(FarAhead, Chunks()[..^2], isWhole: true);
    }

    private void BeginSnapshot()
    {
        Send(FarAhead, Chunks()[..2], isWhole: false);
        Assert.False(HasTree);
    }

    private void Send(SnapshotMetadata snapshot, List<byte[]> chunks, bool isWhole)
    {
        long offset = 0;
        foreach (byte[] chunk in chunks)
        {
            var bytes = new ArrayBufferWriter<byte>();
            bytes.Write([(byte)EnvelopeKind.Raft, FeatureLevels.Latest]);
            bool isLast = isWhole && chunk == chunks[^1];
            MessageCodec.Write(
                new InstallSnapshot(_leader.Id, _follower.Id, snapshot.Term, snapshot, offset, chunk, isLast), bytes);
            _follower.Turn(replica => replica.PeerMessage(_leader.Id, bytes.WrittenMemory));
            offset += chunk.Length;
        }
    }

    private void AssertCatchesUp()
    {
        _group.RunUntil(
            () => _follower.Replica.CanServe && _follower.Replica.Machine.Digest == _leader.Replica.Machine.Digest,
            "the member to catch up");
        Assert.Equal(_leader.Replica.Machine.ZnodeCount, _follower.Replica.Machine.ZnodeCount);
    }
}
