using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Large envelopes go in pieces, and nothing small waits behind them that need not.</summary>
public sealed class PieceTests
{
    private const int Large = 5_000_000;
    private const byte Level = 9;

    private readonly List<byte[]> _sent = [];
    private readonly PieceReceiver _receiver = new();
    private readonly PieceSender _sender;
    private long _now = 1000;

    public PieceTests() => _sender = new PieceSender(bytes => _sent.Add(bytes.ToArray()), 41) { Level = Level };

    [Fact]
    public void A_large_envelope_comes_whole_and_never_more_than_a_window_is_under_way()
    {
        byte[] envelope = Envelope(Large);
        Assert.True(Enqueue(envelope));
        int most = 0;
        byte[]? whole = null;
        while (whole is null)
        {
            most = Math.Max(most, _sent.Sum(piece => piece.Length - PieceSender.HeaderBytes));
            whole = Deliver(_sent[0]);
        }

        Assert.True(whole.AsSpan().SequenceEqual(envelope));
        Assert.InRange(most, PieceSender.PieceBytes, 2 << 20);
        Assert.False(_sender.IsBusy);
    }

    [Fact]
    public void What_must_keep_its_order_waits_behind_it()
    {
        Enqueue(Envelope(Large));
        Enqueue([1, 2, 3]);
        Enqueue(Envelope(Large, 7));
        List<byte[]> came = DeliverAll();
        Assert.Equal([Large, 3, Large], came.Select(bytes => bytes.Length));
        Assert.False(_sender.IsBusy);
    }

    [Fact]
    public void Lost_and_repeated_pieces_are_made_good()
    {
        var random = new SplitMix64(5);
        byte[] envelope = Envelope(Large);
        Enqueue(envelope);
        byte[]? whole = null;
        while (whole is null)
        {
            if (_sent.Count == 0)
            {
                _now += 1000;
                Assert.True(_sender.Tick(_now));
            }

            byte[] piece = _sent[random.Below(_sent.Count)];
            if (random.Below(4) == 0)
            {
                _sent.Remove(piece);
            }
            else
            {
                whole = Deliver(piece, keep: random.Below(4) == 0);
            }
        }

        Assert.True(whole.AsSpan().SequenceEqual(envelope));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_request_stays_in_its_buffer_until_it_has_arrived_or_is_lost(bool arrives)
    {
        var frames = new Frames([.. Envelope(Large)]) { Unfinished = 1 };
        var request = new PendingRequest { Frames = frames, Offset = 100, Length = Large - 100 };
        LargeBytes command = LargeBytes.Of(new byte[] { 3, 4 }, request).Behind([1, 2]);
        Assert.True(_sender.Enqueue(command, _now));
        ClientSession.Finished(frames);
        Assert.False(frames.IsReleased);
        if (arrives)
        {
            Assert.Equal([1, 2, 3, 4, .. request.Body.ToArray()], DeliverAll().Single());
        }
        else
        {
            _sender.Clear();
        }

        Assert.True(frames.IsReleased);
    }

    [Fact]
    public void Who_does_not_answer_is_given_up()
    {
        Enqueue(Envelope(Large));
        while (_sender.Tick(_now += 500))
        {
            Assert.InRange(_now, 0, 60_000);
        }

        Assert.False(_sender.IsBusy);
    }

    [Fact]
    public void What_is_too_much_is_lost_with_all_that_waits()
    {
        Assert.False(Enqueue(new byte[CoordLimits.MaxPeerMessageBytes + 1]));
        Assert.True(Enqueue(new byte[CoordLimits.MaxPeerMessageBytes]));
        Assert.False(Enqueue(new byte[CoordLimits.MaxPeerMessageBytes]));
        Assert.False(_sender.IsBusy);
    }

    [Fact]
    public void A_sender_that_begins_anew_is_understood()
    {
        Enqueue(Envelope(Large));
        Deliver(_sent[0]);
        _sender.Clear();
        _sent.Clear();
        byte[] envelope = Envelope(Large, 3);
        Enqueue(envelope);
        Assert.True(DeliverAll().Single().AsSpan().SequenceEqual(envelope));
    }

    [Fact]
    public void A_piece_that_announces_much_takes_no_memory_for_it()
    {
        Enqueue(Envelope(CoordLimits.MaxPeerMessageBytes));
        Assert.NotNull(_receiver.Take(_sent[0].AsMemory(2), int.MaxValue, out _));
        Assert.InRange(_receiver.HeldBytes, 1, 2 << 20);
    }

    [Fact]
    public void Without_room_nothing_begins()
    {
        Enqueue(Envelope(Large));
        Assert.Equal(0, _receiver.Take(_sent[0].AsMemory(2), room: 0, out _)!.Value.Received);
        Assert.Equal(0, _receiver.HeldBytes);
    }

    [Fact]
    public void No_bytes_do_harm()
    {
        var random = new SplitMix64(3);
        Enqueue(Envelope(3_000_000));
        byte[] good = _sent[0][2..];
        for (int i = 0; i < 20_000; i++)
        {
            byte[] bad = [.. good.AsSpan(0, random.Below(40))];
            for (int at = 0; at < bad.Length && at < 12; at++)
            {
                bad[at] = random.Below(4) == 0 ? (byte)random.Below(256) : bad[at];
            }

            _receiver.Take(bad, int.MaxValue, out LargeBytes? whole);
            Assert.Null(whole);
            Assert.InRange(_receiver.HeldBytes, 0, 4 << 20);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_large_write_costs_no_election_and_holds_up_no_heartbeat(bool atLeader)
    {
        var group = new TestGroup(3, 11);
        TestMember leader = group.StartAll();
        TestClient client = group.Join(atLeader ? leader : group.Follower(leader), timeoutMs: 4000);
        TestClient idle = group.Join(group.Follower(leader), timeoutMs: 4000);
        Term term = leader.Replica.Raft.Term;
        int largest = 0;
        group.Loses = (_, _, bytes) =>
        {
            largest = Math.Max(largest, bytes.Length);
            return false;
        };

        // Each piece takes as long as over a network of about 100 MB/s.
        client.AddCreate("/large", new string('x', 30 << 20));
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        Assert.InRange(largest, PieceSender.PieceBytes / 2, PieceSender.PieceBytes + 1000);
        Assert.Equal(term, leader.Replica.Raft.Term);
        Assert.Null(idle.Closed);
        group.RunUntil(
            () => group.Members.All(m => m.Replica.Machine.LastApplied == leader.Replica.Machine.LastApplied),
            "all to have it");
        Assert.All(group.Members, member => Assert.Empty(member.Blamed));
    }

    [Fact]
    public void A_large_write_survives_lost_messages_and_a_leader_that_crashes()
    {
        var group = new TestGroup(3, 12);
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient client = group.Join(follower);
        group.LoseOneIn = 20;
        client.AddCreate("/large", new string('x', 8 << 20));
        client.Send();
        group.Run(30);
        leader.Crash();
        group.Run(2000);
        group.Calm();

        // Its own connection may be gone, but nothing that is left over holds up what comes after.
        TestClient next = group.Join(follower);
        next.AddCreate("/large-again", new string('y', 8 << 20));
        next.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(next).Code);
        group.RunUntil(
            () => group.Members.Select(m => m.Replica.Machine.Digest).Distinct().Count() == 1
                && group.Members.All(m => m.Replica.Raft.Log.Applied == follower.Replica.Raft.Log.LastIndex),
            "all to have it");
    }

    [Fact]
    public void A_large_write_travels_only_once_however_long_that_takes()
    {
        const int Bytes = 30 << 20;
        var group = new TestGroup(3, 12) { MaxDelayMs = 1 };
        TestMember follower = group.Follower(group.StartAll());
        TestClient client = group.Join(follower, timeoutMs: 40_000);
        // Each window of pieces then takes most of a second.
        group.FarMs[follower.Id] = 450;
        long sent = 0;
        group.Loses = (from, _, bytes) =>
        {
            sent += from == follower.Id ? bytes.Length : 0;
            return false;
        };
        client.AddCreate("/large", new string('x', Bytes));
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        Assert.InRange(sent, Bytes, Bytes + 1_000_000);
    }

    [Fact]
    public void What_no_link_carries_is_refused_where_it_is_asked()
    {
        var group = new TestGroup(3, 14);
        TestClient client = group.Join(group.StartAll());
        client.AddCreate("/large", new string('x', CoordLimits.MaxCommandBytes));
        client.AddCreate("/small");
        client.Send();
        Assert.Equal(CoordErrorCode.BadArguments, group.Next(client).Code);
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
    }

    private static byte[] Envelope(int bytes, byte seed = 1)
    {
        byte[] envelope = new byte[bytes];
        for (int i = 0; i < bytes; i += 997)
        {
            envelope[i] = (byte)(seed + i);
        }

        return envelope;
    }

    private bool Enqueue(byte[] envelope) => _sender.Enqueue(new LargeBytes([envelope]), _now);

    private List<byte[]> DeliverAll()
    {
        List<byte[]> came = [];
        while (_sent.Count > 0)
        {
            byte[] first = _sent[0];
            bool isPiece = first.Length > 2 && first[0] == (byte)EnvelopeKind.Piece && first[1] == Level;
            byte[]? whole = isPiece ? Deliver(first) : first;
            if (!isPiece)
            {
                _sent.RemoveAt(0);
            }

            if (whole is not null)
            {
                came.Add(whole);
            }
        }

        return came;
    }

    private byte[]? Deliver(byte[] piece, bool keep = false)
    {
        if (!keep)
        {
            _sent.Remove(piece);
        }

        (int message, int received) = _receiver.Take(piece.AsMemory(2), int.MaxValue, out LargeBytes? whole)!.Value;
        _sender.Acknowledged(message, received, _now);
        return whole?.ToArray();
    }

    private sealed class Frames(byte[] bytes) : ClientFrames
    {
        public override ReadOnlyMemory<byte> Bytes => bytes;

        public bool IsReleased { get; private set; }

        public override void Release() => IsReleased = true;
    }
}
