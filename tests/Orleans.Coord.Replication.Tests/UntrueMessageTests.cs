using System.Buffers;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>No message ends a member, whoever sends it; what cannot be true is named and counted.</summary>
public sealed class UntrueMessageTests
{
    private static readonly ReplicaId _stranger = new(9);

    private readonly TestGroup _group = new(3);
    private readonly TestMember _leader;
    private readonly TestMember _follower;

    public UntrueMessageTests()
    {
        _leader = _group.StartAll();
        _follower = _group.Follower(_leader);
    }

    [Fact]
    public void A_second_leader_of_the_term_is_not_believed()
    {
        Say(_follower, _leader, new Heartbeat(_follower.Id, _leader.Id, Term, default, 0));
        Assert.Contains("which this member leads", Assert.Single(_leader.Blamed).Reason);
        Assert.Equal(1, _leader.Replica.UntrueMessages);
        AssertWrites();
    }

    [Fact]
    public void A_term_that_leaps_leaves_the_group_as_it_is()
    {
        Say(_leader, _follower, new Heartbeat(_leader.Id, _follower.Id, new Term((1L << 62) - 2), default, 0));
        Assert.Contains("so many elections", Assert.Single(_follower.Blamed).Reason);
        Assert.Equal(Term, _follower.Replica.Raft.Term);
        AssertWrites();
    }

    [Fact]
    public void No_row_of_hand_overs_takes_a_term_beyond_the_highest()
    {
        _follower.WallMs = 1_000_000;
        long highest = CoordLimits.MaxTerm + 1_000;
        for (long term = highest - 5; term < highest + 5; term++)
        {
            Say(_leader, _follower, new TimeoutNow(_leader.Id, _follower.Id, new Term(term)));
        }

        Assert.NotEmpty(_follower.Blamed);
        Assert.InRange(_follower.Replica.Raft.Term.Value, 1, highest);
    }

    [Theory]
    [InlineData(1_000_000, 0)]
    [InlineData(4, 1_000_000)]
    public void A_message_with_more_entries_than_a_leader_sends_is_not_read(int count, int bytes)
    {
        Entry[] entries = [.. Enumerable.Repeat(new Entry(default, default, EntryKind.NoOp, new byte[bytes]), count)];
        Envelope(_leader, _stranger, EnvelopeKind.Raft, Bytes(
            new Append(_stranger, _leader.Id, default, default, default, default, entries)));
        Assert.Contains("not a consensus message", Assert.Single(_leader.Blamed).Reason);
    }

    [Theory]
    [InlineData(0x3F)]
    [InlineData(0xFF)]
    public void An_entry_that_is_no_command_never_reaches_the_log(byte levelAndKind)
    {
        LogIndex last = _follower.Replica.Raft.Log.LastIndex;
        Entry[] entries = [new Entry(last.Next, Term, EntryKind.Command, new byte[] { levelAndKind, 1, 2 })];
        Say(_leader, _follower, new Append(_leader.Id, _follower.Id, Term, last, Term, last.Next, entries));
        Assert.Contains("which is not a command", Assert.Single(_follower.Blamed).Reason);
        Assert.Equal(last, _follower.Replica.Raft.Log.LastIndex);
        AssertWrites();
    }

    [Fact]
    public void An_entry_that_no_snapshot_could_hold_never_reaches_the_log()
    {
        var command = new JuteWriter();
        CommandCodec.WriteRequest(
            command, CommandOptions.None, 0, 0, 0, 0, OpCode.Create, default, new byte[CoordLimits.MaxCommandBytes]);
        LogIndex last = _follower.Replica.Raft.Log.LastIndex;
        Entry[] entries = [new Entry(last.Next, Term, EntryKind.Command, command.WrittenMemory)];
        Say(_leader, _follower, new Append(_leader.Id, _follower.Id, Term, last, Term, last.Next, entries));
        Assert.Contains("which is not a command", Assert.Single(_follower.Blamed).Reason);
    }

    [Fact]
    public void A_member_that_is_too_old_for_an_entry_does_not_keep_it_and_starts_again()
    {
        Assert.Throws<FeatureLevelException>(() => SendEntryOfTheFuture(_leader.Id, Term));
        _follower.Crash();
        _follower.Start();
        _group.RunUntil(() => _follower.Replica.CanServe, "the member to be back");
        AssertWrites();
    }

    [Fact]
    public void A_guest_stops_nobody_with_an_entry_of_the_future_or_another_past()
    {
        SendEntryOfTheFuture(_stranger, Term.Next);
        LogIndex committed = _follower.Replica.Raft.Log.Commit;
        Envelope(_follower, _stranger, EnvelopeKind.Raft, Bytes(
            new Append(_stranger, _follower.Id, Term.Next, committed, Term.Next, committed, default)));
        Assert.Equal(2, _follower.Blamed.Count(one => one.Reason.Contains("not a member", StringComparison.Ordinal)));
        AssertWrites();
    }

    [Fact]
    public void A_guest_does_not_take_the_place_of_a_leader_that_is_heard()
    {
        Term term = Term;
        LogIndex last = _follower.Replica.Raft.Log.LastIndex;
        Entry[] entries = [new Entry(last.Next, term.Next, EntryKind.NoOp, default)];
        foreach (TestMember member in new[] { _follower, _leader })
        {
            Envelope(member, _stranger, EnvelopeKind.Raft, Bytes(
                new Append(_stranger, member.Id, term.Next, last, term, last.Next, entries)));
            Assert.Equal((term, last), (member.Replica.Raft.Term, member.Replica.Raft.Log.LastIndex));
        }

        AssertWrites();
    }

    [Fact]
    public void Two_leaders_may_begin_the_same_snapshot_in_one_turn()
    {
        var metadata = new SnapshotMetadata(
            _follower.Replica.Raft.Log.LastIndex + 50, Term, _leader.Replica.Raft.Configuration.Encode());
        var first = new InstallSnapshot(_leader.Id, _follower.Id, Term.Next, metadata, 0, default, Done: false);
        InstallSnapshot second = first with { Term = first.Term.Next, Data = new byte[1] };
        _follower.Turn(replica =>
        {
            replica.PeerMessage(_leader.Id, (byte[])[(byte)EnvelopeKind.Raft, FeatureLevels.Latest, .. Bytes(first)]);
            replica.PeerMessage(_leader.Id, (byte[])[(byte)EnvelopeKind.Raft, FeatureLevels.Latest, .. Bytes(second)]);
        });
        Assert.Contains("not a valid snapshot", Assert.Single(_follower.Blamed).Reason);
    }

    [Fact]
    public void Guests_share_room_for_one_large_envelope_and_take_none_from_members()
    {
        var acknowledged = new Dictionary<ReplicaId, int>();
        var links = new Acknowledgements(acknowledged);
        var lanes = new PeerLanes(links, FeatureLevels.Latest, static () => 1);
        var piece = new JuteWriter();
        piece.WriteInt(1);
        piece.WriteInt(0);
        piece.WriteInt(CoordLimits.MaxPeerMessageBytes);
        piece.WriteRaw(new byte[PieceSender.PieceBytes]);
        for (byte id = 250; id > 0; id--)
        {
            Assert.True(lanes.TakePiece(new ReplicaId(id), isMember: id <= 5, piece.WrittenMemory, out _));
        }

        Assert.Equal([250, 5, 4, 3], acknowledged.Where(one => one.Value > 0).Select(one => (int)one.Key.Value));
        Assert.Equal(246, links.Drops.Count);
    }

    [Theory]
    [InlineData(73, 1, nameof(CoordLimits.MaxPeerMessageBytes))]
    [InlineData(50, 3, nameof(CoordLimits.MaxPieceQueueBytes))]
    public void A_lane_without_room_names_its_limit(int mebibytes, int envelopes, string limit)
    {
        var links = new Acknowledgements([]);
        var lanes = new PeerLanes(links, FeatureLevels.Latest, static () => 1);
        ReadOnlyMemory<byte> part = new byte[1 << 20];
        for (int i = 0; i < envelopes; i++)
        {
            lanes.SendInPieces(_follower.Id, new LargeBytes([.. Enumerable.Repeat(part, mebibytes)]), nowMs: 0);
        }

        Assert.Contains(limit, Assert.Single(links.Drops));
    }

    [Theory]
    [InlineData("This is not a valid snapshot", false, false)]
    [InlineData("its end is missing", true, false)]
    [InlineData("It should end at entry", true, true)]
    public void A_snapshot_that_holds_no_state_of_the_group_is_not_kept(string reason, bool isTree, bool isWhole)
    {
        var chunk = new JuteWriter();
        TreeSnapshot snapshot = new CoordStateMachine().BeginSnapshot();
        bool more = true;
        while (isWhole ? more : isTree && chunk.Length == 0)
        {
            more = snapshot.NextSlice(chunk, 1, out _);
        }

        byte[] data = isTree ? chunk.Written.ToArray() : [9, 9, 9, 9, 9, 9];
        var metadata = new SnapshotMetadata(
            _follower.Replica.Raft.Log.LastIndex + 50, Term, _leader.Replica.Raft.Configuration.Encode());
        Say(_leader, _follower, new InstallSnapshot(_leader.Id, _follower.Id, Term, metadata, 0, data, Done: true));
        Assert.Contains(reason, Assert.Single(_follower.Blamed).Reason);
        Assert.Null(_follower.Store.Latest);
        AssertWrites();
    }

    [Theory]
    [InlineData(5, 0)]
    [InlineData(1L << 40, 610_000)]
    public void A_snapshot_that_never_ends_does_not_keep_a_member_from_taking_its_own(long ahead, int waitMs)
    {
        var chunk = new JuteWriter();
        new CoordStateMachine().BeginSnapshot().NextSlice(chunk, 1, out _);
        var metadata = new SnapshotMetadata(
            _follower.Replica.Raft.Log.LastIndex + ahead, Term, _leader.Replica.Raft.Configuration.Encode());
        byte[] data = chunk.Written.ToArray();
        Say(_leader, _follower, new InstallSnapshot(_leader.Id, _follower.Id, Term, metadata, 0, data, Done: false));
        for (int i = 0; i < 5; i++)
        {
            AssertWrites();
        }

        _group.Run(waitMs);
        _follower.Turn(replica => replica.SnapshotSoon());
        _group.RunUntil(() => _follower.Store.Latest is not null, "the member's own snapshot");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_write_that_a_session_has_not_sent_ends_only_its_connection(bool isAtLeader)
    {
        TestClient client = _group.Join(isAtLeader ? _leader : _follower);
        Envelope(_leader, _follower.Id, EnvelopeKind.Forward, Forward(client.SessionId));
        _group.RunUntil(() => client.Closed is not null, "its connection to end");
        Assert.Contains("that it has not sent", client.Closed);
        AssertWrites();
    }

    [Fact]
    public void A_guest_forwards_no_write_and_touches_no_session()
    {
        TestClient client = _group.Join(_leader);
        long before = _leader.Replica.Raft.Log.LastIndex.Value;
        Envelope(_leader, _stranger, EnvelopeKind.Forward, Forward(client.SessionId));
        Envelope(_leader, _stranger, EnvelopeKind.Touch, new byte[16]);
        Envelope(_leader, _stranger, EnvelopeKind.Digest, new byte[16]);
        Assert.Equal(before, _leader.Replica.Raft.Log.LastIndex.Value);
        AssertWrites();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void What_no_client_asks_for_is_not_forwarded(bool isRestore)
    {
        var body = new JuteWriter();
        var command = new JuteWriter();
        if (isRestore)
        {
            CommandCodec.WriteRestorePart(command, 0, 5, 0, 0, default);
        }
        else
        {
            CommandCodec.WriteRequest(command, CommandOptions.None, 0, 0, 0, 0, OpCode.Delete, default, [1]);
        }

        body.WriteBuffer(command.Written);
        Envelope(_leader, _follower.Id, EnvelopeKind.Forward, body.Written.ToArray());
        Assert.Contains("none of its clients", Assert.Single(_leader.Blamed).Reason);
    }

    [Fact]
    public void A_body_that_is_cut_off_is_named_and_counted()
    {
        EnvelopeKind[] kinds =
        [
            EnvelopeKind.Touch, EnvelopeKind.TouchAck, EnvelopeKind.Ended, EnvelopeKind.Digest, EnvelopeKind.Disk,
            EnvelopeKind.Applied,
        ];
        foreach (EnvelopeKind kind in kinds)
        {
            Envelope(_follower, _leader.Id, kind, []);
            Envelope(_follower, _leader.Id, kind, new byte[17]);
            Assert.EndsWith($"of the kind {kind}", _follower.Blamed.LastOrDefault().Reason, StringComparison.Ordinal);
        }

        Assert.Equal(2 * kinds.Length, _follower.Replica.UntrueMessages);
        AssertWrites();
    }

    [Theory]
    [InlineData(1_000_000, 0)]
    [InlineData(1L << 61, 1)]
    public void A_member_cannot_have_committed_billions_of_entries_more_than_one_that_serves(long index, int untrue)
    {
        _follower.Crash();
        _follower.Memory = new NoMemory();
        _group.RunUntil(() => _follower.Replica.CanServe, "the member to be back");
        var report = new ArrayBufferWriter<byte>();
        CommitReports.Write(report, new LogIndex(index), wallMs: 0);
        Envelope(_follower, _leader.Id, EnvelopeKind.Committed, report.WrittenSpan.ToArray());
        Assert.Equal(untrue, _follower.Replica.UntrueMessages);
    }

    [Fact]
    public void A_member_does_not_answer_each_repeat_of_another_digest()
    {
        TestClient client = _group.Join(_leader);
        for (int i = 0; i < _group.Options.DigestEvery; i++)
        {
            client.AddCreate($"/{i}");
        }

        client.Send();
        _group.Run(1000);
        var report = new JuteWriter();
        report.WriteLong(_group.Options.DigestEvery);
        report.WriteLong(0);
        int answers = 0;
        _group.Loses = (_, _, bytes) => bytes[0] == (byte)EnvelopeKind.Digest && ++answers > 0;
        for (int ms = 0; ms < 150; ms++, _group.Step())
        {
            Envelope(_leader, _follower.Id, EnvelopeKind.Digest, report.Written.ToArray());
        }

        Assert.Equal(2, answers);
    }

    [Fact]
    public void Random_envelopes_end_nobody()
    {
        var random = new SplitMix64(4);
        var samples = new List<(ReplicaId From, ReplicaId To, byte[] Bytes)>();
        _group.Loses = (from, to, bytes) =>
        {
            samples.Add((from, to, bytes));
            return false;
        };
        AssertWrites();
        _group.Run(500);
        _group.Loses = null;
        for (int i = 0; i < 20_000; i++)
        {
            (ReplicaId from, ReplicaId to, byte[] bytes) = samples[random.Below(samples.Count)];
            byte[] bad = bytes[..(random.Below(3) == 0 ? random.Below(bytes.Length + 1) : bytes.Length)];

            // Not the terms and votes: what a member may truly say can cost an election, or stop one that is lied to.
            for (int changes = random.Below(3); changes > 0 && bad.Length > 24; changes--)
            {
                bad[24 + random.Below(bad.Length - 24)] = (byte)random.Below(256);
            }

            TestMember member = _group.Member(to);
            try
            {
                member.Turn(replica => replica.PeerMessage(random.Below(4) == 0 ? _stranger : from, bad));
            }
            catch (DivergenceException)
            {
                // Lied to about what is committed, or about the others' states: that is told, and stops a member.
                member.Crash();
                member.Start();
            }
        }
    }

    private Term Term => _leader.Replica.Raft.Term;

    private static byte[] Forward(long session)
    {
        var command = new JuteWriter();
        var request = new JuteWriter();
        request.WriteString("/");
        request.WriteInt(-1);
        CommandCodec.WriteRequest(
            command, CommandOptions.None, 0, session, 1, 1, OpCode.Delete, default, request.Written);
        var body = new JuteWriter();
        body.WriteBuffer(command.Written);
        return body.Written.ToArray();
    }

    private static byte[] Bytes(Message message)
    {
        var bytes = new ArrayBufferWriter<byte>();
        MessageCodec.Write(message, bytes);
        return bytes.WrittenSpan.ToArray();
    }

    private static void Say(TestMember from, TestMember to, Message message) =>
        Envelope(to, from.Id, EnvelopeKind.Raft, Bytes(message));

    // The sender says that it knows the entry's level.
    private void SendEntryOfTheFuture(ReplicaId from, Term term)
    {
        byte level = (byte)(FeatureLevels.Latest + 1);
        byte[] command = [1, 1, 0, 0];
        CommandCodec.SetLevel(command, level);
        LogIndex last = _follower.Replica.Raft.Log.LastIndex;
        Entry[] entries = [new Entry(last.Next, term, EntryKind.Command, command)];
        byte[] append = Bytes(new Append(from, _follower.Id, term, last, Term, last.Next, entries));
        _follower.Turn(replica => replica.PeerMessage(from, (byte[])[(byte)EnvelopeKind.Raft, level, .. append]));
    }

    private static void Envelope(TestMember to, ReplicaId from, EnvelopeKind kind, byte[] body) =>
        to.Turn(replica => replica.PeerMessage(from, (byte[])[(byte)kind, FeatureLevels.Latest, .. body]));

    private void AssertWrites()
    {
        TestClient client = _group.Join(_follower);
        client.AddCreate("/still-" + _group.NowMs, "there");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
    }

    // Notes how many bytes of its envelope each sender is told to have arrived.
    private sealed class Acknowledgements(Dictionary<ReplicaId, int> received) : IPeerTransport
    {
        public List<string> Drops { get; } = [];

        public void Dropped(ReplicaId peer, string reason) => Drops.Add(reason);

        public void Send(ReplicaId to, ReadOnlySpan<byte> envelope) =>
            received[to] = new JuteReader(envelope[^sizeof(int)..]).ReadInt();

        public void Flush()
        {
        }
    }
}
