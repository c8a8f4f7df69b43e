using System.Net;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp.Tests;

/// <summary>Members that join, leave and move while the transport runs.</summary>
public sealed class MembershipTests
{
    private static readonly HashSet<ReplicaId> Nobody = [];

    [Fact]
    public async Task A_member_that_joins_is_linked_both_ways_and_the_others_links_go_on()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        Member[] pair = await Member.StartAllAsync(WithPeers(options[0], 2), WithPeers(options[1], 1));
        await using Member third = new Member(options[2]).Start();
        await Eventually.TrueAsync(
            () => third.Log.Has(212, "it was removed, or is not yet added"), "the third is told why it is refused");

        int[] broken = [pair[0].Observer.UnreachableCount(2), pair[1].Observer.UnreachableCount(1)];
        pair[0].Transport.SetPeers(options[0].Peers, Nobody);
        pair[1].Transport.SetPeers(options[1].Peers, Nobody);
        await pair[0].TalkToAsync(third);
        await third.TalkToAsync(pair[0]);
        await third.TalkToAsync(pair[1]);
        int[] now = [pair[0].Observer.UnreachableCount(2), pair[1].Observer.UnreachableCount(1)];
        Assert.Equal(broken, now);
        await pair[0].DisposeAsync();
        await pair[1].DisposeAsync();
    }

    [Fact]
    public async Task A_member_that_leaves_gets_what_was_sent_and_is_refused_from_then_on()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        Member[] members = await Member.StartAllAsync(options);
        await members[0].TalkToAsync(members[2]);
        int broken = members[0].Observer.UnreachableCount(2);
        members[0].Send(3, "you are no member any more");
        members[0].Flush();
        members[0].Transport.SetPeers(WithPeers(options[0], 2).Peers, Nobody);
        members[0].Send(3, "and this is for nobody");
        members[0].Flush();
        members[1].Transport.SetPeers(WithPeers(options[1], 1).Peers, Nobody);

        await Eventually.TrueAsync(
            () => members[2].Observer.All.Any(e => e.Envelope.Span.SequenceEqual("you are no member any more"u8)),
            "its last envelope");
        await members[2].NotLinkedToAsync(1);
        await members[2].NotLinkedToAsync(2);
        await Eventually.TrueAsync(
            () => members[2].Log.Has(212, "this member is not in its configuration"), "it is told why");
        Assert.False(members[0].Transport.IsLinkedTo(new ReplicaId(3)));
        Assert.Equal(1, members[0].Counters.EnvelopesDropped.Value);
        await members[0].TalkToAsync(members[1]);
        Assert.Equal(broken, members[0].Observer.UnreachableCount(2));
        foreach (Member member in members)
        {
            await member.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_member_with_a_new_address_is_found_there()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        Member[] members = await Member.StartAllAsync(options);
        await members[1].DisposeAsync();
        int port = FreePorts.Find();
        await using Member moved = new Member(
            options[1] with { Listen = new IPEndPoint(IPAddress.Loopback, port) }).Start();
        members[0].Transport.SetPeers(new Dictionary<ReplicaId, DnsEndPoint>
        {
            [new ReplicaId(2)] = new("127.0.0.1", port),
        }, Nobody);
        await members[0].TalkToAsync(moved);
        await moved.TalkToAsync(members[0]);
        await members[0].DisposeAsync();
    }

    [Fact]
    public async Task Peers_named_before_the_start_are_those_that_count()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        var first = new Member(options[0] with { Peers = new Dictionary<ReplicaId, DnsEndPoint>() });
        first.Transport.SetPeers(options[0].Peers, Nobody);
        first.Start();
        await using Member second = new Member(options[1]).Start();
        await first.TalkToAsync(second);
        await first.DisposeAsync();
        first.Transport.SetPeers(options[0].Peers, Nobody);
        Assert.False(first.Transport.IsLinkedTo(new ReplicaId(2)));
    }

    [Fact]
    public async Task Changes_while_links_are_being_made_leave_nothing_behind()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        Member[] members = await Member.StartAllAsync(options);
        var none = new Dictionary<ReplicaId, DnsEndPoint>();
        for (int i = 0; i < 50; i++)
        {
            members[0].Transport.SetPeers(i % 2 == 0 ? none : options[0].Peers, Nobody);
        }

        await members[0].TalkToAsync(members[1]);
        members[0].Transport.SetPeers(none, Nobody);
        await members[1].NotLinkedToAsync(1);
        await Eventually.TrueAsync(() => members[0].Transport.Connections == 0, "its connections are closed");
        await members[0].DisposeAsync();
        await members[1].DisposeAsync();
        Assert.Equal(0, members[0].Log.Count(222));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_that_leaves_or_joins_during_its_greeting_has_to_greet_again(bool leaves)
    {
        PeerTransportOptions options = Member.Configure(2)[0];
        var none = new Dictionary<ReplicaId, DnsEndPoint>();
        TcpPeerTransport? transport = null;
        await using var member = new Member(options with
        {
            Peers = leaves ? options.Peers : none,
            AdmitGuests = !leaves,

            // The answer to a greeting asks for this, after the verdict.
            LastIndex = () =>
            {
                transport?.SetPeers(leaves ? none : options.Peers, Nobody);
                return 0;
            },
        });
        transport = member.Start().Transport;

        using RawPeer peer = await RawPeer.DialAsync(transport.EndPoint);
        await peer.SendAsync((RawPeer.HelloOf(2, 1, 7) with { Port = 1 }).Encode());
        Assert.Equal(Verdict.Welcome, (await peer.ReadHelloAsync()).Verdict);
        await peer.ReadToEndAsync();
        await Eventually.TrueAsync(() => member.Log.Has(214, "it is no longer a member"), "its link is dropped");
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Links_are_trusted_with_the_key_or_on_a_trusted_network(bool hasKey, bool trustsNetwork)
    {
        EnsembleKey? key = hasKey ? EnsembleKey.Parse(Convert.ToBase64String(new byte[32])) : null;
        await using Member member =
            new Member(Member.Configure(1)[0] with { Key = key, TrustNetwork = trustsNetwork }).Start();
        Assert.Equal(hasKey || trustsNetwork, member.Transport.IsTrusted);
    }

    [Fact]
    public async Task A_member_that_is_new_here_is_linked_for_the_time_being_and_not_remembered()
    {
        PeerTransportOptions[] options = [.. Member.Configure(3).Select(o => o with { AdmitGuests = true })];
        await using Member behind = new Member(WithPeers(options[0], 2)).Start();
        await using Member newcomer = new Member(options[2]).Start();
        await newcomer.TalkToAsync(behind);
        await behind.TalkToAsync(newcomer);
        Assert.Null(behind.Registry.Find(3));
        Assert.Equal((false, true), (behind.Transport.IsGuest(new(2)), behind.Transport.IsGuest(new(3))));

        behind.Transport.SetPeers(options[0].Peers, Nobody);
        await behind.TalkToAsync(newcomer);
        await newcomer.TalkToAsync(behind);
        Assert.Equal(options[2].Incarnation, behind.Registry.Find(3));

        behind.Transport.SetPeers(WithPeers(options[0], 2).Peers, new HashSet<ReplicaId> { new(3) });
        await newcomer.NotLinkedToAsync(1);
        await Eventually.TrueAsync(() => newcomer.Log.Has(212, "it was removed"), "it is told why");
        Assert.False(behind.Transport.IsLinkedTo(new ReplicaId(3)));
    }

    private static PeerTransportOptions WithPeers(PeerTransportOptions options, byte peer) => options with
    {
        Peers = options.Peers.Where(p => p.Key.Value == peer).ToDictionary(p => p.Key, p => p.Value),
    };

    [Fact]
    public async Task A_guest_that_does_not_come_again_is_given_up()
    {
        await using Member member = new Member(Member.Configure(2)[0] with
        {
            AdmitGuests = true,
            GuestTimeout = TimeSpan.FromMilliseconds(1),
        }).Start();
        using (RawPeer guest = await RawPeer.DialAsync(member.Transport.EndPoint))
        {
            await guest.SendAsync((RawPeer.HelloOf(9, 1, 7) with { Port = 1 }).Encode());
            Assert.Equal(Verdict.Welcome, (await guest.ReadHelloAsync()).Verdict);
            await Eventually.TrueAsync(() => member.Log.Has(218, "Member 9 at"), "it is dialled");
        }

        await Eventually.TrueAsync(
            () => member.Log.Has(219, "Member 9 was not added to the configuration"), "it is given up");
    }

    [Fact]
    public async Task A_guest_that_was_a_member_before_must_have_the_same_data()
    {
        var registry = new MemoryRegistry();
        registry.Judge(new ReplicaId(9), new PeerIdentity(7, 0, 0, 0));
        await using Member member = new Member(Member.Configure(2)[0] with { AdmitGuests = true }, registry).Start();
        using RawPeer guest = await RawPeer.DialAsync(member.Transport.EndPoint);
        await guest.SendAsync((RawPeer.HelloOf(9, 1, 8) with { Port = 1 }).Encode());
        Assert.Equal(Verdict.OtherIncarnation, (await guest.ReadHelloAsync()).Verdict);
    }

    [Fact]
    public async Task Only_so_many_guests_are_linked()
    {
        await using Member member = new Member(Member.Configure(2)[0] with
        {
            AdmitGuests = true,
            MaxGuests = 1,
        }).Start();
        foreach (byte id in (byte[])[9, 10])
        {
            RawPeer guest = await RawPeer.DialAsync(member.Transport.EndPoint);
            await guest.SendAsync((RawPeer.HelloOf(id, 1, 7) with { Port = 1 }).Encode());
            Assert.Equal(Verdict.Welcome, (await guest.ReadHelloAsync()).Verdict);
        }

        await Eventually.TrueAsync(() => member.Log.Has(226, "has to wait"), "one of them is not dialled");
        Assert.Equal(1, member.Counters.ConnectionsRefused.Value);
    }

    [Fact]
    public async Task A_message_that_the_replica_drops_is_counted_and_logged()
    {
        await using Member member = new Member(Member.Configure(2)[0]).Start();
        member.Transport.Dropped(new ReplicaId(2), "no room");
        Assert.Equal(1, member.Counters.EnvelopesDropped.Value);
        Assert.True(member.Log.Has(230, "member 2: no room"));
    }

    [Fact]
    public async Task Whose_word_cannot_be_true_loses_its_link_and_is_named_once()
    {
        Member[] members = await Member.StartAllAsync(Member.Configure(2));
        for (int i = 1; i <= 3; i++)
        {
            await members[0].TalkToAsync(members[1]);
            members[1].Transport.Blame(new ReplicaId(1), "two leaders in one term");
            await Eventually.TrueAsync(() => members[1].Log.Count(214) >= i, "the link is closed");
        }

        Assert.Equal(1, members[1].Log.Count(224));
        Assert.Equal(3, members[1].Counters.MessagesUntrue.Value);
        await members[0].TalkToAsync(members[1]);
        await members[0].DisposeAsync();
        await members[1].DisposeAsync();
    }
}
