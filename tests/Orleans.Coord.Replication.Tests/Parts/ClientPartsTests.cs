using System.Buffers.Binary;

namespace Orleans.Coord.Replication.Tests.Parts;

/// <summary>The parts that serve clients, each alone.</summary>
public sealed class ClientPartsTests
{
    [Fact]
    public void A_ping_at_a_follower_is_answered_once_the_leader_has_counted_it()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        Heartbeats heartbeats = HeartbeatsOf(parts);
        (ClientSession session, PartClient client) = parts.Join();
        Assert.True(heartbeats.AskPing(session, 2));
        heartbeats.SendTouches();
        (ReplicaId to, byte[] bytes) = Assert.Single(parts.Sent);
        Assert.Equal((PartsOfOne.Other, (byte)EnvelopeKind.Touch), (to, bytes[0]));
        Assert.Equal(7, BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(2)));
        Assert.Equal(session.Id, BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(10)));
        Assert.Equal(0, client.Output.Length);
        heartbeats.TakeTouchAck(Number(7));
        Assert.Equal(2 * WireFrames.ReplyHeaderBytes, client.Output.Length);
        Assert.Equal(0, session.WaitingPings);
        Assert.False(heartbeats.HasUnacknowledged);
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, true)]
    [InlineData(6, false)]
    public void Only_a_newer_attach_saves_a_session_whose_expiry_is_in_the_log(int attached, bool ends)
    {
        var leases = new SessionLeases(bucketMs: 100);
        leases.Revoke(7, generation: 5);
        leases.Grant(7, attached, timeoutMs: 4_000, nowMs: 0);
        leases.Reinstate(7, generation: 3);
        Assert.Equal(ends, leases.IsRevoked(7));
        leases.Reinstate(7, generation: 5);
        Assert.False(leases.IsRevoked(7));
    }

    [Theory]
    [InlineData(6)]
    [InlineData(8)]
    [InlineData(long.MaxValue)]
    public void An_answer_to_a_batch_that_was_not_sent_vouches_for_nothing(long batch)
    {
        PartsOfOne parts = PartsOfOne.Follower();
        Heartbeats heartbeats = HeartbeatsOf(parts);
        (ClientSession session, PartClient client) = parts.Join();
        heartbeats.AskPing(session, 1);
        heartbeats.SendTouches();
        heartbeats.TakeTouchAck(Number(batch));
        heartbeats.TakeTouchAck([1, 2, 3]);
        Assert.Equal(0, client.Output.Length);
        Assert.True(heartbeats.HasUnacknowledged);
    }

    [Fact]
    public void Touches_are_repeated_until_they_are_acknowledged()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        Heartbeats heartbeats = HeartbeatsOf(parts);
        (ClientSession session, _) = parts.Join();
        heartbeats.KeepAlive(session);
        for (int i = 0; i < 3; i++)
        {
            parts.Pass(200);
            heartbeats.SendTouches();
            heartbeats.SendTouches();
        }

        Assert.Equal(3, parts.Sent.Count);
        Assert.All(parts.Sent, sent => Assert.Equal(18, sent.Bytes.Length));
    }

    [Fact]
    public void A_leader_renews_the_leases_of_those_it_is_told_of_and_answers_when_a_quorum_has_confirmed_it()
    {
        PartsOfOne parts = PartsOfOne.Leader();
        var leases = new SessionLeases(100);
        var heartbeats = new Heartbeats(
            parts.Options, parts.Raft, parts.RaftWork, parts.Tree, parts.Clock, parts.Status, parts.Tickets, parts.Lag,
            parts.Links, parts.Table, leases, firstBatch: 7);
        leases.Grant(5, 0, 1_000, parts.Clock.Now.MonotonicMs);
        parts.Pass(600);
        heartbeats.TakeTouches(PartsOfOne.Other, (byte[])[.. Number(3), .. Number(5), .. Number(6)]);
        Assert.Equal(1_000, leases.Remaining(5, parts.Clock.Now.MonotonicMs));
        Assert.Null(leases.Remaining(6, parts.Clock.Now.MonotonicMs));
        // Its tree has neither session. It says so at once, but the acknowledgement waits for the quorum.
        Assert.Equal((byte)EnvelopeKind.Ended, Assert.Single(parts.Sent).Bytes[0]);
        parts.Sent.Clear();
        ulong ticket = Assert.Single(parts.RunRaft()).Context;
        Assert.True(heartbeats.TryConfirmTouches(ticket));
        Assert.False(heartbeats.TryConfirmTouches(ticket));
        byte[] answer = Assert.Single(parts.Sent).Bytes;
        Assert.Equal((byte)EnvelopeKind.TouchAck, answer[0]);
        Assert.Equal(Number(3), answer[2..]);
    }

    [Fact]
    public void Touches_of_any_bytes_do_no_harm()
    {
        PartsOfOne parts = PartsOfOne.Leader();
        var random = new SplitMix64(3);
        Heartbeats heartbeats = HeartbeatsOf(parts);
        for (int i = 0; i < 500; i++)
        {
            byte[] body = [.. Enumerable.Range(0, random.Below(40)).Select(_ => (byte)random.Below(256))];
            heartbeats.TakeTouches(PartsOfOne.Other, body);
            Assert.Equal(body.Length >= 8 && body.Length % 8 == 0, parts.RunRaft().Count == 1);
        }
    }

    [Fact]
    public void A_member_that_nobody_vouches_for_is_cut_off_in_the_time_that_it_had()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        Heartbeats heartbeats = HeartbeatsOf(parts);
        (ClientSession session, _) = parts.Join();
        heartbeats.BeginVouching();
        heartbeats.AskPing(session, 1);
        heartbeats.SendTouches();
        long patience = 0;
        while (!heartbeats.IsCutOff())
        {
            parts.Pass(10);
            patience += 10;
            Assert.True(patience < 60_000);
        }

        // While the leader is heard, clients have two thirds of their time-out. Without one, they lose less time.
        Assert.Equal(session.Request.TimeoutMs * 2 / 3, patience, 10.0);
        parts.Status.Leader = ReplicaId.None;
        heartbeats.BeginVouching();
        parts.Pass(parts.Options.MinSessionTimeoutMs / 2);
        Assert.True(heartbeats.IsCutOff());
        heartbeats.BeginVouching();
        parts.Pass((parts.Options.MinSessionTimeoutMs / 3) - 20);
        Assert.False(heartbeats.IsCutOff());
    }

    [Fact]
    public void A_question_is_answered_to_who_asked_it_and_to_nobody_who_is_gone()
    {
        PartsOfOne parts = PartsOfOne.Leader();
        var barriers = new Barriers(parts.Raft, parts.RaftWork, parts.Clock);
        (ClientSession session, PartClient client) = parts.Join();
        Assert.True(barriers.TryAsk(session, 1));
        Assert.True(barriers.TryAsk(session, 2));
        session.Barriers = 2;
        session.Pending.Enqueue(new PendingRequest { Kind = PendingKind.Barrier, Ticket = 1, Frames = new NoFrames() });
        Assert.Same(session, barriers.Pass(1));
        Assert.Equal((PendingKind.Local, 1), (session.Pending.Head.Kind, session.Barriers));
        Assert.Null(barriers.Pass(1));
        parts.Table.Disconnected(client);
        Assert.Null(barriers.Pass(2));
        Assert.Equal(0, barriers.Count);
    }

    [Fact]
    public void Ids_carry_the_member_and_pass_those_in_use()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        long first = parts.Table.TakeId();
        Assert.Equal(PartsOfOne.Me.Value, first >> 56);
        Assert.Equal(first + 1, parts.Table.TakeId());
        parts.Table.NoteIdInUse(first + 10);
        Assert.Equal(first + 11, parts.Table.TakeId());
        parts.Table.NoteIdInUse(long.MaxValue);
        Assert.Equal(first + 12, parts.Table.TakeLocalId());
        Assert.NotEqual(parts.Table.PasswordOf(first), parts.Table.PasswordOf(first + 1));
        Assert.Equal(parts.Table.PasswordOf(first), parts.Table.PasswordOf(first));
    }

    [Fact]
    public void The_end_of_an_old_connection_leaves_its_sessions_new_one()
    {
        PartsOfOne parts = PartsOfOne.Follower();
        (ClientSession old, PartClient oldClient) = parts.Join();
        (ClientSession session, PartClient client) = parts.Join();
        session.Id = old.Id;
        parts.Table.Add(session);
        parts.Table.Disconnected(oldClient);
        Assert.True(parts.Table.TryGet(session.Id, out ClientSession? found));
        Assert.Same(session, found);
        parts.Table.Close(session, "enough");
        Assert.Equal("enough", client.Closed);
        Assert.False(parts.Table.TryGet(session.Id, out _));
        Assert.Equal(SessionState.Dead, session.State);
    }

    [Fact]
    public void Pending_requests_leave_in_the_order_they_came()
    {
        var random = new SplitMix64(9);
        var queue = default(PendingQueue);
        var model = new Queue<int>();
        for (int i = 0; i < 5_000; i++)
        {
            if (random.Below(5) < 3)
            {
                queue.Enqueue(new PendingRequest { Xid = i });
                model.Enqueue(i);
            }
            else if (model.TryDequeue(out int xid))
            {
                Assert.Equal(xid, queue.Dequeue().Xid);
            }

            Assert.Equal(model.Count, queue.Count);
        }
    }

    [Fact]
    public void The_queue_of_a_session_shrinks_after_a_burst_even_if_it_is_never_empty()
    {
        var queue = default(PendingQueue);
        for (int i = 0; i < 3_000; i++)
        {
            queue.Enqueue(new PendingRequest { Xid = i });
        }

        for (int i = 0; queue.Count > 1; i++)
        {
            Assert.Equal(i, queue.Dequeue().Xid);
        }

        Assert.InRange(queue.Capacity, 1, 64);
    }

    [Fact]
    public void A_large_reply_keeps_its_buffer_even_if_an_event_is_before_it()
    {
        var (reply, output, expected) = (new Jute.JuteWriter(1 << 20), new Jute.JuteWriter(), new Jute.JuteWriter());
        byte[] body = [.. Enumerable.Range(0, 600_000).Select(static i => (byte)i)];
        WireFrames.BeginReply(reply, xid: 0, zxid: 0);
        reply.WriteRaw(body);
        WireFrames.Event(output, zxid: 1, type: 1, "/a"u8);
        expected.WriteRaw(output.Written);
        WireFrames.Reply(expected, xid: 1, zxid: 2, CoordErrorCode.Ok, body);
        WireFrames.Move(reply, output, xid: 1, zxid: 2, CoordErrorCode.Ok);
        Assert.True(output.Written.SequenceEqual(expected.Written));
        Assert.Equal(1 << 20, output.Capacity);
    }

    [Fact]
    public void A_short_reply_leaves_its_large_buffer_behind()
    {
        var reply = new Jute.JuteWriter(1 << 20);
        var output = new Jute.JuteWriter();
        WireFrames.BeginReply(reply, xid: 0, zxid: 0);
        reply.WriteRaw(new byte[1_000_000]);
        WireFrames.Move(reply, output, xid: 1, zxid: 1, CoordErrorCode.BadArguments);
        Assert.Equal((WireFrames.ReplyHeaderBytes, 256), (output.Length, output.Capacity));
    }

    [Fact]
    public void A_session_that_comes_back_with_a_shorter_time_out_expires_after_that_one()
    {
        var leases = new SessionLeases(100);
        leases.Grant(1, generation: 1, timeoutMs: 40_000, nowMs: 0);
        leases.Grant(1, generation: 2, timeoutMs: 4_000, nowMs: 100);
        var expired = new List<(long SessionId, int Generation)>();
        leases.CollectExpired(nowMs: 4_000, max: 10, expired);
        Assert.Empty(expired);
        leases.CollectExpired(nowMs: 4_200, max: 10, expired);
        Assert.Equal([(1, 2)], expired);
        leases.CollectExpired(nowMs: 50_000, max: 10, expired);
        Assert.Single(expired);
    }

    [Fact]
    public void A_lease_runs_out_once_and_in_portions()
    {
        var leases = new SessionLeases(100);
        for (int id = 1; id <= 10; id++)
        {
            leases.Grant(id, id, 1_000, nowMs: 0);
        }

        leases.Touch(3, nowMs: 500);
        var expired = new List<(long SessionId, int Generation)>();
        leases.CollectExpired(999, 100, expired);
        Assert.Empty(expired);
        leases.CollectExpired(1_200, 5, expired);
        Assert.Equal(5, expired.Count);
        leases.CollectExpired(1_200, 100, expired);
        Assert.Equal(9, expired.Select(e => e.SessionId).Distinct().Count());
        Assert.DoesNotContain(expired, e => e.SessionId == 3 || e.Generation != e.SessionId);
        leases.GrantAll(1_500);
        leases.CollectExpired(2_400, 100, expired);
        Assert.Equal(9, expired.Count);
        leases.CollectExpired(2_700, 100, expired);
        Assert.Contains((3, 3), expired);
    }

    [Fact]
    public void A_snapshot_is_fed_to_its_end_and_each_piece_as_often_as_it_is_wanted()
    {
        using var feed = new SnapshotFeed(
            new LogIndex(4), new List<ReadOnlyMemory<byte>> { new byte[3], new byte[2] }.GetEnumerator(), 4);
        Assert.True(feed.TryMoveTo(0) && feed.TryMoveTo(0));
        Assert.Equal((3, false), (feed.Chunk.Length, feed.IsLast));
        Assert.True(feed.TryMoveTo(3) && feed.TryMoveTo(3));
        Assert.Equal((2, true), (feed.Chunk.Length, feed.IsLast));
        Assert.False(feed.TryMoveTo(0) || feed.TryMoveTo(4) || feed.TryMoveTo(5));
    }

    [Fact]
    public void Watches_still_count_by_address_after_the_tree_is_replaced()
    {
        var parts = PartsOfOne.Follower();
        (ClientSession session, PartClient client) = parts.Join();
        parts.Tree.Machine.Watches.Origins = parts.Table.OriginOf;

        parts.Tree.Machine = new();

        Assert.Equal(client.RemoteEndPoint.Address, parts.Tree.Machine.Watches.Origins?.Invoke(session.Id));
    }

    private static Heartbeats HeartbeatsOf(PartsOfOne parts) =>
        new(
            parts.Options, parts.Raft, parts.RaftWork, parts.Tree, parts.Clock, parts.Status, parts.Tickets, parts.Lag,
            parts.Links, parts.Table, new SessionLeases(1000), firstBatch: 7);

    private static byte[] Number(long value)
    {
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);
        return bytes;
    }

    private sealed class NoFrames : ClientFrames
    {
        public NoFrames() => Unfinished = 1;

        public override ReadOnlyMemory<byte> Bytes => default;

        public override void Release()
        {
        }
    }
}
